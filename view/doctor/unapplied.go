package doctor

import (
	"fmt"

	"github.com/dewarhq/dewar/sandbox/cgroup"
	"github.com/dewarhq/dewar/taskdir"
)

// ioRemedies explains how to make each I/O setting take effect.
var ioRemedies = map[cgroup.Resource]string{
	cgroup.IOWeight: "if tasks set io.weight, write bfq to /sys/block/DISK/queue/scheduler for the disk of the task directory",
	cgroup.IOWrite:  "if tasks set io.write, use cgroup v2 with the io and memory controllers",
}

// checkIO reports the I/O settings that would not take effect for a task in root.
func checkIO(root string) (facts []Fact) {
	h, err := cgroup.Detect()
	if err != nil || !h.Controllers["io"].Usable { // checkCgroups reports both
		return nil
	}
	location, err := h.Locate(root)
	if err != nil {
		return nil
	}
	for _, u := range cgroup.Open(location).Unenforced(cgroup.Limits{IOWeight: 1, IOWrite: 1, IOPath: nearestExisting(root)}) {
		facts = append(facts, warnFact(string(u.Resource), "not applied: "+u.Reason, ioRemedies[u.Resource]))
	}
	return facts
}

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
