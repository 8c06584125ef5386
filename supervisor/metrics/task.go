package metrics

import (
	"cmp"
	"math"
	"strconv"
	"time"

	"github.com/dewarhq/dewar/healthcheck/judge"
	"github.com/dewarhq/dewar/supervisor/machine"
	"github.com/dewarhq/dewar/task"
)

// Task is the source of a task's metrics. Its methods pass values to Report.
type Task struct {
	ID         string
	State      *machine.State
	Health     machine.Health
	Now        int64 // boot time at which Health is evaluated
	Finished   bool  // the task has reached a terminal state
	Supervised bool  // the task is unfinished and has a live supervisor, so its run states are current
	Cache      UsageCache
	Report
}

// ReportInfo reports the task's identity. l is nil or empty if task.json cannot be read.
func (t *Task) ReportInfo(l *task.Launch) {
	if l == nil {
		l = &task.Launch{}
	}
	var key, instance string
	if j := l.Job; j != (task.JobKey{}) {
		key = j.Role + "/" + j.Environment + "/" + j.Name
		instance = strconv.Itoa(l.Instance)
	}
	t.Report(taskInfo, 1, t.ID, cmp.Or(l.ID, t.ID), key, instance)
}

// ReportState reports the task's state. It reports nothing if the state is not known.
func (t *Task) ReportState() {
	if t.State.State != "" {
		t.Report(taskState, 1, t.ID, t.State.Name, string(t.State.State))
	}
}

// ReportHealth reports the task's health summary. It reports nothing if the state is not known.
func (t *Task) ReportHealth() {
	if t.State.State == "" {
		return
	}
	summary := t.Health.At(t.Now)
	if !t.Finished {
		t.Report(taskReady, boolValue(summary.Ready), t.ID)
		t.Report(taskListed, boolValue(summary.Listed), t.ID)
	}
	t.Report(taskRestarts, float64(summary.Restarts), t.ID)
}

// ReportProcesses reports the task's processes and checks.
func (t *Task) ReportProcesses() {
	t.reportChecks("", t.State.Checks, t.Supervised && t.State.State == machine.Active)
	for i := range t.State.Processes {
		t.reportProcess(&t.State.Processes[i])
	}
}

func (t *Task) reportProcess(p *machine.ProcessState) {
	up := t.Supervised && p.State == machine.Running
	if p.Retired == "" && !t.Finished {
		t.Report(processUp, boolValue(up), t.ID, p.Name)
		t.Report(processCrashLoop, boolValue(t.Health.InCrashLoop(p.Name, t.Now)), t.ID, p.Name)
	}
	t.Report(processRuns, float64(p.Runs), t.ID, p.Name)
	t.Report(processFailures, float64(p.Failed), t.ID, p.Name)
	collected := make(map[string]int64) // the latest time of each kind
	for _, run := range p.History {
		for _, e := range run.Evidence {
			if e.Failure == "" {
				collected[e.For] = e.At.Wall
			}
		}
	}
	for trigger, at := range collected {
		t.Report(processEvidence, seconds(at), t.ID, p.Name, trigger)
	}
	t.reportChecks(p.Name, p.Checks, up)
}

// reportChecks reports the checks of a process, or of the task if process is "". running
// indicates that their target is running.
func (t *Task) reportChecks(process string, checks []machine.CheckState, running bool) {
	for i := range checks {
		c := &checks[i]
		for outcome, n := range map[judge.Outcome]int{
			judge.OK: c.Counts.OK, judge.Fail: c.Counts.Failed, judge.Inconclusive: c.Counts.Inconclusive,
			judge.Misconfigured: c.Counts.Misconfigured, judge.Snoozed: c.Counts.Snoozed,
		} {
			t.Report(checkResults, float64(n), t.ID, process, c.Name, string(outcome))
		}
		t.Report(checkMissed, float64(c.Counts.Missed), t.ID, process, c.Name)
		if running {
			t.reportVerdict(process, c)
		}
	}
}

// reportVerdict reports the current verdict, latency and snooze of a check whose target is
// running.
func (t *Task) reportVerdict(process string, c *machine.CheckState) {
	if c.Judged.Verdict != judge.Starting {
		t.Report(checkHealthy, boolValue(c.Judged.Verdict == judge.Healthy), t.ID, process, c.Name)
	}
	until := 0.0
	if n := len(c.Results); n > 0 {
		last := &c.Results[n-1]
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

func boolValue(b bool) float64 {
	if b {
		return 1
	}
	return 0
}

func seconds(wall int64) float64 { return float64(wall) / float64(time.Second) }
