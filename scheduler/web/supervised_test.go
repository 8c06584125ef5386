package web

import (
	"testing"
	"time"

	mesos "github.com/mesos/mesos-go/api/v1/lib"

	"github.com/dewarhq/dewar/executor/status"
	"github.com/dewarhq/dewar/executor/taskinfo"
	"github.com/dewarhq/dewar/healthcheck/judge"
	"github.com/dewarhq/dewar/scheduler/fsm"
	"github.com/dewarhq/dewar/scheduler/service"
	"github.com/dewarhq/dewar/supervisor/machine"
	"github.com/dewarhq/dewar/task"
	"github.com/dewarhq/dewar/task/health"
	"github.com/dewarhq/dewar/view/taskview"
)

// supervisedTask is a fixture whose instance of shopKey runs in a supervisor's state machine. Its reports and
// its overview have the sentences of this tree's executor and observer. Its methods act on the process web.
type supervisedTask struct {
	*fixture
	machine *machine.Machine
	now     machine.Instant
}

// newSupervisedTask starts a job with these fields in its task.
func newSupervisedTask(t *testing.T, fields string) *supervisedTask {
	f := newFixture(t, service.Loop{}, "deploy")
	job := f.parseJob("jobs: [{role: www, environment: prod, name: shop, cluster: c, task: {resources: {cpu: 1, ram: 1GB, disk: 1GB}, " + fields + "}}]")
	f.propose(fsm.Event{Upgraded: &fsm.Upgraded{Format: fsm.Format}}, fsm.Event{Created: &fsm.Created{Job: job}})
	f.propose(fsm.Event{Assigned: &fsm.Assigned{Task: f.taskID(shopKey, 0), Agent: "a1", Host: "a1"}})
	s := &supervisedTask{fixture: f, machine: machine.NewForLaunch(&task.Launch{Task: job.Task}), now: machine.Instant{Boot: 1, Wall: 1}}
	s.apply(machine.Created{ID: "t", Name: "shop", Format: 1})
	s.apply(machine.Attached{Pid: 1, BootID: "boot"})
	s.settle()
	return s
}

func (s *supervisedTask) apply(r machine.Record) {
	s.Helper()
	s.must(s.machine.Apply(s.now, r))
}

// settle carries out the supervisor's decisions, and reports the result. Processes ignore signals.
func (s *supervisedTask) settle() {
	for decisions := s.machine.Decide(s.now); len(decisions) > 0; decisions = s.machine.Decide(s.now) {
		for _, d := range decisions {
			s.apply(d.Record)
			switch action := d.Action.(type) {
			case machine.Spawn:
				s.apply(machine.Started{RunID: action.RunID, Pid: 2, Start: 1})
			case machine.Clear:
				s.apply(machine.Cleared{})
			}
		}
	}
	s.sendStatus()
}

func (s *supervisedTask) sendStatus() {
	update := status.Status(s.machine, s.machine.Health().At(s.now.Boot), &taskinfo.Request{})
	report := fsm.Reported{Status: fsm.TaskRunning, Message: update.GetMessage(), Ready: update.Healthy}
	if update.GetState() == mesos.TASK_FAILED {
		report.Status = fsm.TaskFailed
	}
	for _, label := range update.GetLabels().GetLabels() {
		if label.Key == health.Label {
			summary, err := health.Decode(label.GetValue())
			s.must(err)
			report.Health = &summary
		}
	}
	s.reportShop(report)
}

func (s *supervisedTask) advance(d time.Duration) {
	s.now.Boot += int64(d)
	s.now.Wall += int64(d)
	s.settle()
}

func (s *supervisedTask) currentRun() task.RunID {
	p, _ := s.machine.Process("web")
	return task.RunID{Process: "web", Run: p.Runs - 1}
}

// probe records a result of the check web/up.
func (s *supervisedTask) probe(outcome judge.Outcome, reason string) {
	result := machine.ProbeResult{At: s.now, Outcome: outcome, Reason: reason}
	if record, ok := s.machine.EvaluateResults(machine.CheckID{Process: "web", Check: "up"}, s.currentRun().Run, result); ok {
		s.apply(record)
	}
	s.settle()
}

func (s *supervisedTask) exit(code int, stdout, stderr string) {
	exit := machine.Exit{RunID: s.currentRun(), At: s.now, Exit: &code, Tail: stderr}
	if run, _ := s.machine.Run(exit.RunID); run.Stop != nil {
		exit.Signals = []int{run.Stop.Signal.Number()}
	}
	ended := s.machine.ExitRecord(s.now, exit)
	ended.StdoutTail = stdout
	s.apply(ended)
	s.settle()
}

// observedPage returns the instance's page with the task's overview. That is cached, so call it only once.
func (s *supervisedTask) observedPage() response {
	s.Helper()
	state := s.machine.State()
	s.observe(taskview.Status{State: state.State, Processes: state.Processes, Supervisor: 1}.Overview(s.now))
	return s.do("deploy", shopPage, nil)
}
