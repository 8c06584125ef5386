package eventlog

import (
	"cmp"
	"context"
	"fmt"
	"log/slog"
	"slices"
	"strconv"
	"time"

	"github.com/dewarhq/dewar/scheduler/fsm"
	"github.com/dewarhq/dewar/scheduler/service"
	"github.com/dewarhq/dewar/scheduler/store"
)

// trackedTask is what the follower remembers of an active task. An event has only the new state of
// a task, and also lists tasks whose status has not changed.
type trackedTask struct {
	task *fsm.Task // as of the last event that listed it

	// replaces is the predecessor of a replacement that has not run yet, and otherwise nil.
	replaces *fsm.Task

	processes processFailures
	readiness readinessHistory
}

// trackTasks returns the active tasks of a state, by ID.
func trackTasks(s *fsm.State) map[string]*trackedTask {
	tasks := map[string]*trackedTask{}
	for id, t := range s.Tasks {
		if !t.Status.Active() {
			continue
		}
		tracked := &trackedTask{task: t, processes: knownFailures(t, s.Now)}
		if ancestor := s.Tasks[t.Ancestor]; t.Ran.IsZero() && isReplacement(t, ancestor) {
			tracked.replaces = ancestor
		}
		tasks[id] = tracked
	}
	return tasks
}

// isReplacement reports whether t was created no later than its ancestor ended. Otherwise the instance
// has been idle in between, as between two cron runs. ancestor may be nil.
func isReplacement(t, ancestor *fsm.Task) bool {
	return ancestor != nil && (ancestor.Status.Active() || !t.Events[0].At.After(ancestor.Since()))
}

// handleTasks tracks the tasks that an event has changed, and logs them if it is this node's.
func (f *follower) handleTasks(e *store.AppliedEvent) {
	ended := map[fsm.Slot]*fsm.Task{} // an event lists them before their replacements
	for _, t := range e.Tasks {
		tracked := f.track(t, ended[t.Slot()], e.Event.At)
		if !t.Status.Active() {
			ended[t.Slot()] = t
		}
		if t.Status != fsm.TaskRunning && tracked.readiness.isFlapping() {
			f.endTaskFlapping(tracked, t.Status, e.Own)
		}
		old := tracked.task
		tracked.task = t
		if e.Own {
			f.logTask(e, old, tracked)
		}
		if !t.Ran.IsZero() {
			tracked.replaces = nil
		}
	}
	if r := e.Event.Reported; r != nil && r.Health != nil {
		f.handleHealth(e, r)
	}
	for _, t := range e.Tasks {
		f.handleReadiness(e, f.tasks[t.ID])
		if !t.Status.Active() { // only now, because its replacement is in the same event
			delete(f.tasks, t.ID)
		}
	}
}

// track returns the entry of a task. That of a new task, or of a lost one that has returned, has no
// task yet. ended is the task of the same instance that the event has ended, or nil.
func (f *follower) track(t, ended *fsm.Task, now time.Time) *trackedTask {
	if tracked := f.tasks[t.ID]; tracked != nil {
		return tracked
	}
	tracked := &trackedTask{processes: knownFailures(t, now)}
	switch ancestor := f.tasks[t.Ancestor]; {
	case t.Agent != "": // it has returned
	case ancestor != nil:
		tracked.replaces = ancestor.task
	default: // after a hold, the ancestor is a pending task that was killed before the old one exited
		tracked.replaces = ended
	}
	f.tasks[t.ID] = tracked
	return tracked
}

// logTask logs the change of a task from old, which is nil if it was not active. Failures are
// warnings. What tells how they were resolved is information, and so are kills. The life of a healthy
// task is only for debugging, or cron and batch jobs would bury the rest.
func (f *follower) logTask(e *store.AppliedEvent, old *fsm.Task, tracked *trackedTask) {
	t := tracked.task
	switch {
	case old != nil && old.Status == t.Status: // its health has changed
		f.logStatus(e, slog.LevelDebug, t)
	case service.SeverityOf(t.Status) == service.SeverityFailing:
		f.logStatus(e, slog.LevelWarn, t)
	case t.Status == fsm.TaskKilled:
		f.logStatus(e, slog.LevelInfo, t)
	case hasReturned(e, old, t):
		f.emitTask(taskRecord{level: slog.LevelInfo, task: t, detail: "reachable again"})
	case t.Status == fsm.TaskRunning && tracked.replaces != nil:
		f.logReplacement(t, tracked.replaces)
	case t.Status == fsm.TaskFinished && hasReplacement(e, t): // a service has exited
		f.logStatus(e, slog.LevelInfo, t)
	default:
		f.logStatus(e, slog.LevelDebug, t)
	}
}

// reportAbout returns the event's status update if that is about t, and otherwise the zero value.
func reportAbout(e *store.AppliedEvent, t *fsm.Task) fsm.Reported {
	if r := e.Event.Reported; r != nil && r.Task == t.ID {
		return *r
	}
	return fsm.Reported{}
}

// hasReturned reports whether an event is the first report of a task that was unreachable or lost.
func hasReturned(e *store.AppliedEvent, old, t *fsm.Task) bool {
	isReported := reportAbout(e, t).Task != ""
	return isReported && (old == nil || old.Status == fsm.TaskPartitioned)
}

func hasReplacement(e *store.AppliedEvent, t *fsm.Task) bool {
	return slices.ContainsFunc(e.Tasks, func(other *fsm.Task) bool { return other.Ancestor == t.ID })
}

// logStatus logs the status of a task with its cause.
func (f *follower) logStatus(e *store.AppliedEvent, level slog.Level, t *fsm.Task) {
	if !f.log.Enabled(context.Background(), level) {
		return
	}
	step := service.ExplainingStep(t)
	if message := cmp.Or(step.Message, step.Reason); message != f.lastMessage { // Mesos may give only its reason
		f.lastMessage = message
		f.lastCause = reword(message)
	}
	cause := f.lastCause
	// Alone, Mesos' "health check timed out" and "unknown container" would seem to be about the task.
	switch r := reportAbout(e, t); {
	case r.Status == fsm.TaskPartitioned && step.Reason != "": // a step without a reason is the scheduler's own conclusion
		cause = withDetail("the Mesos master cannot reach the agent", cause)
	case r.Status == fsm.TaskFailed && r.HostFault && r.HostShutdown:
		cause = withDetail("the agent restarted and found the task gone, as after a reboot", cause)
	}
	detail := cause
	if t.Status == fsm.TaskThrottled {
		detail += fmt.Sprintf("; retrying in %v", t.Until.Sub(t.Since()).Round(time.Second))
	}
	f.emitTask(taskRecord{level: level, task: t, detail: detail}, slog.String("cause", cause))
}

// logReplacement omits the status of the ancestor, so that a search for a status finds each task once.
func (f *follower) logReplacement(t, ancestor *fsm.Task) {
	detail := "replaces the task on " + ancestor.Host
	if ancestor.Host == "" {
		detail = "replaces a task that was never placed"
	}
	if !t.Ready() && f.isService(t) {
		detail += "; not ready yet"
	}
	f.emitTask(taskRecord{level: slog.LevelInfo, task: t, detail: detail}, slog.String("replaces", ancestor.ID), slog.String("previous_host", ancestor.Host))
}

// taskRecord is a record about a task. Its message is
//
//	JOB/INSTANCE STATUS on HOST: DETAIL (revision N, task ID)
type taskRecord struct {
	level  slog.Level
	task   *fsm.Task
	event  string     // default: "task"
	status fsm.Status // default: the task's status
	detail string     // may be empty
}

func (f *follower) emitTask(r taskRecord, more ...slog.Attr) {
	t := r.task
	status := string(cmp.Or(r.status, t.Status))
	summary := t.Slot().String() + " " + status
	if t.Host != "" {
		summary += " on " + t.Host
	}
	message := withDetail(summary, r.detail) + " (revision " + strconv.Itoa(t.Revision) + ", task " + t.ID + ")"
	const maxAttrs = 9 // a constant capacity keeps them on the stack
	attrs := append(make([]slog.Attr, 0, maxAttrs),
		slog.String("event", cmp.Or(r.event, "task")),
		slog.String("job", string(t.Job)),
		slog.Int("instance", t.Instance),
		slog.String("task", t.ID),
		slog.String("host", t.Host),
		slog.Int("revision", t.Revision),
		slog.String("status", status),
	)
	emit(f.log, r.level, message, append(attrs, more...)...)
}
