package taskview

import (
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
		o := RunOverview{Run: run.Run, State: run.State, Uptime: runUptime(run)}
		if run.Stop != nil {
			o.StopSignal = time.Unix(0, run.Stop.At.Wall)
		}
		runs = append(runs, o)
	}
	return runs
}

// runUptime returns how long the main process of a run has lived.
func runUptime(run machine.Run) time.Duration {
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
