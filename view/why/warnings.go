package why

import (
	"fmt"
	"slices"
	"time"

	"github.com/dewarhq/dewar/supervisor/machine"
	"github.com/dewarhq/dewar/taskdir"
	"github.com/dewarhq/dewar/taskdir/usage"
	"github.com/dewarhq/dewar/view/format"
	"github.com/dewarhq/dewar/view/taskview"
)

// Warnings returns what may harm the users of a task that is not failing: a full disk, OOM kills
// that its running processes have survived, a server that keeps exiting, and throttling.
func Warnings(v *taskdir.View, reader usage.Reader) (warnings []string) {
	x := &explainer{view: v, now: taskdir.Now(), inspectHost: true, mayRead: allowAll}
	x.explainSurvivedLimits()
	x.explainFullVolumes()
	for i := range v.State.Processes {
		p := &v.State.Processes[i]
		if isLive(p) {
			x.explainOOMKills(p.Name, p.Last())
		}
		if cause, _ := x.describeShortRuns(p); cause != "" {
			x.addDetail("warning", cause)
		}
	}
	for _, f := range x.facts {
		warnings = append(warnings, f.text)
	}
	for _, r := range readResources(v, "", reader) {
		if r.Label == labelCPU {
			warnings = append(warnings, r.Text)
		}
	}
	return warnings
}

// explainSurvivedLimits adds a limit that a running process keeps reporting and the host confirms,
// unless a failure has been explained. A check that only reads still passes while every write fails.
func (x *explainer) explainSurvivedLimits() {
	if !x.inspectHost || len(x.Excerpts) > 0 {
		return
	}
	for _, r := range x.readRecurrences(maxCountedLines) {
		if limit := diagnoseLimit(x.view, r.process, r.Text); limit != "" {
			x.addDetail("warning", limit)
			x.Operational = false
			return
		}
	}
}

// explainFullVolumes adds the full volumes of a task that has not finished or has failed, unless a
// log line has already led to them.
func (x *explainer) explainFullVolumes() {
	if !x.inspectHost || (x.view.Finished() && x.view.State.State != machine.Failed) {
		return
	}
	for _, warning := range FullVolumes(x.view) {
		x.Operational = false
		if !x.hasDetail(warning) {
			x.addDetail("warning", warning)
		}
	}
}

// explainLatestPreStops adds the failed pre_stop hooks of the last exited and the live run, of one
// process or, if that is "", of all. Such a hook fails nothing, so its run may not have been explained.
func (x *explainer) explainLatestPreStops(process string) {
	for i := range x.view.State.Processes {
		if p := &x.view.State.Processes[i]; process == "" || p.Name == process {
			x.explainPreStop(p.Name, taskview.LastExitedRun(p))
			x.explainPreStop(p.Name, p.Last())
		}
	}
}

// explainPreStop adds the failure of a run's pre_stop hook, at most once. run may be nil.
func (x *explainer) explainPreStop(process string, run *machine.Run) {
	if run == nil || run.PreStop == nil || run.PreStop.Failure == "" {
		return
	}
	warning := fmt.Sprintf("pre_stop failed: %s (%s, run %d, %s ago)", run.PreStop.Failure, process, run.Run, x.since(run.PreStop.At))
	if !slices.Contains(x.causes, warning) {
		x.add("warning", warning)
	}
}

// explainForcedStops adds the stops that ended with SIGKILL, of one process or, if that is "", of all.
func (x *explainer) explainForcedStops(process string) {
	for _, stop := range taskview.ForcedStops(x.view) {
		if process == "" || stop.Process == process {
			age := format.Duration(time.Unix(0, x.now.Wall).Sub(stop.At))
			x.addDetail("warning", fmt.Sprintf("%s %s ago; %s", stop.Text, age, stop.Fix))
		}
	}
}
