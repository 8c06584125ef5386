package eventlog

import (
	"log/slog"
	"time"

	"github.com/dewarhq/dewar/internal/text"
	"github.com/dewarhq/dewar/scheduler/fsm"
	"github.com/dewarhq/dewar/scheduler/service"
	"github.com/dewarhq/dewar/scheduler/store"
	"github.com/dewarhq/dewar/supervisor/machine"
	"github.com/dewarhq/dewar/task/health"
)

// An executor restarts a process that fails, while its task stays RUNNING. That can happen every few
// seconds for days. So the log has the first failure of a task, the beginning and the end of each crash
// loop, and otherwise one failure per failureInterval, each with the number of failures so far.

const failureInterval = 10 * time.Minute

// processFailures is what is known of the failures inside a task.
type processFailures struct {
	count     int
	crashLoop bool
	loggedAt  time.Time // of the last record, by whichever node; zero if there was none
}

// knownFailures returns the failures of a task that the follower has not tracked so far. A crash loop
// counts as logged.
func knownFailures(t *fsm.Task, now time.Time) processFailures {
	switch {
	case t.Health == nil:
		return processFailures{}
	case t.Health.CrashLoop != "":
		return processFailures{count: t.Health.Failures, crashLoop: true, loggedAt: now}
	}
	return processFailures{count: t.Health.Failures}
}

// update records a summary, and reports whether it is to be logged.
func (p *processFailures) update(now time.Time, h *health.Summary) bool {
	crashLoop := h.CrashLoop != ""
	isDue := h.Failures > p.count && now.Sub(p.loggedAt) >= failureInterval
	mustLog := isDue || crashLoop != p.crashLoop
	p.count = h.Failures
	p.crashLoop = crashLoop
	if mustLog {
		p.loggedAt = now
	}
	return mustLog
}

// handleHealth handles a report with a health summary. The event need not list its task. A failure
// that stops the task is left to the record of its exit.
func (f *follower) handleHealth(e *store.AppliedEvent, r *fsm.Reported) {
	tracked := f.tasks[r.Task]
	if tracked == nil || r.Health.Stopping || !r.Status.Active() {
		return
	}
	wasInCrashLoop := tracked.processes.crashLoop
	mustLog := tracked.processes.update(e.Event.At, r.Health)
	if !mustLog || !e.Own {
		return
	}
	record := taskRecord{level: slog.LevelWarn, task: tracked.task, event: "process"}
	count := slog.Int("failures", r.Health.Failures)
	failures := text.Count(r.Health.Failures, "process failure")
	if tracked.processes.crashLoop {
		record.status = service.StateCrashLoop
	} else if wasInCrashLoop {
		record.level = slog.LevelInfo
		record.detail = describeAfterCrashLoop(r.Health) + ", after " + failures
		f.emitTask(record, count)
		return
	}
	cause := describeFailure(r.Health.LastFailure.Value())
	record.detail = cause + "; " + failures + " so far"
	f.emitTask(record, slog.String("cause", cause), count)
}

// describeAfterCrashLoop describes a task whose summary no longer has a crash loop. It does not claim a
// recovery, because a process that always crashes a little later than RecoveryUptime gets here in every run.
func describeAfterCrashLoop(h *health.Summary) string {
	if h.Ready {
		return "has stayed up for " + machine.RecoveryUptime.String()
	}
	return withDetail("still not ready", reword(h.Reason))
}

func describeFailure(f health.Failure) string {
	if f.Process == "" {
		return "a process failed"
	}
	for _, field := range []*string{&f.Exit, &f.Output, &f.StopReason} {
		*field = text.RedactURLs(*field)
	}
	return f.DescribeWithOutput()
}
