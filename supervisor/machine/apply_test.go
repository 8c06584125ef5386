package machine

import (
	"bytes"
	"encoding/json"
	"reflect"
	"testing"

	"github.com/google/go-cmp/cmp"
	"pgregory.net/rapid"

	"github.com/dewarhq/dewar/healthcheck/judge"
	"github.com/dewarhq/dewar/task"
	"github.com/dewarhq/dewar/test/support/needs"
	"github.com/dewarhq/dewar/test/support/soak"
)

// drawRecord draws a record that may or may not be valid.
func drawRecord(t *rapid.T) Record {
	name := drawOne(t, "process", []string{"p0", "p1", "p2", "p3", "nosuch"})
	id := task.RunID{Process: name, Run: draw(t, "run", -1, 2)}
	cause := drawOne(t, "cause", []Cause{CauseKill, CauseNotReady, CauseRestart, "", "x"})
	result := drawOne(t, "result", []TaskState{Success, Failed, Killed, Lost, Active, ""})
	boot := int64(draw(t, "by", -2, 90)) * 1e9
	switch draw(t, "record", 0, 26) {
	case 0:
		return Created{Format: draw(t, "format", 0, 1)}
	case 1:
		return Attached{BootID: drawOne(t, "boot", []string{"a", "b", ""})}
	case 2, 3:
		return Forking{id}
	case 4:
		return Started{RunID: id, At: Instant{Boot: boot}}
	case 5:
		return Ready{id}
	case 6:
		return Stopping{id, cause, drawOne(t, "signal", []task.Signal{"TERM", "INT", "", "NONE"}), boot}
	case 7:
		return Killing{id, cause}
	case 8, 9:
		return Ended{RunID: id, State: drawOne(t, "state", []RunState{RunSuccess, RunFailed, RunKilled, RunLost, Running, ""}),
			At: Instant{Boot: boot}, Orphans: draw(t, "left", -1, 2), Signal: draw(t, "signal", -1, 70)}
	case 10:
		return OrphansExited{id}
	case 11:
		return KillRequested{Grace: task.Duration(boot), Lose: rapid.Bool().Draw(t, "lose")}
	case 12:
		return RestartRequested{name, ""}
	case 13:
		return StopRequested{name, ""}
	case 14:
		return StartRequested{Process: name, By: ""}
	case 15:
		return SignalRequested{id, "TERM", ""}
	case 16:
		return Cleaning{result, "", boot}
	case 17:
		return Finalizing{}
	case 18:
		return Clearing{}
	case 19:
		return Cleared{}
	case 20:
		return OOMKilled{id, OOM{Kills: 1}}
	case 21:
		return Finished{result, ""}
	case 22, 23, 24:
		return drawCheckRecord(t, id, boot)
	case 25:
		return Extended{id, boot}
	}
	return Unknown{"x"}
}

// Invalid records are rejected and change nothing. After each accepted record every method of
// the machine works.
func TestApplyAnything(t *testing.T) {
	needs.Time(t)
	accepted := 0
	for range 2 * soak.Times(t, 1) {
		rapid.Check(t, func(t *rapid.T) {
			m := New(drawTask(t))
			if err := m.Apply(Instant{Boot: 1}, Created{Format: 1}); err != nil {
				t.Fatal(err)
			}
			for range draw(t, "records", 5, 80) {
				before := m.State()
				at := Instant{Boot: int64(draw(t, "at", -1, 60)) * 1e9}
				decided := m.Decide(at)
				r := drawRecord(t)
				if err := m.Apply(at, r); err == nil {
					accepted++
				} else if diff := cmp.Diff(before, m.State()); diff != "" || !reflect.DeepEqual(decided, m.Decide(at)) {
					t.Fatalf("%#v was rejected (%v), but changed the state:\n%s", r, err, diff)
				}
				exerciseQueries(t, m, at)
			}
		})
	}
	if accepted < 1000 {
		t.Errorf("only %d records were valid", accepted)
	}
}

type fataler interface{ Fatalf(string, ...any) }

func exerciseQueries(t fataler, m *Machine, at Instant) {
	for _, a := range m.ActiveChecks() {
		probeResult := ProbeResult{At: at, Outcome: judge.Fail}
		if r, ok := m.EvaluateResults(a.CheckID, a.Run, probeResult, probeResult); ok && m.validate(r) != nil {
			t.Fatalf("the machine decided on an invalid record: %+v: %v", r, m.validate(r))
		}
	}
	m.Deadline()
	m.Outstanding()
	m.Decide(at)
	m.Why(at)
	m.StopProgress(at)
	for _, name := range []string{"", "p0", "p1", "p2", "nosuch"} {
		m.Process(name)
		m.HandleRequest(RestartRequested{name, "x"})
		m.HandleRequest(SignalRequested{RunID: task.RunID{Process: name}})
		m.ExitRecord(at, Exit{RunID: task.RunID{Process: name, Run: 1}, Signal: 99, Signals: []int{-1, 200, 15}})
	}
	for _, id := range append(m.Live(), m.Orphans()...) {
		if !m.RetainsRun(id) {
			t.Fatalf("running run %s was pruned", id)
		}
	}
	if _, err := json.Marshal(m.State()); err != nil {
		t.Fatalf("%v", err)
	}
	if m.unknownType != "" {
		return
	}
	records, err := m.Snapshot()
	if err != nil {
		t.Fatalf("%v", err)
	}
	again := New(m.task)
	for _, r := range records {
		if err := again.Replay(Encode(m.Seq(), at, r)); err != nil {
			t.Fatalf("replay a snapshot: %v", err)
		}
	}
	if diff := cmp.Diff(m.State(), again.State()); diff != "" {
		t.Fatalf("a snapshot restores a different state:\n%s", diff)
	}
}

// Replaying a journal of arbitrary bytes does not panic. Each line is a payload.
func FuzzReplay(f *testing.F) {
	def := wideTask(3, 2)
	def.Processes[1].After = []task.Edge{{Process: "p00000", When: task.WhenReady}}
	def.Processes[2].Final = true
	payloads, m := runToCompletion(f, chainTask(3))
	f.Add(bytes.Join(payloads, []byte("\n")))
	records, err := m.Snapshot()
	if err != nil {
		f.Fatal(err)
	}
	f.Add(Encode(m.Seq(), Instant{}, records[0]))
	for i, r := range examples() {
		f.Add(append(Encode(uint64(i), Instant{1, 2}, Created{Format: 1}), append([]byte("\n"), Encode(2, Instant{}, r)...)...))
	}
	f.Fuzz(func(t *testing.T, data []byte) {
		m := New(def)
		for payload := range bytes.Lines(data) {
			e, err := Decode(payload)
			if err != nil || m.Apply(e.At, e.Record) != nil {
				continue
			}
			for range 10 {
				decisions := m.Decide(e.At)
				for _, d := range decisions {
					if err := m.Apply(e.At, d.Record); err != nil {
						t.Fatalf("the machine rejects its own decision: %v", err)
					}
				}
			}
			m.Deadline()
			m.Outstanding()
			m.State()
			m.Why(e.At)
			m.StopProgress(e.At)
		}
	})
}

func TestReplayChecksNumbers(t *testing.T) {
	m := New(wideTask(1, 0))
	if err := m.Replay(Encode(1, Instant{}, Created{Format: 1})); err != nil {
		t.Fatal(err)
	}
	for _, seq := range []uint64{0, 1, 3} {
		if err := m.Replay(Encode(seq, Instant{}, Attached{})); err == nil {
			t.Errorf("record %d was accepted as record 2", seq)
		}
	}
	if err := m.Replay(Encode(2, Instant{}, Unknown{"new"})); err != nil || m.Seq() != 2 {
		t.Errorf("an unknown record: %v, then at %d", err, m.Seq())
	}
}

func TestRunRetention(t *testing.T) {
	def := wideTask(1, 0)
	p := &def.Processes[0]
	p.Daemon, p.MaxFailures, p.Leave = true, 0, true
	m := New(def)
	apply := func(r Record) {
		t.Helper()
		if err := m.Apply(Instant{Boot: 1}, r); err != nil {
			t.Fatal(err)
		}
	}
	apply(Created{Format: 1})
	for n := range 60 {
		id := task.RunID{Process: p.Name, Run: n}
		apply(Forking{id})
		end := Ended{RunID: id, State: RunSuccess, Tail: "tail"}
		if n == 3 || n == 7 || n == 45 {
			end.State = RunFailed
		}
		if n == 10 || n == 11 {
			end.Orphans = 1
		}
		apply(end)
	}
	kept := func() (kept []int) {
		for n := -1; n < 70; n++ {
			if m.RetainsRun(task.RunID{Process: p.Name, Run: n}) {
				kept = append(kept, n)
			}
		}
		return kept
	}
	want := []int{3, 10, 11, 40, 41, 42, 43, 44, 45, 46, 47, 48, 49, 50, 51, 52, 53, 54, 55, 56, 57, 58, 59}
	if diff := cmp.Diff(want, kept()); diff != "" {
		t.Errorf("retained runs (-want +got):\n%s", diff)
	}
	apply(OrphansExited{task.RunID{Process: p.Name, Run: 10}})
	if m.RetainsRun(task.RunID{Process: p.Name, Run: 10}) {
		t.Error("run 10 is retained without leftover processes")
	}
	var tails []int
	for _, run := range m.procs[0].history {
		if run.Tail != "" {
			tails = append(tails, run.Run)
		}
	}
	if diff := cmp.Diff([]int{3, 59}, tails); diff != "" {
		t.Errorf("runs with retained stderr (-want +got):\n%s", diff)
	}
}

// Deadlines of an earlier boot are shown as long past, not as times of this boot.
func TestStateAfterReboot(t *testing.T) {
	def := wideTask(1, 0)
	m := New(def)
	id := task.RunID{Process: "p00000"}
	for _, r := range []Record{
		Created{Format: 1}, Attached{BootID: "a"}, Forking{id}, Started{RunID: id},
		KillRequested{Grace: 60e9}, Cleaning{Result: Killed, Deadline: 70e9}, Stopping{RunID: id, Signal: "TERM", Deadline: 20e9},
		Attached{BootID: "b"},
	} {
		if err := m.Apply(Instant{Boot: 10e9}, r); err != nil {
			t.Fatal(err)
		}
	}
	s := m.State()
	if s.StopDeadline != past || s.Processes[0].Last().Stop.Deadline != past {
		t.Errorf("the budget ends at %d, the run is killed at %d", s.StopDeadline, s.Processes[0].Last().Stop.Deadline)
	}
	if actions := m.Outstanding(); len(actions) != 0 {
		t.Errorf("actions for a run of the previous boot are outstanding: %v", actions)
	}
	if got := m.Live(); len(got) != 1 || got[0] != id {
		t.Errorf("live runs: %v", got)
	}
}
