package metrics

import (
	"math"
	"time"

	"github.com/dewarhq/dewar/healthcheck/judge"
	"github.com/dewarhq/dewar/supervisor/machine"
)

// Task is the source of a task's metrics. Its methods pass values to Report.
type Task struct {
	ID    string
	State *machine.State
	Over  bool // it has reached a terminal state
	Kept  bool // it is not over and has a live supervisor, so the states of its runs are up to date
	Report
}

// ReportState reports the task's state. It reports nothing if the state is not known.
func (t *Task) ReportState() {
	if t.State.State != "" {
		t.Report(taskState, 1, t.ID, t.State.Name, string(t.State.State))
	}
}

// ReportProcesses reports the task's processes and checks.
func (t *Task) ReportProcesses() {
	t.checks("", t.State.Checks, t.Kept && t.State.State == machine.Active)
	for i := range t.State.Processes {
		t.process(&t.State.Processes[i])
	}
}

func (t *Task) process(p *machine.ProcessState) {
	up := t.Kept && p.State == machine.Running
	if p.Over == "" && !t.Over {
		t.Report(processUp, oneIf(up), t.ID, p.Name)
	}
	t.Report(processRuns, float64(p.Runs), t.ID, p.Name)
	t.Report(processFailures, float64(p.Failed), t.ID, p.Name)
	gathered := make(map[string]int64) // the latest time of each kind
	for _, run := range p.History {
		for _, e := range run.Evidence {
			if e.Failure == "" {
				gathered[e.For] = e.At.Wall
			}
		}
	}
	for why, at := range gathered {
		t.Report(processEvidence, seconds(at), t.ID, p.Name, why)
	}
	t.checks(p.Name, p.Checks, up)
}

// checks reports the checks of a process, or those of the task if process is "". asked says
// that the target of the checks is running.
func (t *Task) checks(process string, checks []machine.CheckState, asked bool) {
	for i := range checks {
		c := &checks[i]
		for outcome, n := range map[judge.Outcome]int{
			judge.OK: c.Counts.OK, judge.Fail: c.Counts.Failed, judge.Inconclusive: c.Counts.Inconclusive,
			judge.Misconfigured: c.Counts.Misconfigured, judge.Snoozed: c.Counts.Snoozed,
		} {
			t.Report(checkAnswers, float64(n), t.ID, process, c.Name, string(outcome))
		}
		t.Report(checkMissed, float64(c.Counts.Missed), t.ID, process, c.Name)
		if asked {
			t.reportVerdict(process, c)
		}
	}
}

// reportVerdict reports the present verdict, latency and snooze of a check whose target is
// running.
func (t *Task) reportVerdict(process string, c *machine.CheckState) {
	if c.Judged.Verdict != judge.Starting {
		t.Report(checkHealthy, oneIf(c.Judged.Verdict == judge.Healthy), t.ID, process, c.Name)
	}
	until := 0.0
	if n := len(c.Answers); n > 0 {
		last := &c.Answers[n-1]
		if last.Latency > 0 {
			t.Report(checkLatency, time.Duration(last.Latency).Seconds(), t.ID, process, c.Name)
		}
		if last.Outcome == judge.Snoozed && last.Latency == 0 && last.Reason != "" { // snoozed by the file, which has no end time
			until = math.Inf(1)
		}
	}
	for _, s := range t.State.Snoozes {
		if s.Covers(machine.CheckID{Process: process, Check: c.Name}) {
			until = max(until, seconds(s.Until.Wall))
		}
	}
	if until > 0 {
		t.Report(checkSnoozed, until, t.ID, process, c.Name)
	}
}

func oneIf(is bool) float64 {
	if is {
		return 1
	}
	return 0
}

func seconds(wall int64) float64 { return float64(wall) / float64(time.Second) }
