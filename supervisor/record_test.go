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

// newShimlessSupervisor returns a supervisor without a shim, for a task with one running
// process.
func newShimlessSupervisor(t *testing.T, dir string, checks ...task.Check) *supervisor {
	t.Helper()
	web := shellProcess("web", "exec sleep 1000")
	web.Checks = checks
	web.PreStop = &task.PreStop{Cmdline: "true", Timeout: longWait}
	def := taskOf(web)
	def.Lifecycle = &task.Lifecycle{HTTP: &task.HTTPLifecycle{Port: "80", GracefulEndpoint: "/quit", GracefulShutdownWait: longWait}}
	j, err := journal.Open(task.Dir(dir).Journal(), journal.Options{Reserve: -1}, nil)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { j.Close() })
	s := &supervisor{
		launch: newLaunchedTask(task.Dir(dir), task.Launch{Task: def}, ""),
		Config: Config{Dir: task.Dir(dir), Log: &boundedLog{t, 10}}, machine: machine.New(def), attached: true,
		pending: make(map[task.RunID]bool),
	}
	s.journal = &taskJournal{Journal: j, config: &s.Config, machine: s.machine, onFull: s.starter.markDiskFull}
	s.initComponents()
	id := task.RunID{Process: "web"}
	mustRecord(t, s, machine.Created{Format: 1}, machine.Attached{BootID: "b"}, machine.Forking{RunID: id}, machine.Started{RunID: id})
	return s
}

func mustRecord(t *testing.T, s *supervisor, records ...machine.Record) {
	t.Helper()
	for _, r := range records {
		if err := s.record(r); err != nil {
			t.Fatal(err)
		}
	}
}

// newStoppingSupervisor returns a supervisor whose task is making its first lifecycle call
// while a pre_stop is in progress, and the actions for both.
func newStoppingSupervisor(t *testing.T, dir string) (*supervisor, machine.Call, machine.PreStop) {
	t.Helper()
	s, id, by := newShimlessSupervisor(t, dir), task.RunID{Process: "web"}, now().Boot+int64(longWait)
	mustRecord(t, s, machine.PreStopping{RunID: id, Cause: machine.CauseStop, Deadline: by}, machine.Cleaning{Result: machine.Killed, Deadline: by},
		machine.Calling{Step: machine.GracefulShutdown, Deadline: by, ResponseDeadline: by})
	return s, machine.Call{Step: machine.GracefulShutdown, Port: "80", Endpoint: "/quit", Deadline: by}, machine.PreStop{RunID: id, Deadline: by}
}

// recordTypes returns the types of the journal's records. It fails the test if they cannot be
// replayed.
func recordTypes(t *testing.T, s *supervisor) (types []string) {
	t.Helper()
	r, err := journal.NewReader(s.Dir.Journal())
	if err != nil {
		t.Fatal(err)
	}
	defer r.Close()
	next := machine.New(s.launch.Task)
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

// A deferred action does not repeat a completed call or pre_stop. Only one of two results is
// recorded, because the machine would reject the other on every replay.
func TestDuplicateResultsAreIgnored(t *testing.T) {
	s, call, preStop := newStoppingSupervisor(t, t.TempDir())
	called := machine.Called{Step: call.Step, Delivered: true, Result: "returned 200"}
	stopped := machine.PreStopped{RunID: preStop.RunID}
	s.facts = []machine.Record{called, stopped, called, stopped}
	if more, err := s.recordFacts(); !more || err != nil {
		t.Fatalf("got %v, %v; want true, nil", more, err)
	}
	size := s.journal.Size()
	if err := s.record(called); err == nil || s.journal.Size() != size {
		t.Errorf("a duplicate result was recorded: %v", err)
	}
	if got := len(recordTypes(t, s)); got != 9 {
		t.Errorf("the journal has %d records, want 7 plus 2 results", got)
	}
	s.perform(call)
	s.perform(preStop)
	if len(s.hooks.active)+len(s.facts) > 0 {
		t.Errorf("completed hooks were repeated: %v, %v", s.hooks.active, s.facts)
	}
}

// A pre_stop that was deferred past its deadline is recorded as failed.
func TestPreStopTooLate(t *testing.T) {
	s, _, preStop := newStoppingSupervisor(t, t.TempDir())
	preStop.Deadline = 1
	s.perform(preStop)
	if more, err := s.recordFacts(); !more || err != nil {
		t.Fatalf("got %v, %v; want true, nil", more, err)
	}
	if run, _ := s.machine.Run(preStop.RunID); run.PreStop.Failure != "skipped because the stop deadline had passed" || len(s.hooks.active) > 0 {
		t.Errorf("got %+v, want pre_stop to be skipped", run.PreStop)
	}
}

// A full disk loses no result that cannot be obtained again.
func TestEventsOnFullDisk(t *testing.T) {
	dir, inside := smallFS(t, "tmpfs")
	if !inside {
		return
	}
	s, call, preStop := newStoppingSupervisor(t, dir)
	filling := fillDisk(t, dir, 0)
	for more := true; more; { // until the last page of the journal is full
		s.facts = append(s.facts, machine.EvidenceCollected{RunID: preStop.RunID, For: "health", Failure: "no room"})
		var err error
		if more, err = s.recordFacts(); err != nil {
			t.Fatal(err)
		}
	}
	s.facts = append(s.facts, machine.Called{Step: call.Step, Result: "returned 404"}, machine.PreStopped{RunID: preStop.RunID})
	if more, err := s.recordFacts(); more || err != nil {
		t.Fatalf("got %v, %v; want false, nil", more, err)
	}
	if err := os.Remove(filling); err != nil {
		t.Fatal(err)
	}
	if more, err := s.recordFacts(); !more || err != nil {
		t.Fatalf("got %v, %v; want true, nil", more, err)
	}
	if all := recordTypes(t, s); !slices.Contains(all, "called") || !slices.Contains(all, "pre-stopped") {
		t.Errorf("the journal contains %q", all)
	}
}

// The journal's reserve fits all records that a process may need on a full disk. Otherwise
// processes could not be stopped.
func TestReserveIsEnough(t *testing.T) {
	id, at, output := task.RunID{Process: strings.Repeat("p", 40)}, now(), strings.Repeat("r", 256)
	size := 0
	for _, r := range []machine.Record{
		machine.Started{RunID: id, Pid: 1 << 20, Start: at.Boot, At: at}, machine.Ready{RunID: id},
		machine.Probed{CheckID: machine.CheckID{Process: id.Process, Check: "liveness"}, Why: "3 consecutive failures",
			Results: []machine.ProbeResult{{At: at, Outcome: judge.Fail, Phase: "headers", Reason: output, Excerpt: output, Latency: int64(longWait)}}},
		machine.EvidenceCollected{RunID: id, For: "health", Failure: output},
		machine.PreStopping{RunID: id, Cause: machine.CauseHealth, Deadline: at.Boot}, machine.PreStopped{RunID: id, Failure: output},
		machine.Stopping{RunID: id, Cause: machine.CauseHealth, Signal: "TERM", Deadline: at.Boot},
		machine.Killing{RunID: id, Cause: machine.CauseTimeout}, machine.EvidenceCollected{RunID: id, For: "stop-timeout", Failure: output},
		machine.Ended{RunID: id, State: machine.RunKilled, Signal: 9, Reason: output, At: at},
	} {
		size += journal.FrameSize + len(machine.Encode(1e6, at, r))
	}
	if size > reservePerProcess {
		t.Errorf("a process can use %d bytes, but only %d are reserved", size, reservePerProcess)
	}
}

// A due decision that cannot be recorded does not cause a busy loop.
func TestFullDiskDoesNotSpin(t *testing.T) {
	s := newShimlessSupervisor(t, t.TempDir())
	mustRecord(t, s, machine.Cleaning{Result: machine.Killed, Deadline: 1})
	if at := s.nextWakeup(); at != 1 {
		t.Errorf("the wakeup is at %d, want 1", at)
	}
	s.machine.SetDiskFull(true)
	if from := now().Boot; s.nextWakeup() <= from {
		t.Error("the supervisor retries in a busy loop on a full disk")
	}
}

// A run that was stopped while waiting for disk space is not started later, even if its exit is
// not yet recorded.
func TestStopOnFullDisk(t *testing.T) {
	s, id := newShimlessSupervisor(t, t.TempDir()), task.RunID{Process: "web"}
	s.starter.deferred[id] = true
	s.signal(id, "TERM", task.StopGroup, 0)
	facts := len(s.facts)
	s.startDeferred()
	if facts != 1 || len(s.facts) != 1 || !s.shim.idle() {
		t.Errorf("got %+v, %+v; want one fact and no shim requests", s.facts, s.shim.requests)
	}
}
