package cluster

import (
	"cmp"
	"encoding/json"
	"fmt"
	"slices"
	"time"

	mesos "github.com/mesos/mesos-go/api/v1/lib"

	"github.com/dewarhq/dewar/local/minimesos/link"
	"github.com/dewarhq/dewar/task"
	"github.com/dewarhq/dewar/task/health"
)

// Task is a task as it really is on its host, whatever the scheduler believes. The exported fields
// never change.
type Task struct {
	ID       string
	Job      string // ROLE/ENVIRONMENT/NAME
	Instance int
	Host     *Host
	Spec     task.Task // before its templates are bound
	Ports    map[string]int
	Volumes  []string // IDs
	Launched time.Time

	framework      mesos.FrameworkID
	info           mesos.TaskInfo
	executor       *executorLoop // nil once it has exited
	latest         mesos.TaskStatus
	reports        []*report
	unacknowledged []*report
	ended          time.Time  // when its last process exited
	started        time.Time  // when its first process started
	released       time.Time  // when it gave up its volumes; later than ended for an orphan
	orphan         bool       // it has outlived its agent's ID
	runs           []*process // of all its processes, oldest first
	unready        time.Time  // since when its readiness checks fail
	flapping       time.Time  // since when they fail in every other flapInterval
	killRequested  bool       // its agent has told it to stop
	cutShort       bool       // a process was killed, although it would have obeyed its stop signal
	rejected       bool       // it was not started, because a volume had vanished
	defect         Defect     // of its host, when it was launched
	startedEmpty   bool       // it has accepted an empty directory in the place of a volume
	hasBudget      bool       // it must request its restarts from the restart budget
}

// report is a status update that the agent has accepted.
type report struct {
	status       mesos.TaskStatus
	health       health.Summary
	at           time.Time
	acknowledged time.Time // by the scheduler; zero until then
}

func newTask(h *Host, framework mesos.FrameworkID, info mesos.TaskInfo) *Task {
	t := &Task{ID: info.TaskID.Value, Host: h, Volumes: volumeIDs(info.Resources), Launched: time.Now(), framework: framework, info: info}
	t.defect = h.defect
	t.latest = mesos.TaskStatus{TaskID: info.TaskID, State: mesos.TASK_STAGING.Enum()}
	var a task.Assignment
	if json.Unmarshal(info.Data, &a) == nil { // otherwise the executor reports an error
		t.Job = a.Job.Role + "/" + a.Job.Environment + "/" + a.Job.Name
		t.Instance = a.Instance
		t.Spec = a.Task
		t.Ports = a.Ports
		t.hasBudget = a.RestartBudgetTimeout > 0
	}
	return t
}

func (t *Task) String() string { return fmt.Sprintf("%s on %s", t.ID, t.Host.Name) }

// Tasks returns the tasks of a job that are alive, by instance and then by age.
func (c *Cluster) Tasks(job string) []*Task {
	tasks := slices.DeleteFunc(c.Launches(job), func(t *Task) bool { return !t.Ended().IsZero() })
	slices.SortStableFunc(tasks, func(a, b *Task) int { return a.Instance - b.Instance })
	return tasks
}

// Launches returns all tasks of a job that have ever reached a host, oldest first.
func (c *Cluster) Launches(job string) []*Task {
	c.mu.Lock()
	defer c.mu.Unlock()
	return slices.DeleteFunc(slices.Clone(c.tasks), func(t *Task) bool { return t.Job != job })
}

// Ended returns when the task terminated, or zero if it is alive.
func (t *Task) Ended() time.Time {
	t.Host.cluster.mu.Lock()
	defer t.Host.cluster.mu.Unlock()
	return t.ended
}

// Health returns the summary in the task's latest status update.
func (t *Task) Health() health.Summary {
	t.Host.cluster.mu.Lock()
	defer t.Host.cluster.mu.Unlock()
	return t.health()
}

func (t *Task) health() health.Summary {
	if len(t.reports) == 0 {
		return health.Summary{}
	}
	return t.reports[len(t.reports)-1].health
}

// Exit makes the current run of the task's first process exit.
func (t *Task) Exit(status int) { t.ExitProcess(t.Spec.Processes[0].Name, status) }

// ExitProcess is like Exit for the named process.
func (t *Task) ExitProcess(name string, status int) {
	t.injectInto(name, "exits", func(p *process) { p.exitAt, p.status = time.Now(), status })
}

// Hang makes the current run of the task's first process fail all checks and ignore its stop signal.
func (t *Task) Hang() { t.hang(false) }

// FailLiveness is like Hang, but readiness checks still pass, as when a shared dependency is down.
func (t *Task) FailLiveness() { t.hang(true) }

func (t *Task) hang(sick bool) {
	t.inject("hangs", func(p *process) {
		if !p.isHung() {
			p.hangAt = time.Now()
			p.sick = sick
		}
	})
}

// SetUnready sets whether the task's readiness checks fail, as on a standby.
func (t *Task) SetUnready(unready bool) {
	t.Host.change(fmt.Sprintf("%s is unready: %v", t.ID, unready), func() {
		if unready {
			t.unready = cmp.Or(t.unready, time.Now())
		} else {
			t.unready = time.Time{}
		}
	})
}

const flapInterval = 25 * time.Second

// Flap makes the task's readiness checks pass and fail in turn, for 25 seconds each.
func (t *Task) Flap() {
	t.Host.change(t.ID+" flaps", func() { t.flapping = cmp.Or(t.flapping, time.Now()) })
}

func (t *Task) isUnreadyAt(at time.Time) bool {
	return hasHappened(t.unready, at) || (hasHappened(t.flapping, at) && at.Sub(t.flapping)/flapInterval%2 == 1)
}

// hasHappened reports whether the time of an event is neither zero nor later than at.
func hasHappened(event, at time.Time) bool { return !event.IsZero() && !event.After(at) }

// LoseShim kills the task's container.
func (t *Task) LoseShim() {
	t.Host.change(t.ID+" loses its shim", func() { t.destroy(mesos.TASK_FAILED, mesos.REASON_EXECUTOR_TERMINATED) })
}

func (t *Task) inject(what string, fn func(*process)) {
	t.injectInto(t.Spec.Processes[0].Name, what, fn)
}

func (t *Task) injectInto(name, what string, fn func(*process)) {
	t.Host.change(t.ID+" "+what, func() {
		if e := t.executor; e != nil && e.processes[name] != nil {
			fn(e.processes[name])
			e.run()
		}
	})
}

// update queues a status update for the scheduler.
func (t *Task) update(status mesos.TaskStatus) {
	if isTerminal(t.latest.GetState()) {
		return
	}
	h := t.Host
	r := &report{status: status, at: time.Now()}
	for _, label := range status.GetLabels().GetLabels() {
		if label.Key == health.Label {
			r.health, _ = health.Decode(label.GetValue()) // the executor has just encoded it
		}
	}
	state := status.GetState()
	if h.draining && (state == mesos.TASK_KILLING || state == mesos.TASK_KILLED) {
		r.status.Reason = mesos.REASON_AGENT_DRAINING.Enum()
	}
	if isTerminal(state) {
		t.ended = r.at
	}
	t.latest = r.status
	t.reports = append(t.reports, r)
	t.unacknowledged = append(t.unacknowledged, r)
	h.cluster.changes++
	h.cluster.logLocked("%s: %s is %s ready=%v listed=%v %s %s", h.Name, t.ID, state, r.health.Ready, r.health.Listed, r.health.Reason, r.health.Restart.Value().State)
	if len(t.unacknowledged) == 1 {
		t.forward()
	}
}

// forward sends the oldest unacknowledged update to the master.
func (t *Task) forward() {
	if t.Host.registered && len(t.unacknowledged) > 0 {
		t.Host.send(link.Update{Framework: t.framework, Status: t.unacknowledged[0].status, Latest: t.latest.GetState()})
	}
}

// destroy removes the task's container. The agent reports the task unless it has terminated.
func (t *Task) destroy(state mesos.TaskState, reason mesos.TaskStatus_Reason) {
	if t.executor != nil {
		t.executor.timer.Stop()
		t.executor = nil
	}
	t.released = cmp.Or(t.released, time.Now())
	if t.orphan {
		return
	}
	t.Host.send(link.ExecutorExited{Framework: t.framework, Executor: t.info.Executor.ExecutorID})
	t.update(t.Host.agentStatus(t.info.TaskID, state, reason))
}
