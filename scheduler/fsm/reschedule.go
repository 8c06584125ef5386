package fsm

import (
	"fmt"
	"time"

	"github.com/dewarhq/dewar/internal/makemap"
	"github.com/dewarhq/dewar/task"
)

// An executor restarts a failing process in place, so a crash loop that the host causes would never
// end. With reschedule_after, an instance that stays in a crash loop on one host is replaced on
// another. The cause may well be the job itself, so moves are cautious: one at a time, with a
// growing delay, and in a job with several instances only if the same tasks work elsewhere.
//
// Apply records since when each instance has been looping. The leader proposes the move, because
// only it knows whether another host has capacity (leader/reschedule.go).

const (
	initialMoveDelay = 30 * time.Second // between the first two moves of a job; it then doubles
	maxMoveDelay     = time.Hour
	moveHistoryAge   = time.Hour // the delay starts over if no instance moves for this long after it
)

// CrashLoop is the time that an instance has spent in a crash loop on one agent.
type CrashLoop struct {
	Since time.Time `json:"since"`
	Agent string    `json:"agent"`
}

// Move is the latest move of an instance of a job because of reschedule_after. The event Moved is
// unrelated; it belongs to drains.
type Move struct {
	Instance int       `json:"instance"`
	Host     string    `json:"host"`           // that the instance leaves
	First    uint64    `json:"first"`          // tasks with a lower number are not its replacement
	Count    int       `json:"count"`          // number of consecutive moves, including this one
	Ended    time.Time `json:"ended,omitzero"` // when the replacement became ready or began to loop too; zero until then
}

// next returns when the next instance may move after a move that has ended.
func (m *Move) next() time.Time {
	return m.Ended.Add(min(initialMoveDelay<<min(m.Count-1, 8), maxMoveDelay))
}

// Rescheduled replaces the newest task of an instance that is in a crash loop on another host.
type Rescheduled struct {
	Task string `json:"task"`
}

// RescheduleAfter returns the reschedule_after of a job, or 0.
func (j *Job) RescheduleAfter() time.Duration {
	return time.Duration(j.PolicyConfig().Job.RescheduleAfter)
}

// IsMoving reports whether an instance of the job has been rescheduled and its move has not ended.
func (j *Job) IsMoving(instance int) bool {
	return j.Move != nil && j.Move.Ended.IsZero() && j.Move.Instance == instance
}

// settleCrashLoop records when an instance enters or leaves a crash loop, and when its move ends.
func (ap *applier) settleCrashLoop(job *Job, slot Slot) {
	inst := ap.Instances[slot]
	if job.IsMoving(slot.Instance) && ap.moveHasEnded(job, inst) {
		next, move := *job, *job.Move
		move.Ended = ap.now
		next.Move = &move
		ap.Jobs[job.Key] = &next
	}
	if inst == nil || ap.Tasks[inst.Task] == nil {
		return
	}
	old := ap.Tasks[inst.Task]
	h := old.RestartState()
	switch {
	case job.RescheduleAfter() == 0 || !ap.CrashLooping(slot, ap.now):
		h.CrashLoop = CrashLoop{}
	case old.Agent != "" && old.Agent != h.CrashLoop.Agent:
		h.CrashLoop = CrashLoop{Since: ap.now, Agent: old.Agent}
	}
	if h != old.RestartState() {
		t := *old
		t.setRestartState(h)
		ap.putTask(t.ID, &t)
	}
}

// moveHasEnded reports whether the moving instance is ready, fails on its new host too, or is no
// longer wanted. inst may be nil.
func (s *State) moveHasEnded(job *Job, inst *Instance) bool {
	if inst == nil || inst.Wanted != Runs || job.Move.Instance >= job.Size {
		return true
	}
	t := s.Tasks[inst.Task]
	if t == nil || t.Number < job.Move.First {
		return false
	}
	last := s.Tasks[t.Ancestor]
	hasExitedSinceMove := last != nil && last.Number >= job.Move.First
	keepsExiting := t.Status == TaskThrottled && hasExitedSinceMove
	return t.Ready() || t.CrashLooping() || keepsExiting
}

// MoveDue returns when a task's instance will have been in a crash loop for reschedule_after, or
// zero if it is not in one. t may be nil.
func (s *State) MoveDue(t *Task, now time.Time) time.Time {
	since := t.RestartState().CrashLoop.Since
	if since.IsZero() {
		return time.Time{}
	}
	after := s.Jobs[t.Job].RescheduleAfter()
	inst := s.Instances[t.Slot()]
	isNewest := inst != nil && inst.Task == t.ID
	if after == 0 || !isNewest || !s.CrashLooping(t.Slot(), now) {
		return time.Time{}
	}
	return since.Add(after)
}

// MoveRules decides whether the instances of a job that are due may move.
type MoveRules struct {
	state   *State
	job     *Job
	now     time.Time
	healthy map[int]bool // by revision, whether an instance is ready; filled as needed
}

// NewMoveRules returns the rules for a job at one moment. They are valid until the next Apply.
func NewMoveRules(s *State, job *Job, now time.Time) *MoveRules {
	return &MoveRules{state: s, job: job, now: now}
}

// Obstacle returns why the instance of t may not move now, or "" if it may.
func (r *MoveRules) Obstacle(t *Task) string {
	inst, m := r.state.Instances[t.Slot()], r.job.Move
	switch pin := r.state.Config(t).Job.PinnedBy(); {
	case pin != "":
		return "instances of a job with " + pin + " never move"
	case inst.IsInFlight(), r.state.Predecessor(t.Slot()) != nil, inst.Overlap && r.state.Format < PacedFormat:
		return "an update or a drain is replacing it"
	case t.Status == TaskPartitioned || t.Status == TaskKilling:
		return "its task is " + string(t.Status)
	case r.job.Size > 1 && !r.isReadyElsewhere(t):
		return "no other instance of the same revision is ready, so the host is not the likely cause"
	case m != nil && m.Ended.IsZero():
		return fmt.Sprintf("instance %d is moving, and only one moves at a time", m.Instance)
	case m != nil && r.now.Before(m.next()):
		return "the next move of the job is allowed at " + m.next().UTC().Format(time.DateTime+" UTC")
	}
	return ""
}

// isReadyElsewhere reports whether an instance is ready that runs the same task as the looping t.
// The revisions may differ in settings that replace no task.
func (r *MoveRules) isReadyElsewhere(t *Task) bool {
	if ready, known := r.healthy[t.Revision]; known {
		return ready
	}
	makemap.IfNil(&r.healthy)
	r.healthy[t.Revision] = false
	compared := map[int]bool{}
	for i := range r.job.Size {
		slot := Slot{r.job.Key, i}
		other := r.state.Tasks[r.state.Instances[slot].Task]
		if !other.Ready() || compared[other.Revision] || r.state.CrashLooping(slot, r.now) {
			continue
		}
		compared[other.Revision] = true
		if SameTasks(r.state.Config(t), r.state.Config(other)) {
			r.healthy[t.Revision] = true
			break
		}
	}
	return r.healthy[t.Revision]
}

// rescheduleTask moves an instance. It checks the rules again, because other events may have
// followed the leader's decision. A task that is not placed yet is its own replacement.
func (ap *applier) rescheduleTask(e *Rescheduled) *RejectedError {
	t := ap.Tasks[e.Task]
	if due := ap.MoveDue(t, ap.now); due.IsZero() || ap.now.Before(due) {
		return reject(Conflict, "task %s has not been in a crash loop for reschedule_after", task.Quote(e.Task))
	}
	job, loop := *ap.Jobs[t.Job], t.Restart.CrashLoop
	if reason := NewMoveRules(ap.State, &job, ap.now).Obstacle(t); reason != "" {
		return reject(Conflict, "cannot reschedule task %s: %s", t.ID, reason)
	}
	move := Move{Instance: t.Instance, Host: ap.CopyAgent(loop.Agent).Host, First: t.Number, Count: 1}
	if last := job.Move; last != nil && ap.now.Sub(last.next()) < moveHistoryAge {
		move.Count = last.Count + 1
	}
	if t.Agent != "" {
		move.First = ap.TasksCreated + 1
	}
	job.Move = &move
	ap.Jobs[job.Key] = &job
	inst := *ap.Instances[t.Slot()]
	ap.addFailedOn(&inst, loop.Agent)
	ap.Instances[t.Slot()] = &inst
	ap.rememberFailure(t, loop.Agent, AvoidDuration)

	cause := fmt.Sprintf("in a crash loop on %s for %v (reschedule_after: %s)", move.Host, ap.now.Sub(loop.Since).Round(time.Second), task.Duration(job.RescheduleAfter()))
	ap.recordRestartChange(t, Rescheduling, "moves to another host: it has been %s", cause)
	next := *t
	next.setRestartState(RestartState{Wait: t.Restart.Wait, UsedGrant: t.Restart.UsedGrant})
	ap.putTask(t.ID, &next)
	if t.Agent != "" {
		ap.killTasks([]*Task{&next}, "rescheduled: "+cause)
	}
	return nil
}
