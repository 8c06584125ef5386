package eventlog

import (
	"cmp"
	"fmt"
	"log/slog"
	"slices"
	"strings"
	"time"

	"github.com/dewarhq/dewar/internal/text"
	"github.com/dewarhq/dewar/scheduler/fsm"
	"github.com/dewarhq/dewar/scheduler/service"
	"github.com/dewarhq/dewar/scheduler/store"
	"github.com/dewarhq/dewar/task"
	"github.com/dewarhq/dewar/task/health"
	"github.com/dewarhq/dewar/view/format"
)

// The task of a service can stop serving while it stays RUNNING, so the log has each change of its
// readiness, from the first time that it is ready.
//
// Readiness can change every second for days, but a plain rate limit could drop the beginning of a
// long outage. Instead, a task that keeps losing readiness is logged once as flapping. The next record
// follows when it is stable, which means that its readiness has not changed for stableTime, or when it
// stops RUNNING before that. It has the total length of the outages that were omitted.
//
// Invariant: the last such record of a RUNNING task has its current readiness, or says that it is flapping.

const (
	// flappingLosses is the number of losses, without a stable period between them, from which a task is flapping.
	flappingLosses = 4

	stableTime = 2 * time.Minute

	// stableCheckInterval is how often flapping tasks are checked for being stable.
	stableCheckInterval = time.Second

	statusReady    fsm.Status = "READY"
	statusFlapping fsm.Status = "FLAPPING"
)

// readiness is how well a task serves. A change to a lower value is a loss.
type readiness int

const (
	notApplicable readiness = iota // not RUNNING, or still on its way to being ready for the first time
	notReady
	degraded // not ready, but listed in service discovery
	ready
)

// readinessAfter returns the readiness of a task with these steps, which do not show whether it is degraded.
func readinessAfter(steps []fsm.Step) readiness {
	last := steps[len(steps)-1]
	switch {
	case last.Status != fsm.TaskRunning, service.IsStarting(steps):
		return notApplicable
	case last.Unready:
		return notReady
	}
	return ready
}

func readinessOf(t *fsm.Task) readiness {
	r := readinessAfter(t.Events)
	if r == notReady && t.Listed() {
		return degraded
	}
	return r
}

// readinessHistory is what is known of the readiness of a task.
type readinessHistory struct {
	current readiness
	since   time.Time // of the last change
	losses  int       // since the task was last stable

	// downtime is how long the task was not ready between the start of its flapping and since.
	downtime time.Duration
}

// knownReadiness returns the history of a task that the follower has not tracked so far.
func knownReadiness(t *fsm.Task) (h readinessHistory) {
	for i := max(0, t.HistoryGap()); i < len(t.Events); i++ {
		h.change(t.Events[i].At, readinessAfter(t.Events[:i+1]))
	}
	h.current = readinessOf(t)
	return h
}

func (h *readinessHistory) change(now time.Time, next readiness) {
	switch {
	case h.isStable(now), next == notApplicable:
		h.forgetLosses()
	case h.isFlapping() && h.current != ready:
		h.downtime += now.Sub(h.since)
	}
	if next != notApplicable && next < h.current {
		h.losses++
	}
	h.current = next
	h.since = now
}

func (h *readinessHistory) forgetLosses() {
	h.losses = 0
	h.downtime = 0
}

func (h *readinessHistory) isStable(now time.Time) bool { return now.Sub(h.since) >= stableTime }

func (h *readinessHistory) isFlapping() bool { return h.losses >= flappingLosses }

// handleReadiness tracks the readiness of a task that an event lists, and logs a change if the event
// is this node's.
func (f *follower) handleReadiness(e *store.AppliedEvent, tracked *trackedTask) {
	t := tracked.task
	history := &tracked.readiness
	next := readinessOf(t)
	if next == history.current {
		return
	}
	if next == ready {
		f.addReadyTasks(t.Job, 1)
	} else if history.current == ready {
		f.addReadyTasks(t.Job, -1)
	}
	wasFlapping := history.isFlapping()
	history.change(e.Event.At, next)
	if history.isFlapping() {
		f.flapping[t.ID] = tracked
	} else {
		delete(f.flapping, t.ID)
	}

	switch {
	case !e.Own, next == notApplicable:
	case !history.isFlapping():
		f.logReadiness(tracked, reportAbout(e, t), "")
	case !wasFlapping:
		f.logReadiness(tracked, reportAbout(e, t), "further changes are omitted until its readiness is stable for "+task.Duration(stableTime).String())
	}
}

func (f *follower) addReadyTasks(job fsm.Key, delta int) {
	f.readyTasks[job] += delta
	if f.readyTasks[job] == 0 {
		delete(f.readyTasks, job)
	}
}

// endFlapping ends the flapping of the tasks that are stable at now, and logs that if this node is
// the leader at that time.
func (f *follower) endFlapping(now time.Time, isLeader bool) {
	if len(f.flapping) == 0 || now.Sub(f.stableCheckedAt).Abs() < stableCheckInterval {
		return
	}
	f.stableCheckedAt = now
	for _, tracked := range f.flapping {
		if tracked.readiness.isStable(now) {
			f.endTaskFlapping(tracked, fsm.TaskRunning, isLeader)
		}
	}
}

// endTaskFlapping ends the flapping of one task, whose status is about to be next. The leader logs
// the last change of its readiness.
func (f *follower) endTaskFlapping(tracked *trackedTask, next fsm.Status, isLeader bool) {
	note := tracked.readiness.describeFlapping(next)
	tracked.readiness.forgetLosses()
	delete(f.flapping, tracked.task.ID)
	if isLeader {
		f.logReadiness(tracked, fsm.Reported{}, note)
	}
}

// describeFlapping summarizes the changes that were not logged.
func (h *readinessHistory) describeFlapping(next fsm.Status) string {
	lastChange := h.since.Local().Format(time.DateTime)
	note := "unchanged since " + lastChange
	if next != fsm.TaskRunning {
		note = fmt.Sprintf("unchanged from %s until it became %s", lastChange, next)
	}
	if h.downtime > 0 {
		note += "; not ready for " + format.Duration(h.downtime) + " in total while flapping"
	}
	return note
}

// logReadiness logs the readiness of a task if it belongs to a service. report is what has changed it.
// Both report and note may be zero.
func (f *follower) logReadiness(tracked *trackedTask, report fsm.Reported, note string) {
	t := tracked.task
	if !f.isService(t) {
		return
	}
	record := taskRecord{level: readinessLevel(t), task: t, event: "readiness"}
	switch {
	case tracked.readiness.isFlapping():
		record.status = statusFlapping
	case tracked.readiness.current == ready:
		record.status = statusReady
	case tracked.readiness.current == degraded:
		record.status = service.StateDegraded
	default:
		record.status = service.StateNotReady
	}
	cause := reword(unreadyCause(t, report))
	count := f.readyTasks[t.Job]
	parts := []string{cause, "the job has " + text.Count(count, "ready task"), note}
	record.detail = strings.Join(slices.DeleteFunc(parts, func(part string) bool { return part == "" }), "; ")
	f.emitTask(record, slog.String("cause", cause), slog.Int("ready_tasks", count))
}

// isService reports whether a task belongs to a service. The state may be ahead of the event, so it
// returns false if the task's revision has been removed since.
func (f *follower) isService(t *fsm.Task) bool {
	var config *fsm.Config
	f.store.View(func(s *fsm.State) {
		if job := s.Jobs[t.Job]; job != nil {
			config = job.Configs[t.Revision]
		}
	})
	return config != nil && config.Job.Service
}

// readinessLevel warns only if a check or a process has failed. A healthy task can lose readiness too,
// as between a migration and the worker that follows it.
func readinessLevel(t *fsm.Task) slog.Level {
	switch {
	case t.Ready():
		return slog.LevelInfo
	case t.Health == nil, t.ChecksFail, t.Health.Cause == health.CauseLastFailure:
		return slog.LevelWarn
	}
	return slog.LevelInfo
}

// unreadyCause returns why a task is not ready, or "". After a failed liveness check, the summary says
// only that the process is being stopped, and the report has the result of the probe.
func unreadyCause(t *fsm.Task, report fsm.Reported) string {
	switch {
	case t.Ready():
		return ""
	case t.Health == nil:
		return report.Message
	case t.ChecksFail:
		return cmp.Or(report.Message, t.Health.Reason)
	}
	return t.Health.Reason
}
