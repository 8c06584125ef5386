package leader

import (
	"slices"

	"github.com/dewarhq/dewar/scheduler/fsm"
	"github.com/dewarhq/dewar/task"
)

// quotaOf returns the quota of a line such as cpu=2 ram=4GB.
func quotaOf(words []string) (q fsm.Quota) {
	if text := option(words, "cpu", ""); text != "" {
		cpu := float64(parseInt(text))
		q.CPU = &cpu
	}
	if text := option(words, "ram", ""); text != "" {
		ram, err := task.ParseSize(text)
		must(err)
		q.RAM = &ram
	}
	return q
}

// tierOf sets the tier, the priority and the hosts of a job in a transcript.
func tierOf(j *task.Job, words []string) {
	j.Tier = task.Tier(option(words, "tier", ""))
	j.Everywhere = slices.Contains(words, "everywhere")
	if slices.Contains(words, "aurora") {
		j.Compatibility = "aurora"
	}
	j.Priority = parseInt(option(words, "priority", "0"))
	for _, attribute := range []string{task.Dedicated, "rack"} {
		if constraint := option(words, attribute, ""); constraint != "" {
			if j.Constraints == nil {
				j.Constraints = map[string]string{}
			}
			j.Constraints[attribute] = constraint
		}
	}
}
