package supervisor

import (
	"errors"
	"io"
	"os"
	"slices"
	"strings"
	"testing"

	"github.com/dewarhq/dewar/healthcheck/judge"
	"github.com/dewarhq/dewar/supervisor/journal"
	"github.com/dewarhq/dewar/supervisor/machine"
	"github.com/dewarhq/dewar/task"
)

// alone returns a supervisor without a shim, for a task whose only process runs.
func alone(t *testing.T, dir string, checks ...task.Check) *supervisor {
	t.Helper()
	web := sh("web", "exec sleep 1000")
	web.Checks = checks
	web.PreStop = &task.PreStop{Cmdline: "true", Timeout: long}
	def := tasks(web)
	def.Lifecycle = &task.Lifecycle{HTTP: &task.HTTPLifecycle{Port: "80", GracefulEndpoint: "/quit", GracefulShutdownWait: long}}
	j, err := journal.Open(task.Dir(dir).Journal(), journal.Options{Reserve: -1}, nil)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { j.Close() })
	b := &supervisor{
		launch: newLaunched(task.Dir(dir), task.Launch{Task: def}),
		Config: Config{Dir: task.Dir(dir), Log: &talk{t, 10}}, machine: machine.New(def), taken: true,
		pending: make(map[task.RunID]bool),
	}
	b.journal = &taskJournal{Journal: j, config: &b.Config, machine: b.machine}
	b.makeParts()
	id := task.RunID{Process: "web"}
	put(t, b, machine.Created{Format: 1}, machine.TakenUp{BootID: "b"}, machine.Forking{RunID: id}, machine.Started{RunID: id})
	return b
}

func put(t *testing.T, b *supervisor, records ...machine.Record) {
	t.Helper()
	for _, r := range records {
		if err := b.record(journal.Reserve, r); err != nil {
			t.Fatal(err)
		}
	}
}

// parting returns a supervisor whose task makes its first life-cycle call while a
// pre_stop is in progress, and the acts for both.
func parting(t *testing.T, dir string) (*supervisor, machine.Call, machine.PreStop) {
	t.Helper()
	b, id, by := alone(t, dir), task.RunID{Process: "web"}, now().Boot+int64(long)
	put(t, b, machine.PreStopping{RunID: id, Cause: machine.CauseStop, By: by}, machine.Cleaning{Result: machine.Killed, By: by},
		machine.Calling{Step: machine.GracefulShutdown, By: by, AnswerBy: by})
	return b, machine.Call{Step: machine.GracefulShutdown, Port: "80", Endpoint: "/quit", By: by}, machine.PreStop{RunID: id, By: by}
}

// written returns the types of the records in the journal. It fails the test if the
// next supervisor could not replay them.
func written(t *testing.T, b *supervisor) (types []string) {
	t.Helper()
	r, err := journal.NewReader(b.Dir.Journal())
	if err != nil {
		t.Fatal(err)
	}
	defer r.Close()
	next := machine.New(b.launch.Task)
	for {
		payload, err := r.Next()
		if errors.Is(err, io.EOF) {
			return types
		}
		if err == nil {
			err = next.Replay(payload)
		}
		e, _ := machine.Decode(payload)
		if err != nil {
			t.Fatalf("%s: %v", payload, err)
		}
		types = append(types, machine.TypeOf(e.Record))
	}
}

// A call or a pre_stop that was answered is not made again by an act that had to wait.
// Of two answers only one is recorded, because the machine would refuse the other one
// at every replay.
func TestAnswersTwice(t *testing.T) {
	b, call, preStop := parting(t, t.TempDir())
	called := machine.Called{Step: call.Step, Heard: true, Said: "was answered 200"}
	stopped := machine.PreStopped{RunID: preStop.RunID}
	b.facts = []machine.Record{called, stopped, called, stopped}
	if more, err := b.recordFacts(); !more || err != nil {
		t.Fatalf("%v, %v", more, err)
	}
	size := b.journal.Size()
	if err := b.record(journal.Reserve, called); err == nil || b.journal.Size() != size {
		t.Errorf("a second answer is recorded: %v", err)
	}
	if got := len(written(t, b)); got != 9 {
		t.Errorf("the journal holds %d records, want 7 and two answers", got)
	}
	b.perform(call)
	b.perform(preStop)
	if len(b.hooks.open)+len(b.facts) > 0 {
		t.Errorf("what was answered is done again: %v, %v", b.hooks.open, b.facts)
	}
}

// A pre_stop that had to wait until its time was over is recorded as not done.
func TestPreStopTooLate(t *testing.T) {
	b, _, preStop := parting(t, t.TempDir())
	preStop.By = 1
	b.perform(preStop)
	if more, err := b.recordFacts(); !more || err != nil {
		t.Fatalf("%v, %v", more, err)
	}
	if run, _ := b.machine.Run(preStop.RunID); run.PreStop.Failure != "there was no time left for it" || len(b.hooks.open) > 0 {
		t.Errorf("%+v", run.PreStop)
	}
}

// On a full disk no answer is lost that would not come a second time.
func TestFactsOnAFullDisk(t *testing.T) {
	dir, inside := small(t, "tmpfs")
	if !inside {
		return
	}
	b, call, preStop := parting(t, dir)
	filling := fill(t, dir, 0)
	for more := true; more; { // until the last page of the journal is full
		b.facts = append(b.facts, machine.Gathered{RunID: preStop.RunID, For: "health", Failure: "no room"})
		var err error
		if more, err = b.recordFacts(); err != nil {
			t.Fatal(err)
		}
	}
	b.facts = append(b.facts, machine.Called{Step: call.Step, Said: "was answered 404"}, machine.PreStopped{RunID: preStop.RunID})
	if more, err := b.recordFacts(); more || err != nil {
		t.Fatalf("%v, %v", more, err)
	}
	if err := os.Remove(filling); err != nil {
		t.Fatal(err)
	}
	if more, err := b.recordFacts(); !more || err != nil {
		t.Fatalf("%v, %v", more, err)
	}
	if all := written(t, b); !slices.Contains(all, "called") || !slices.Contains(all, "pre-stopped") {
		t.Errorf("the journal holds %q", all)
	}
}

// On a full disk a readiness check that changes all the time uses nothing of the
// journal's reserve, and a verdict that ends the task uses little.
func TestVerdictsOnAFullDisk(t *testing.T) {
	ready, live := task.DefaultCheck(), task.DefaultCheck()
	ready.Name, ready.Role, ready.Action, ready.InitialInterval = "ready", task.Readiness, task.NoAction, 0
	live.Name, live.Action, live.InitialInterval, live.MaxInconclusive = "live", task.FailTask, 0, 1000
	b := alone(t, t.TempDir(), ready, live)
	b.machine.SetFull(true)
	answer := func(check string, o judge.Outcome) {
		id := machine.CheckID{Process: "web", Check: check}
		if b.checks.asked[id] == nil {
			b.checks.asked[id] = &asked{}
		}
		b.checks.asked[id].gather(machine.Answer{At: now(), Outcome: o, Reason: strings.Repeat("r", 256), Excerpt: strings.Repeat("e", 256)})
		b.checks.due = append(b.checks.due, id)
		if err := b.recordAnswers(); err != nil {
			t.Fatal(err)
		}
	}
	size := b.journal.Size()
	for range 100 {
		answer("ready", judge.OK)
		answer("ready", judge.Fail)
		answer("live", judge.Inconclusive)
	}
	if got := b.journal.Size(); got != size {
		t.Errorf("the reserve has lost %d bytes to what nobody acts upon", got-size)
	}
	answer("live", judge.Fail)
	if got := b.journal.Size() - size; b.machine.Sick == nil || got > 1500 {
		t.Errorf("the verdict (%v) takes %d bytes", b.machine.Sick, got)
	}
}

// The journal's reserve has room for all records that a process may still need on a
// full disk. Otherwise no process could be stopped any more.
func TestReserveIsEnough(t *testing.T) {
	id, at, said := task.RunID{Process: strings.Repeat("p", 40)}, now(), strings.Repeat("r", 256)
	size := 0
	for _, r := range []machine.Record{
		machine.Started{RunID: id, Pid: 1 << 20, Start: at.Boot, At: at}, machine.Ready{RunID: id},
		machine.Answered{CheckID: machine.CheckID{Process: id.Process, Check: "liveness"}, Why: "it failed 3 times in a row",
			Answers: []machine.Answer{{At: at, Outcome: judge.Fail, Phase: "headers", Reason: said, Excerpt: said, Latency: int64(long)}}},
		machine.Gathered{RunID: id, For: "health", Failure: said},
		machine.PreStopping{RunID: id, Cause: machine.CauseHealth, By: at.Boot}, machine.PreStopped{RunID: id, Failure: said},
		machine.Stopping{RunID: id, Cause: machine.CauseHealth, Signal: "TERM", By: at.Boot},
		machine.Killing{RunID: id, Cause: machine.CauseTimeout}, machine.Gathered{RunID: id, For: "stop-timeout", Failure: said},
		machine.Ended{RunID: id, State: machine.RunKilled, Signal: 9, Reason: said, At: at},
	} {
		size += journal.FrameSize + len(machine.Encode(1e6, at, r))
	}
	if size > reserveOfEach {
		t.Errorf("a process may cost %d bytes, and %d are kept for it", size, reserveOfEach)
	}
}

// A decision that is due and cannot be recorded does not keep a processor busy.
func TestNoRoomIsNoHurry(t *testing.T) {
	b := alone(t, t.TempDir())
	put(t, b, machine.Cleaning{Result: machine.Killed, By: 1})
	if at := b.wakeAt(); at != 1 {
		t.Errorf("it is due at %d, not at 1", at)
	}
	b.machine.SetFull(true)
	if from := now().Boot; b.wakeAt() <= from {
		t.Error("on a full disk the same is tried again at once, for ever")
	}
}

// If a run was told to stop while it waited for room, it is not started when there is
// room, even if its end could not be recorded yet.
func TestNoRoomAndStopped(t *testing.T) {
	b, id := alone(t, t.TempDir()), task.RunID{Process: "web"}
	b.starts.waiting[id] = true
	b.signal(id, "TERM", task.StopGroup, 0)
	facts := len(b.facts)
	b.startWaiting()
	if facts != 1 || len(b.facts) != 1 || !b.shim.idle() {
		t.Errorf("%+v, %+v", b.facts, b.shim.requests)
	}
}
