package taskview

import (
	"cmp"
	"slices"
	"strings"

	"github.com/dewarhq/dewar/supervisor/machine"
	"github.com/dewarhq/dewar/task/health"
)

// Overview describes the processes and checks of a task to a user on another host. An observer sends it
// to a scheduler of any release, so its JSON names are stable.
type Overview struct {
	Processes []ProcessOverview `json:"processes,omitempty"`
	Checks    []CheckOverview   `json:"checks,omitempty"`
}

// ProcessOverview describes one process.
type ProcessOverview struct {
	Name     string `json:"name"`
	State    string `json:"state"`
	Restarts int    `json:"restarts"`
	Note     string `json:"note,omitempty"`      // its health or, unless it runs, what it waits for
	LastExit string `json:"last_exit,omitempty"` // of the latest run that has exited
	Broken   bool   `json:"broken,omitempty"`

	// ExitReason explains LastExit. It may quote the process's output.
	ExitReason string `json:"exit_reason,omitempty"`

	StoppedBy  health.StopRule `json:"stopped_by,omitempty"`  // the rule that has failed the run of LastExit
	StoppingBy health.StopRule `json:"stopping_by,omitempty"` // the same for a live run that is being stopped
	StopReason string          `json:"stop_reason,omitempty"` // why the live run is being stopped or killed

	Runs []RunOverview `json:"runs,omitempty"`
}

// CheckOverview describes one check.
type CheckOverview struct {
	Name    string `json:"name"`
	Verdict string `json:"verdict"`
	For     string `json:"for,omitempty"`     // how long the check has had its verdict
	Outcome string `json:"outcome,omitempty"` // of the last probe
	Broken  bool   `json:"broken,omitempty"`

	// Result describes the last probe in full. It may quote a request, a response or output.
	Result string `json:"result,omitempty"`

	// Brief is Result without Reason, which is why the last probe did not pass.
	Brief  string `json:"brief,omitempty"`
	Reason string `json:"reason,omitempty"`
}

// Overview returns the task's processes and checks in the order of its file.
func (s Status) Overview(now machine.Instant) Overview {
	var o Overview
	for _, p := range s.Processes {
		process := s.processOverview(p, now)
		process.Runs = RunOverviews(&p)
		o.Processes = append(o.Processes, process)
	}
	s.eachCheck(func(id machine.CheckID, c *machine.CheckState, live bool) {
		o.Checks = append(o.Checks, s.describeCheck(id, c, live, now))
	})
	return o
}

func (s Status) processOverview(p machine.ProcessState, now machine.Instant) ProcessOverview {
	p = ForDisplay(p, s.State.IsTerminal())
	o := ProcessOverview{Name: p.Name, State: string(p.State), Restarts: p.Restarts(), Note: health.Reword(s.overviewNote(p, now))}
	exited := lastExitedRun(&p)
	if exited != nil {
		o.LastExit = cmp.Or(DescribeExit(exited.Exit, exited.Signal, exited.Core), strings.ToLower(string(exited.State)))
		if note := DescribeOOM(exited.OOM); note != "" {
			o.LastExit += ", " + note
		}
		o.ExitReason = health.PlainText(exited.Reason)
		o.StoppedBy = exited.StopRule()
	}
	switch run := p.Last(); {
	case run == nil || !run.Live():
	case run.Kill != "":
		o.StopReason = DescribeCause(run.Kill)
	case run.Stop != nil:
		o.StoppingBy = run.Stop.Cause.StopRule()
		o.StopReason = StopReason(run)
	}
	waitsAfterFailure := p.State == machine.Waiting && p.HeldBy == "" && exited != nil && exited.State == machine.RunFailed
	o.Broken = p.State == machine.RunFailed || waitsAfterFailure || HasUnhealthyCheck(&p)
	return o
}

// overviewNote is like ProcessNote, but omits the last exit.
func (s Status) overviewNote(p machine.ProcessState, now machine.Instant) string {
	last := p.Last()
	switch {
	case last != nil && last.Live():
		return liveNote(p, last)
	case p.Tolerated:
		return "tolerated after an undo"
	case last == nil && s.State.IsTerminal():
		return "never ran"
	case p.Retired != "":
		return ""
	}
	p.History = nil
	return ProcessNote(p, now)
}

// lastExitedRun returns the latest run that is not live, or nil.
func lastExitedRun(p *machine.ProcessState) *machine.Run {
	for i := range slices.Backward(p.History) {
		if !p.History[i].Live() {
			return &p.History[i]
		}
	}
	return nil
}
