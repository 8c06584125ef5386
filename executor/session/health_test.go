package session

import (
	"strings"
	"testing"
	"time"

	mesos "github.com/mesos/mesos-go/api/v1/lib"
	"github.com/mesos/mesos-go/api/v1/lib/executor"

	"github.com/dewarhq/dewar/task/health"
)

// play runs commands that are separated by commas.
func (f *fixture) play(script string) {
	for command := range strings.SplitSeq(script, ",") {
		f.command(command)
	}
}

// report passes a running task's summary to the session.
func (f *fixture) report(summary health.Summary) {
	f.step(StatusChanged{Status: mesos.TaskStatus{State: mesos.TASK_RUNNING.Enum(), Labels: withSummary(nil, summary)}})
	f.acknowledgeAll()
}

func (f *fixture) acknowledgeAll() {
	for _, u := range f.s.State().Updates {
		f.step(SendResult{UUID: u.UUID, Status: 202})
		f.step(received(executor.Event{Type: executor.Event_ACKNOWLEDGED, Acknowledged: &executor.Event_Acknowledged{UUID: u.UUID}}))
	}
}

// checkLastUpdate compares the state and the summary of the last update.
func (f *fixture) checkLastUpdate(t *testing.T, state mesos.TaskState, want health.Summary) {
	t.Helper()
	last, err := unmarshalStatus(f.s.State().Last)
	if err != nil {
		t.Fatal(err)
	}
	if got, ok := summaryOf(&last); last.GetState() != state || !ok || got != want {
		t.Errorf("the last update is %s with %+v (present: %t), want %s with %+v", last.GetState(), got, ok, state, want)
	}
}

func TestSessionUpdatesHaveSummary(t *testing.T) {
	g := newFixture()
	g.play("started,subscribed killing-capability,launch t1,task-read grace=30s")
	g.checkLastUpdate(t, mesos.TASK_STARTING, health.Starting())

	ready := health.Summary{Ready: true, Listed: true, Restarts: 1, Failures: 1}
	g.report(ready)
	g.play("kill t1")
	g.report(ready) // sent before the supervisor learned of the kill
	g.play("wait 10s")
	g.checkLastUpdate(t, mesos.TASK_KILLING, health.Summary{Stopping: true, Problem: health.Problem{Kind: health.TaskStopping}.Handle(), Reason: "the task is being stopped", Restarts: 1, Failures: 1})

	g.play("shim-lost")
	g.checkLastUpdate(t, mesos.TASK_LOST, health.Summary{HostFault: true, Problem: health.Problem{Kind: health.TaskEnded}.Handle(), Reason: "the task has ended", Restarts: 1, Failures: 1})
}

func TestPlainCommandHasNoSummary(t *testing.T) {
	g := newFixture()
	g.play("started,subscribed")
	plain := info("t1")
	plain.Command = &mesos.CommandInfo{}
	g.step(received(executor.Event{Type: executor.Event_LAUNCH, Launch: &executor.Event_Launch{Task: plain}}))
	g.play("shim-lost")
	for _, u := range g.s.State().Updates {
		if status := g.s.wireStatus(&u); status.Labels != nil {
			t.Errorf("%s has the labels %v", status.GetState(), status.Labels)
		}
	}
}

func TestFailedPullReportsHostFault(t *testing.T) {
	for _, hostFault := range []bool{false, true} {
		g := newFixture()
		g.play("started,subscribed,launch t1,pull-started")
		g.step(PullFailed{Message: "No image.", HostFault: hostFault})
		g.checkLastUpdate(t, mesos.TASK_FAILED, health.Summary{Problem: health.Problem{Kind: health.TaskEnded}.Handle(), Reason: "the task has ended", HostFault: hostFault})
	}
}

func TestCrashLoopIsReportedPromptlyAndThenRarely(t *testing.T) {
	g := newFixture()
	g.play("started,subscribed,launch t1,task-read grace=30s")
	g.report(health.Summary{Ready: true, Listed: true})
	looping := health.Summary{CrashLoop: "web", Failures: 3}
	g.report(looping)
	g.play("wait 1s")
	g.checkLastUpdate(t, mesos.TASK_RUNNING, looping)

	before := g.s.State().Reported
	for range 590 {
		g.advance(100 * time.Millisecond)
		looping.Failures++
		g.report(looping)
	}
	g.play("next-deadline")
	g.checkLastUpdate(t, mesos.TASK_RUNNING, looping)
	if sent := g.s.State().Reported - before; sent != 12 {
		t.Errorf("sent %d updates in a minute, want 12", sent)
	}
}
