package doctor

import (
	"fmt"

	"github.com/dewarhq/dewar/taskdir"
)

// checkUnapplied reports the requested settings of active tasks that do not take effect. Tasks
// with the same problem share a fact.
func checkUnapplied(tasks []*taskdir.View) (facts []Fact) {
	var problems []string
	ids := map[string][]string{}
	for _, v := range tasks {
		if v.Finished() {
			continue
		}
		for _, problem := range v.Cgroups.NotApplied() {
			if ids[problem] == nil {
				problems = append(problems, problem)
			}
			ids[problem] = append(ids[problem], v.ID)
		}
	}
	for _, problem := range problems {
		subject := "task " + ids[problem][0]
		if others := len(ids[problem]) - 1; others > 0 {
			subject += fmt.Sprintf(" and %d more", others)
		}
		facts = append(facts, warnFact("not applied", subject+": "+problem, "change the host, or remove the setting from the task"))
	}
	return facts
}
