package why

import (
	"fmt"

	"github.com/dewarhq/dewar/supervisor/machine"
)

// explainRestartBudget explains the task's request under a restart budget if it concerns the
// process, or in any case if process is "".
func (x *explainer) explainRestartBudget(process string) {
	p := x.view.State.Permission
	if p == nil || x.view.State.State != machine.Active || process != "" && p.Process != "" && p.Process != process {
		return
	}
	x.add("budget", p.Describe(x.now.Boot))
	if l := x.view.Launch; l != nil && x.view.Summary().Restart.Value().Waiting() {
		x.addDetail("fix", fmt.Sprintf(`run "dewar job why %[1]s" to see all instances, or "dewar job restart %[1]s/%[2]d" to restart now`, l.Job, l.Instance))
	}
}
