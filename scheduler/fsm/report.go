package fsm

import (
	"cmp"
	"fmt"
	"slices"
	"time"

	"github.com/dewarhq/dewar/scheduler/wording"
	"github.com/dewarhq/dewar/task"
)

const (
	LaunchTimeout    = 5 * time.Minute // from ASSIGNED to the first report of the task
	KillTimeout      = 5 * time.Minute // from KILLING to LOST; longer if the task's own stop time is longer
	requestRetention = 24 * time.Hour
	MaxSteps         = 32 // maximum length of a task's history
)

// assign assigns a pending task to an agent.
func (ap *applier) assign(a *Assigned) *RejectedError {
	old := ap.Tasks[a.Task]
	switch {
	case old == nil:
		return reject(Missing, "task %s not found", task.Quote(a.Task))
	case old.Status != TaskPending:
		return reject(Conflict, "task %s is %s, not PENDING", a.Task, old.Status)
	case ap.IsHeld(old):
		return reject(Conflict, "the old task of %s has not been stopped yet", old.Slot())
	case a.Agent == "":
		return reject(Invalid, "no agent specified for task %s", a.Task)
	}
	agent := ap.CopyAgent(a.Agent)
	if a.Host != "" {
		agent.Host, agent.IP, agent.Attributes = a.Host, a.IP, a.Attributes
	}
	if d := ap.Drains[agent.Host]; d != nil { // the host was drained after the leader's decision
		return reject(Conflict, "cannot assign task %s to %s: %s", a.Task, agent.Host, d.KillReason())
	}
	if rejection := (volumeRules{ap}).attach(old, a); rejection != nil {
		return rejection
	}
	if agent.EarmarkedFor == old.Job {
		agent.EarmarkedFor = ""
		agent.EarmarkedUntil = time.Time{}
	}
	ap.Agents[a.Agent] = &agent
	t := *old
	t.Agent = a.Agent
	t.Host = agent.Host
	t.Ports = a.Ports
	ap.transition(&t, TaskAssigned, Reported{})
	return nil
}

// handleStatusUpdate applies a status update from Mesos.
func (ap *applier) handleStatusUpdate(r *Reported) *RejectedError {
	if !slices.Contains(reportableStatuses, r.Status) {
		return reject(Invalid, "invalid reported task status %s", task.Quote(string(r.Status)))
	}
	update := *r
	if ap.Format < HealthFormat {
		update.Health = nil
		update.NoHealth = false
		update.Killing = false
	}
	if update.Health != nil && update.Health.HostFault {
		update.HostFault = true
	}
	ap.applyStatus(update)
	return nil
}

// applyStatus applies a report to a task: its status according to transitionTable, and its health.
// Timers and kills use it too, with a Reported of their own. The status KILLING always comes from
// the scheduler, with the reason in Message; a TASK_KILLING from Mesos arrives as Reported.Killing.
func (ap *applier) applyStatus(r Reported) { ap.applyStatusWithCause(r, statusCause{}) }

// statusCause is why the scheduler itself changes the status of a task.
type statusCause struct {
	kill     KillCause
	timedOut bool // the deadline of the previous status has passed
}

// applyStatusWithCause is applyStatus for a change whose cause matters to later rules.
func (ap *applier) applyStatusWithCause(r Reported, cause statusCause) {
	if ap.Format < CauseFormat {
		cause = statusCause{}
	}
	old := ap.Tasks[r.Task]
	next, changes := nextStatus(old, &r)
	switch {
	case next == statusUnwanted:
		ap.delta.Unwanted = UnwantedTask{Task: r.Task, Agent: r.Agent}
		return
	case !changes && !r.changesHealth(old) && !r.changesVolumes(old):
		return
	}
	t := *old
	ap.storeHealth(&t, &r)
	switch {
	case r.Status == TaskKilling:
		t.KillReason = r.Message
		t.KillCause = cause.kill
		t.LaunchTimedOut = r.HostFault && ap.Format >= WordingFormat // only the launch timer blames the host for a kill
	// A task that was killed and given up as LOST has turned up alive.
	case changes && next.Active() && t.KillReason != "":
		next = TaskKilling
		r.Message = ap.message(wording.StillRunning, t.KillReason)
	case changes && next == TaskKilling:
		r.Message = "the task is being stopped on its host, not by the scheduler"
		r.Reason = ""
	}
	ap.adoptAgent(&t, r.Agent)
	volumeRules{ap}.recordStart(&t, r.Status)
	volumeRules{ap}.recordDirectories(&t, &r)
	ap.trackRestart(old, &t, cmp.Or(next, old.Status))
	if next.Active() {
		ap.countProcessFailures(old, &t)
	}
	if !changes {
		ap.refreshHealth(old, &t, r)
		return
	}
	t.PartitionTimedOut = cause.timedOut && old.Status == TaskPartitioned
	t.ForcedStops = r.ForcedStops
	t.UnsupportedFormat = r.UnsupportedFormat
	ap.transition(&t, next, r)
	if !next.Active() {
		ap.trimHistory(t.Job)
		ap.handleTaskExit(&t, old.Status, r)
	}
	ap.recordHostLoss(old, &r)
}

// adoptAgent sets the agent in a copy of a task whose assignment is not in the log.
func (ap *applier) adoptAgent(t *Task, id string) {
	if t.Agent != "" || id == "" {
		return
	}
	t.Agent = id
	agent := ap.CopyAgent(id)
	ap.Agents[id] = &agent
	if ap.Format >= AdoptedHostFormat { // older nodes leave it empty
		t.Host = agent.Host
	}
}

// transition sets a new status in a copy of a task, and stores the copy.
func (ap *applier) transition(t *Task, next Status, r Reported) {
	t.appendStep(ap.newStep(t, next, r))
	t.Status = next
	t.Retained = false // a lost task may return
	t.setDeadline(ap.statusDeadline(t))
	if next == TaskRunning && t.Ran.IsZero() {
		t.Ran = ap.now
	}
	ap.saveTask(t)
}

// newStep returns the step that gives a task a status.
func (ap *applier) newStep(t *Task, status Status, r Reported) Step {
	step := Step{At: ap.now, Status: status, Message: r.Message, Reason: r.Reason}
	if status == TaskRunning {
		ap.setStepReadiness(&step, t, &r)
	}
	return step
}

// appendStep adds a step to a copy of a task. A task that flaps keeps its first and last steps.
func (t *Task) appendStep(step Step) {
	if len(t.Events) == MaxSteps {
		t.Events = slices.Delete(slices.Clone(t.Events), MaxSteps/2, MaxSteps/2+2)
	}
	t.Events = append(slices.Clip(t.Events), step)
}

// saveTask stores a task and queues its instance for settle.
func (ap *applier) saveTask(t *Task) {
	ap.putTask(t.ID, t)
	if !ap.seen[t.ID] {
		ap.seen[t.ID] = true
		ap.changed = append(ap.changed, t.ID)
	}
	ap.touched = append(ap.touched, t.Slot())
}

// statusDeadline returns when the current status of a task expires (see expiry); zero means never.
func (ap *applier) statusDeadline(t *Task) time.Time {
	switch t.Status {
	case TaskThrottled:
		return ap.FailureHistoryOf(t).After
	case TaskPending, TaskStarting, TaskRunning:
		return ap.updateDeadline(t)
	case TaskAssigned:
		return ap.now.Add(LaunchTimeout)
	case TaskKilling:
		if t.KillReason == "" { // stopped externally, so no scheduler timeout applies
			return time.Time{}
		}
		job := &ap.Config(t).Job
		return ap.now.Add(time.Duration(job.ShutdownDelay) + max(KillTimeout, time.Duration(job.Task.FinalizationWait)+time.Minute))
	case TaskPartitioned:
		if policy := ap.Config(t).Job.PartitionPolicy; policy.Reschedule {
			return ap.now.Add(time.Duration(policy.Delay))
		}
	case TaskFinished, TaskFailed, TaskKilled, TaskLost:
		return ap.now.Add(MinHistoryAge)
	}
	return time.Time{}
}

// timeoutMessage returns the message for a status that has expired.
func (s *State) timeoutMessage(t *Task) string {
	switch t.Status {
	case TaskAssigned:
		return s.message(wording.LaunchTimeout)
	case TaskKilling:
		return s.message(wording.KillTimeout)
	case TaskPartitioned:
		return s.message(wording.PartitionTimeout)
	}
	return ""
}

func reject(kind Kind, format string, args ...any) *RejectedError {
	return &RejectedError{kind, fmt.Sprintf(format, args...)}
}

// Changes reports whether a status update would change the State. If not, as for most
// reconciliation responses, it need not be logged.
func (s *State) Changes(r Reported) bool {
	t := s.Tasks[r.Task]
	_, changes := nextStatus(t, &r)
	return changes || r.changesHealth(t) || r.changesVolumes(t)
}
