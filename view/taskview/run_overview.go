package taskview

import (
	"slices"
	"time"

	"github.com/dewarhq/dewar/supervisor/machine"
	"github.com/dewarhq/dewar/taskdir"
)

// RunOverview is what a deployment needs to know about a run. It is part of an Overview, so its JSON names
// are stable.
type RunOverview struct {
	Run    int              `json:"run"`
	State  machine.RunState `json:"state"`
	Uptime time.Duration    `json:"uptime"`

	// StopSignal is when the run was sent its stop signal, or zero.
	StopSignal time.Time `json:"stop_signal,omitzero"`
}

// RunOverviews returns the retained runs of a process, oldest first.
func RunOverviews(p *machine.ProcessState) (runs []RunOverview) {
	for _, run := range p.History {
		o := RunOverview{Run: run.Run, State: run.State, Uptime: Uptime(run)}
		if run.Stop != nil {
			o.StopSignal = time.Unix(0, run.Stop.At.Wall)
		}
		runs = append(runs, o)
	}
	return runs
}

// Uptime returns how long the main process of a run has lived.
func Uptime(run machine.Run) time.Duration {
	const lingerTime = time.Second // the shim waits this long for what a process has left behind
	switch {
	case run.Started == machine.Instant{}:
		return 0
	case run.Live():
		return time.Duration(taskdir.Now().Boot - run.Started.Boot)
	case run.Lingered:
		return time.Duration(run.Ended.Boot-run.Started.Boot) - lingerTime
	}
	return time.Duration(run.Ended.Boot - run.Started.Boot)
}

// KeepsExitingWarning follows the name of a process for which BeganToExit is true.
const KeepsExitingWarning = "keeps exiting with status 0, although it stayed up in the previous task; " +
	"a server must stay in the foreground, and a periodic process must set min_duration"

// BeganToExit reports whether a process stayed up in one task, and keeps exiting with status 0 in the next.
// A server that goes into the background does that, and each restart kills it, although nothing fails.
//
// The process has stayed up if it never exited with status 0, and if its last run did not fail and lasted
// longer than one of the new runs. Otherwise it may be a poller that was replaced during its first run.
func BeganToExit(before, after []RunOverview) bool {
	const minExits = 2
	hasSucceeded := func(r RunOverview) bool { return r.State == machine.RunSuccess }
	if len(before) == 0 || slices.ContainsFunc(before, hasSucceeded) {
		return false
	}
	last := before[len(before)-1]
	exits := 0
	wasOutlasted := false
	for _, run := range after {
		if hasSucceeded(run) {
			exits++
			wasOutlasted = wasOutlasted || run.Uptime < last.Uptime
		}
	}
	return last.State != machine.RunFailed && exits >= minExits && wasOutlasted
}
