package why

import (
	"fmt"
	"slices"
	"strings"

	"github.com/dewarhq/dewar/shim/client"
	"github.com/dewarhq/dewar/supervisor/machine"
	"github.com/dewarhq/dewar/task"
)

// explainSkippedSteps suggests a restart for a service that has not worked since a host crash. Its
// finished steps were not repeated, although their work may be gone, such as a directory in /run.
func (x *explainer) explainSkippedSteps() {
	s := &x.view.State
	if x.Operational || s.Supervisor == nil || !slices.ContainsFunc(s.Processes, x.hasNotWorkedSinceCrash) {
		return
	}
	var names []string
	for _, step := range s.FinishedSteps() {
		if x.ranBeforeBoot(step) {
			names = append(names, step.Name)
		}
	}
	if len(names) > 0 {
		x.addDetail("fix", fmt.Sprintf(`%s did not run again after the host crashed; to repeat the steps, run "dewar restart %s"`, strings.Join(names, ", "), x.ID))
	}
}

// ranBeforeBoot reports whether a finished step ran in an earlier boot than the task's supervisor.
func (x *explainer) ranBeforeBoot(step *machine.ProcessState) bool {
	status, err := client.ReadStatus(x.view.Dir, task.RunID{Process: step.Name, Run: step.Last().Run})
	return err == nil && status.Boot != x.view.State.Supervisor.BootID
}

// hasNotWorkedSinceCrash reports whether a required process is down, and has not worked since its last
// LOST run, which a crash leaves. A run has worked if it has passed its checks or, without checks,
// has succeeded or lasted long enough to recover.
func (x *explainer) hasNotWorkedSinceCrash(p machine.ProcessState) bool {
	if p.Ephemeral || p.Retired == machine.RetiredFinished || p.Last() == nil {
		return false
	}
	hasChecks := len(p.Checks) > 0
	if !hasChecks && p.Failing(x.now.Wall) == nil {
		return false
	}
	for _, run := range slices.Backward(p.History) {
		hasLasted := run.Ended.Wall-run.Forked.Wall >= p.Streak.Recovery
		switch {
		case run.State == machine.RunLost:
			return true
		case run.Healthy != machine.Instant{}:
			return false
		case !hasChecks && (hasLasted || run.State == machine.RunSuccess):
			return false
		}
	}
	return true // a long crash loop has displaced the LOST run
}
