package why

import (
	"fmt"

	"github.com/dewarhq/dewar/view/format"
	"github.com/dewarhq/dewar/view/taskview"
)

// explainAwaitedSteps adds the output of the steps that keep a task from being ready. Unless process is
// AllProcesses, only the steps that its explanation mentions count.
func (x *explainer) explainAwaitedSteps(process string) {
	for _, name := range taskview.AwaitedSteps(x.view) {
		if process != AllProcesses && !x.explained[name] {
			continue
		}
		run := x.process(name).Last()
		if x.hasExcerpt(name, run.Run) {
			continue
		}
		if process == AllProcesses {
			x.addDetail("step", fmt.Sprintf("%s has been running for %s", name, format.Duration(taskview.RunDuration(run, x.now))))
		}
		if o := x.readOutput(name, run); len(o.streams) > 0 {
			x.addOutput(o)
			x.addTails(o)
			x.addLogsCommand(name, run)
		}
	}
}
