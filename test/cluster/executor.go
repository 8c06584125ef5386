package cluster

import (
	"math"
	"time"

	mesos "github.com/mesos/mesos-go/api/v1/lib"

	"github.com/dewarhq/dewar/executor/session"
	"github.com/dewarhq/dewar/executor/status"
	"github.com/dewarhq/dewar/executor/taskinfo"
	"github.com/dewarhq/dewar/supervisor/machine"
	"github.com/dewarhq/dewar/task"
)

// executorLoop replaces the loops of packages executor and supervisor: it runs their state machines
// with simulated processes. The caller of its methods holds Cluster.mu.
type executorLoop struct {
	task      *Task
	framework mesos.FrameworkInfo
	session   *session.Session
	events    []session.Event // for the session
	request   taskinfo.Request
	machine   *machine.Machine    // nil until the task is read
	processes map[string]*process // the live runs, by name
	probes    map[machine.ActiveCheck]time.Time
	reported  session.StatusChanged
	done      bool // the task's processes are gone
	timer     *time.Timer
	linkDown  bool // it cannot reach its agent
}

func startExecutor(t *Task, framework mesos.FrameworkInfo) {
	e := &executorLoop{task: t, framework: framework, processes: map[string]*process{}}
	e.session = session.New(session.Rules{Executor: t.info.Executor.ExecutorID.Value, Checkpoint: true, Random: newUUID})
	e.timer = time.AfterFunc(time.Hour, func() {
		t.Host.cluster.mu.Lock()
		defer t.Host.cluster.mu.Unlock()
		e.run()
	})
	t.executor = e
	e.events = []session.Event{session.Started{BootID: "boot"}}
	e.run()
}

// now returns the time. The hosts have booted in 1970.
func now() machine.Instant {
	nanoseconds := time.Now().UnixNano()
	return machine.Instant{Boot: nanoseconds, Wall: nanoseconds}
}

// run does everything that is due, and sets the timer.
func (e *executorLoop) run() {
	e.events = append(e.events, session.Tick{})
	for len(e.events) > 0 && e.task.executor == e {
		event := e.events[0]
		e.events = e.events[1:]
		for _, action := range e.session.Step(now(), event).Actions {
			e.performForSession(action)
		}
		if len(e.events) == 0 && e.machine != nil {
			e.supervise()
		}
	}
	if e.task.executor == e {
		e.timer.Reset(e.untilNextDeadline())
	}
}

func (e *executorLoop) untilNextDeadline() time.Duration {
	boot := now().Boot
	deadlines := []int64{e.session.Deadline()}
	if e.machine != nil {
		at, _ := e.machine.Deadline()
		deadlines = append(deadlines, at, e.machine.Health().NextChange(boot))
		if e.machine.StorageWait != "" {
			deadlines = append(deadlines, boot+int64(claimInterval))
		}
	}
	for _, p := range e.processes {
		deadlines = append(deadlines, p.exitAt.UnixNano(), p.loseShimAt.UnixNano())
	}
	for _, at := range e.probes {
		deadlines = append(deadlines, at.UnixNano())
	}
	next := int64(math.MaxInt64)
	for _, at := range deadlines {
		if at > boot {
			next = min(next, at)
		}
	}
	return min(time.Duration(next-boot), time.Hour)
}

func (e *executorLoop) performForSession(action session.Action) {
	t := e.task
	switch a := action.(type) {
	case session.Subscribe:
		e.subscribe(a)
	case session.Send:
		e.send(a.Status)
	case session.RunTask:
		e.events = append(e.events, e.readTask())
	case session.KillTask:
		kill := machine.KillRequested{Grace: task.Duration(a.Grace), By: status.ByAgentKill, Reason: a.Reason}
		if a.Reason != "" {
			kill.By = "the scheduler"
		}
		e.requestKill(kill)
	case session.DeliverReply:
		if record, ok := e.machine.HandleRestartReply(now(), a.Reply); ok {
			e.apply(record)
		}
	case session.Settle, session.Exit:
		t.destroy(mesos.TASK_FAILED, mesos.REASON_EXECUTOR_TERMINATED)
	}
}

func (e *executorLoop) requestKill(kill machine.KillRequested) {
	if decision, err := e.machine.HandleRequest(kill); err == nil { // otherwise the task has finished
		e.apply(decision.Record)
	}
}

func (e *executorLoop) readTask() session.Event {
	t := e.task
	if t.Host.stopping {
		return session.HostStopping{}
	}
	if t.defect == MissingUser {
		return session.TaskInvalid{Message: "Unknown user www."}
	}
	r, err := taskinfo.Read(&t.info, taskinfo.Host{Hostname: t.Host.Name, IP: "127.0.0.1", Dir: "/task", User: "www"})
	if err != nil {
		return session.TaskInvalid{Message: err.Error()}
	}
	e.request = r
	if invalid := e.identifyStorage(); invalid != nil {
		return invalid
	}
	e.machine = machine.NewForLaunch(&e.request.Launch)
	e.apply(machine.Created{ID: t.ID, Name: r.Launch.Task.Name, Format: 1})
	e.apply(machine.Attached{Pid: 1, BootID: "boot"})
	e.claimVolumes()
	return session.TaskRead{
		Grace:           time.Duration(r.DeclaredGrace()),
		StopTimeout:     time.Duration(r.Grace),
		ShutdownDelay:   time.Duration(r.ShutdownDelay),
		PromptReadiness: r.PromptReadiness,
	}
}

// supervise lets the processes and the supervisor act, and tells the session about a new status.
func (e *executorLoop) supervise() {
	if e.machine.StorageWait != "" && !e.done {
		e.claimVolumes()
	}
	for e.runProcesses(); e.task.executor == e; e.runProcesses() {
		decisions := e.machine.Decide(now())
		if len(decisions) == 0 {
			break
		}
		for _, d := range decisions {
			e.apply(d.Record)
		}
		for _, d := range decisions {
			e.performForMachine(d.Action)
		}
	}
	next := session.StatusChanged{Status: status.Status(e.machine, e.machine.Health().At(now().Boot), &e.request), Done: e.done}
	if next.Done != e.reported.Done || !next.Status.Equal(&e.reported.Status) {
		e.reported = next
		e.events = append(e.events, next)
	}
}

func (e *executorLoop) apply(r machine.Record) {
	if err := e.machine.Apply(now(), r); err != nil {
		e.task.Host.cluster.t.Errorf("supervisor of %s: %v", e.task, err)
		e.task.destroy(mesos.TASK_FAILED, mesos.REASON_EXECUTOR_TERMINATED)
	}
}
