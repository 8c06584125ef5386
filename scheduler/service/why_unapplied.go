package service

import (
	"fmt"

	v1 "github.com/dewarhq/dewar/scheduler/api/v1"
	"github.com/dewarhq/dewar/scheduler/fsm"
)

// maxNotAppliedCauses is the maximum number of different reports that explainNotApplied returns.
const maxNotAppliedCauses = 5

// explainNotApplied returns the settings that do not take effect for the selected instance, or for
// AllInstances. tasks has the task of each instance, or nil. Equal reports share a cause.
func explainNotApplied(tasks []*fsm.Task, selected int) (causes []v1.Cause) {
	var firsts []*fsm.Task
	counts := map[string]int{}
	for i, t := range tasks {
		if t == nil || !t.Status.Active() || t.NotApplied == "" {
			continue
		}
		if selected != AllInstances && selected != i {
			continue
		}
		if counts[t.NotApplied] == 0 {
			firsts = append(firsts, t)
		}
		counts[t.NotApplied]++
	}
	for _, t := range firsts[:min(len(firsts), maxNotAppliedCauses)] {
		subject := fmt.Sprintf("instance %d%s", t.Instance, hostSuffix(t))
		if others := counts[t.NotApplied] - 1; others > 0 {
			subject += fmt.Sprintf(" and %d more", others)
		}
		causes = append(causes, v1.Cause{Code: v1.CauseNotApplied, Message: "not applied for " + subject + ": " + t.NotApplied})
	}
	return causes
}
