package leader

import (
	"time"

	"github.com/dewarhq/dewar/healthcheck/judge"
	"github.com/dewarhq/dewar/scheduler/fsm"
	"github.com/dewarhq/dewar/supervisor/machine"
	"github.com/dewarhq/dewar/task"
	"github.com/dewarhq/dewar/task/health"
)

// budgetExecutor runs the supervisor's state machine for one task of a budgetWorld. Its process
// and its link to the scheduler are simulated.
type budgetExecutor struct {
	w        *budgetWorld
	id       string
	instance int
	launch   task.Launch
	m        *machine.Machine
	journal  [][]byte
	wallSkew time.Duration

	hung      bool      // the current run fails its check until it is restarted
	startedAt time.Time // of the current run
	exitAt    time.Time // when the run that is being stopped exits; zero if there is none
	downUntil time.Time // no supervisor runs before this time

	cutUntil time.Time // the agent is partitioned before this time
	cutAt    time.Time
	declared bool // the master has reported the current partition

	last    fsm.Reported // the newest status update
	updates []timed[fsm.Reported]
	replies []timed[sentReply]
}

// timed is a message and the time at which it arrives.
type timed[T any] struct {
	at      time.Time
	message T
}

// sentReply is a reply and the time at which the leader that sent it lets its grant expire.
type sentReply struct {
	health.RestartReply
	expires time.Time
}

func (w *budgetWorld) launch(t *fsm.Task) {
	job := &w.s.Config(t).Job
	x := &budgetExecutor{
		w: w, id: t.ID, instance: t.Instance, wallSkew: w.upTo(time.Hour),
		launch: task.Launch{ID: t.ID, Task: job.Task, RestartBudgetTimeout: job.RestartBudget.Timeout},
	}
	x.m = machine.NewForLaunch(&x.launch)
	x.write(machine.Created{ID: t.ID, Name: "web", Format: 1})
	x.write(machine.Attached{Pid: 1, BootID: "boot"})
	w.executors = append(w.executors, x)
}

func (x *budgetExecutor) now() machine.Instant {
	return machine.Instant{Boot: int64(x.w.now.Sub(testStart) + x.wallSkew + time.Hour), Wall: x.w.now.Add(-x.wallSkew).UnixNano()}
}

func (x *budgetExecutor) summary() health.Summary { return x.m.Health().At(x.now().Boot) }

func (x *budgetExecutor) exited() bool { return x.m.TaskState.IsTerminal() }

func (x *budgetExecutor) isCut() bool { return x.w.now.Before(x.cutUntil) }

func (x *budgetExecutor) write(r machine.Record) {
	x.journal = append(x.journal, machine.Encode(x.m.Seq()+1, x.now(), r))
	if err := x.m.Apply(x.now(), r); err != nil {
		x.w.Fatalf("%s: %v", x.id, err)
	}
}

// killSupervisor replaces the supervisor with one that knows only the journal.
func (x *budgetExecutor) killSupervisor() {
	x.m = machine.NewForLaunch(&x.launch)
	for _, payload := range x.journal {
		if err := x.m.Replay(payload); err != nil {
			x.w.Fatalf("%s: %v", x.id, err)
		}
	}
	x.write(machine.Attached{Pid: 2, BootID: "boot"})
	x.downUntil = x.w.now.Add(x.w.upTo(5 * time.Second))
}

// tick does what the supervisor and the executor do within one second.
func (x *budgetExecutor) tick() {
	replies := x.arrivedReplies()
	if x.w.now.Before(x.downUntil) || x.exited() {
		return
	}
	if !x.exitAt.IsZero() && !x.w.now.Before(x.exitAt) {
		x.endRuns()
	}
	x.probe()
	x.decide()
	for _, reply := range replies {
		if r, ok := x.m.HandleRestartReply(x.now(), reply.RestartReply); ok {
			x.write(r)
			if r.(machine.PermissionChanged).Step == machine.PermissionGranted {
				x.w.checkGrantUse(x, reply)
			}
			x.decide()
		}
	}
	if x.w.faultFree || x.w.rng.IntN(2) == 0 || x.exited() { // otherwise the update is merged with the next
		x.report()
	}
}

func (x *budgetExecutor) arrivedReplies() (arrived []sentReply) {
	if x.isCut() {
		return nil
	}
	var later []timed[sentReply]
	for _, r := range x.replies {
		if x.w.now.Before(r.at) {
			later = append(later, r)
		} else {
			arrived = append(arrived, r.message)
		}
	}
	x.replies = later
	return arrived
}

func (x *budgetExecutor) probe() {
	result := machine.ProbeResult{At: x.now(), Outcome: judge.OK}
	if x.hung || x.w.dependencyDown {
		result.Outcome, result.Reason = judge.Fail, "timeout"
	} else if x.w.now.Sub(x.startedAt) < 3*time.Second {
		return
	}
	for _, c := range x.m.ActiveChecks() {
		if r, ok := x.m.EvaluateResults(c.CheckID, c.Run, result); ok {
			x.write(r)
		}
	}
}

func (x *budgetExecutor) decide() {
	for decisions := x.m.Decide(x.now()); len(decisions) > 0; decisions = x.m.Decide(x.now()) {
		for _, d := range decisions {
			x.write(d.Record)
			switch r := d.Record.(type) {
			case machine.Stopping:
				if r.Cause != machine.CauseKill { // nothing but a check stops a run or fails the task here
					x.w.restartBegan(x)
				}
				x.exitAt = x.w.now.Add(x.w.upTo(3 * time.Second))
			case machine.Forking:
				x.write(machine.Started{RunID: r.RunID, Pid: 100})
				x.hung, x.startedAt = false, x.w.now
			case machine.Clearing:
				x.endRuns()
				x.write(machine.Cleared{})
			}
		}
	}
}

func (x *budgetExecutor) endRuns() {
	x.exitAt = time.Time{}
	for _, run := range x.m.Live() {
		x.write(x.m.ExitRecord(x.now(), machine.Exit{RunID: run, Signal: 15, Signals: []int{15}, At: x.now()}))
	}
}

func (x *budgetExecutor) kill() {
	if !x.exited() && !x.isCut() && !x.summary().Stopping {
		x.write(machine.KillRequested{Grace: task.Duration(time.Minute), By: "the agent"})
	}
}

// report queues a status update if the status has changed. Updates arrive in order.
func (x *budgetExecutor) report() {
	summary := x.summary()
	r := fsm.Reported{Task: x.id, Agent: x.id, Status: fsm.TaskStarting, Health: &summary}
	switch {
	case x.m.TaskState == machine.Killed:
		r.Status = fsm.TaskKilled
	case x.exited():
		r.Status = fsm.TaskFailed
	case summary.Ready || x.last.Status == fsm.TaskRunning:
		r.Status = fsm.TaskRunning
	}
	if r.Status != x.last.Status || summary != *x.last.Health {
		x.last = r
		x.updates = append(x.updates, timed[fsm.Reported]{x.w.now.Add(x.w.upTo(x.w.updateDelay)), r})
	}
}
