package taskview

import (
	"cmp"
	"fmt"
	"time"

	"github.com/dewarhq/dewar/supervisor/machine"
	"github.com/dewarhq/dewar/view/format"
)

// FailingProcess describes a process whose most recent runs failed.
type FailingProcess struct {
	Process string    `json:"process"`
	Times   int       `json:"times"`  // consecutive failures
	Since   time.Time `json:"since"`  // start time of the first failed run
	Last    time.Time `json:"last"`   // exit time of the last one
	Reason  string    `json:"reason"` // how the last one exited

	check string // describes the check that stopped the last one, if any
}

// String returns a short description, such as "api failed 9 times in 20s: exit status 2".
func (f FailingProcess) String() string {
	frequency := ""
	if f.Times > 1 {
		frequency = fmt.Sprintf(" %d times in %s", f.Times, format.Duration(f.Last.Sub(f.Since)))
	}
	if f.check != "" {
		return f.check + "; " + f.Process + " failed" + frequency
	}
	return withReason(f.Process+" failed"+frequency, f.Reason)
}

// failingProcesses returns the processes that are currently failing.
func failingProcesses(processes []machine.ProcessState, now time.Time) []FailingProcess {
	var failing []FailingProcess
	for _, p := range processes {
		if f := p.Failing(now.UnixNano()); f != nil {
			reason := exitNote(f.Last)
			if f.Last.State == machine.RunSuccess {
				reason = "exit status 0 before it was ready"
			}
			check := ""
			if f.Last.StoppedFor() == machine.CauseHealth && f.Last.Reason != "" {
				check = describeUnhealthyRun(f.Last, HasRecovered(&p, f.Last))
			}
			failing = append(failing, FailingProcess{
				Process: p.Name, Times: f.Count, Since: time.Unix(0, f.Since.Wall), Last: time.Unix(0, f.Last.Ended.Wall),
				Reason: reason, check: check,
			})
		}
	}
	return failing
}

// Broken reports whether the task failed or was lost, has a failing process or an unhealthy
// check, or is affected by a problem in Dewar itself. It returns false for another user's task,
// whose state is unknown.
func (s Status) Broken() bool {
	switch {
	case s.StartRetry != nil:
		return true
	case s.State.IsTerminal():
		return s.State == machine.Failed || s.State == machine.Lost
	case s.state() == "unknown" && s.Quarantine == "":
		return false
	}
	return len(s.Trouble)+len(s.Unkillable)+len(s.Failing)+len(s.Unhealthy()) > 0
}

// WorstFirst compares tasks for sorting: broken active tasks first, then other active tasks,
// then failed tasks, then other terminated tasks. Terminated tasks are ordered newest first.
func WorstFirst(a, b Status) int { return CompareBroken(a, b, Status.Broken) }

// CompareBroken is like WorstFirst with another test than Status.Broken.
func CompareBroken(a, b Status, isBroken func(Status) bool) int {
	rank := func(s Status) (n int) {
		if s.State.IsTerminal() {
			n = 2
		}
		if !isBroken(s) {
			n++
		}
		return n
	}
	if c := cmp.Compare(rank(a), rank(b)); c != 0 || !a.State.IsTerminal() {
		return c
	}
	return b.Since.Compare(a.Since)
}
