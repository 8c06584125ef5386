package core

import (
	"fmt"
	"slices"
	"time"

	"github.com/dewarhq/dewar/task"
)

const (
	launchLimit  = 5 * time.Minute // from ASSIGNED to the first report of the task
	killLimit    = 5 * time.Minute // from KILLING to LOST; longer if the task's own stop time is longer
	keepRequests = 24 * time.Hour
	mostSteps    = 32 // maximum length of a task's history
)

// assign assigns a pending task to an agent.
func (f *fold) assign(a *Assigned) *Refusal {
	old := f.Tasks[a.Task]
	switch {
	case old == nil:
		return refuse(Missing, "there is no task %s", task.Quote(a.Task))
	case old.Status != TaskPending:
		return refuse(Conflict, "the task %s is %s, not PENDING", a.Task, old.Status)
	case a.Agent == "":
		return refuse(Invalid, "the task %s is assigned to no agent", a.Task)
	}
	agent := f.agent(a.Agent)
	if a.Host != "" {
		agent.Host, agent.Attributes = a.Host, a.Attributes
	}
	if d := f.Drains[agent.Host]; d != nil { // since the leader has decided
		return refuse(Conflict, "the task %s cannot be assigned to %s: %s", a.Task, agent.Host, d.why())
	}
	if agent.Kept == old.Job {
		agent.Kept, agent.KeptUntil = "", time.Time{}
	}
	f.Agents[a.Agent] = &agent
	t := *old
	t.Agent, t.Host, t.Ports = a.Agent, agent.Host, a.Ports
	f.turn(&t, TaskAssigned, Reported{})
	return nil
}

// hear applies a status update from Mesos.
func (f *fold) hear(r *Reported) *Refusal {
	if !slices.Contains(reports, r.Status) {
		return refuse(Invalid, "no task is reported to be %s", task.Quote(string(r.Status)))
	}
	f.report(*r)
	return nil
}

// report changes the status of a task as the table says.
func (f *fold) report(r Reported) {
	status := unknown
	old := f.Tasks[r.Task]
	if old != nil {
		status = old.Status
	}
	next, changes := table[status][r.Status]
	switch {
	case r.turnsReady(old):
	case !changes || next == status:
		return
	case next == unwanted:
		f.orphan = Kill{r.Task, r.Agent}
		return
	}
	t := *old
	if r.Status == TaskKilling {
		t.Doomed = r.Message
	} else if next.Active() && t.Doomed != "" {
		next, r.Message = TaskKilling, "it lives, and was to end: "+t.Doomed
	}
	if t.Agent == "" && r.Agent != "" {
		t.Agent = r.Agent
		agent := f.agent(r.Agent)
		f.Agents[r.Agent] = &agent
		if f.Format > 1 { // older nodes leave it empty
			t.Host = agent.Host
		}
	}
	f.turn(&t, next, r)
	if !next.Active() {
		f.trim(t.Job)
		f.taskEnded(&t, status, r)
	}
}

// turn sets a new status in a copy of a task, and stores the copy.
func (f *fold) turn(t *Task, next Status, r Reported) {
	if len(t.Events) == mostSteps { // keep the first and the last steps of a task that changes back and forth
		t.Events = slices.Delete(slices.Clone(t.Events), mostSteps/2, mostSteps/2+2)
	}
	step := Step{At: f.now, Status: next, Message: r.Message, Reason: r.Reason}
	if next == TaskRunning {
		f.noteReady(&step, t, &r)
	}
	t.Status, t.Events = next, append(slices.Clip(t.Events), step)
	t.Until = f.limit(t)
	if next == TaskRunning && t.Ran.IsZero() {
		t.Ran = f.now
	}
	f.save(t)
}

// save stores a task, and has settle look at its instance.
func (f *fold) save(t *Task) {
	f.put(t.ID, t)
	if !f.seen[t.ID] {
		f.seen[t.ID] = true
		f.changed = append(f.changed, t.ID)
	}
	f.touched = append(f.touched, t.Slot())
}

// limit returns when the current status of a task expires (see expiry); zero means never.
func (f *fold) limit(t *Task) time.Time {
	switch t.Status {
	case TaskThrottled:
		return f.Instances[t.Slot()].After
	case TaskPending, TaskStarting, TaskRunning:
		return f.updateLimit(t)
	case TaskAssigned:
		return f.now.Add(launchLimit)
	case TaskKilling:
		return f.now.Add(max(killLimit, time.Duration(f.Config(t).Job.Task.FinalizationWait)+time.Minute))
	case TaskPartitioned:
		if policy := f.Config(t).Job.PartitionPolicy; policy.Reschedule {
			return f.now.Add(time.Duration(policy.Delay))
		}
	case TaskFinished, TaskFailed, TaskKilled, TaskLost:
		return f.now.Add(leastHistory)
	}
	return time.Time{}
}

// silent is why a task is Doomed whose launch was not answered. Snapshots and nodes of
// released versions have this text, and it is compared (taskEnded): do not change it.
const silent = "nothing was heard of it for five minutes"

// overdue returns the message for a status that has expired.
func overdue(t *Task) string {
	switch t.Status {
	case TaskAssigned:
		return silent
	case TaskKilling:
		return "its end was not reported in time"
	case TaskPartitioned:
		return "its agent could not be reached in time"
	}
	return ""
}

// Since returns when the task got its current status.
func (t *Task) Since() time.Time { return t.Events[len(t.Events)-1].At }

// Config returns the configuration that a task runs.
func (s *State) Config(t *Task) *Config { return s.Jobs[t.Job].Configs[t.Revision] }

func refuse(kind Kind, format string, args ...any) *Refusal {
	return &Refusal{kind, fmt.Sprintf(format, args...)}
}

// ForLog returns a status update without what need not be logged: only the history of an
// update keeps stderr, and without an update some node may be too old to read it. Neither can
// such a node read whether a task is ready.
func (s *State) ForLog(r Reported) Reported {
	if s.Format < 2 {
		r.Ready = nil
	}
	if t := s.Tasks[r.Task]; t == nil || s.Jobs[t.Job].Update == nil {
		r.Stderr = ""
	}
	return r
}

// Changes reports whether a status update would change the State. If not, it need not be
// logged; this is true of most answers to a reconciliation.
func (s *State) Changes(r Reported) bool {
	status := unknown
	if t := s.Tasks[r.Task]; t != nil {
		status = t.Status
	}
	next, changes := table[status][r.Status]
	return changes && next != status || r.turnsReady(s.Tasks[r.Task])
}
