package machine

import (
	"bytes"
	"encoding/json"
	"os"
	"reflect"
	"runtime"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"

	"github.com/dewarhq/dewar/healthcheck/judge"
	"github.com/dewarhq/dewar/task"
)

func intPtr(n int) *int { return &n }

// examples returns every type of record, with every field set.
func examples() []Record {
	id := task.RunID{Process: "web ✓", Run: 3}
	run := Run{
		Run: 3, State: RunFailed, Pid: 4, Start: 5, Forked: Instant{1, 2}, Started: Instant{3, 4}, Ready: Instant{5, 6}, Ended: Instant{7, 8},
		Exit: intPtr(0), Signal: 9, Core: true, Reason: "r", Rusage: Rusage{1, 2, 3}, Tail: "a\nb", Orphans: 2,
		Stop: &StopState{CauseKill, "TERM", 12, Instant{1, 1}}, Kill: CauseTimeout, Signals: []SignalRequest{{"HUP", 3}},
		OrphanStop: &StopState{CauseCleanup, "INT", 13, Instant{2, 2}}, OrphanKill: CauseNextRun,
		PreStop: &PreStopState{CauseStop, 12, Instant{3, 3}, true, "no"},
		OOM:     &OOM{LevelProcess, 1, 2, 3, ""}, SuspendedFor: 5, SuspendedSince: 6,
		OOMKilled: &SurvivedOOM{OOM{LevelTask, 1, 2, 3, ""}, Instant{6, 7}},
		Evidence:  []Evidence{{"oom", "no", Instant{8, 9}}},
	}
	procs := []SnapshotProcess{{
		Name: "web ✓", Runs: 4, Failures: 1, Retired: RetiredFailed, HeldBy: "me", RestartPending: true, NotBefore: 5, Delay: 6, Started: true, OldBoot: true,
		History: []Run{run},
	}}
	return []Record{
		Created{ID: "t-1", Name: "t", Format: 1},
		Attached{Pid: 7, Version: "v0", BootID: "b0"},
		Forking{id},
		Started{RunID: id, Pid: 12, Start: 99, At: Instant{Boot: 1, Wall: 2}},
		Ready{id},
		Stopping{RunID: id, Cause: CauseNotReady, Signal: "TERM", Deadline: 77},
		Killing{RunID: id, Cause: CauseTimeout},
		Ended{RunID: id, State: RunFailed, Exit: intPtr(0), Signal: 9, Core: true, Reason: `exec "x": no`, At: Instant{1, -2}, Rusage: Rusage{1, 2, 3}, Tail: "a\n\tb\r\x01\\", Orphans: 2, OOM: &OOM{LevelTask, 1, 2, 3, ""}},
		Ended{RunID: id, State: RunFailed, Signal: 9, OOM: &OOM{Limit: LevelMachine, Kills: 1}},
		ResizeRequested{Process: "web", Limits: task.Resources{CPU: 1.5, RAM: 7}, By: "me"},
		PauseRequested{"me"},
		UnpauseRequested{"me"},
		DiskExceeded{1, 2},
		Denied{"no room"},
		Unkillable{[]UnkillableProcess{{1, "dd", "D", "io_schedule"}}},
		OOMKilled{id, OOM{LevelTask, 1, 2, 3, ""}},
		Calling{GracefulShutdown, 5, 6},
		Called{Shutdown, true, "was answered 200"},
		Called{Step: GracefulShutdown, Result: "x"},
		CallsDone{},
		PreStopping{id, CauseRestart, 7},
		PreStopped{id, "no"},
		PreStopped{RunID: id},
		OOMKilled{id, OOM{Limit: LevelMachine, Kills: 1}},
		Ended{RunID: id, State: RunSuccess},
		OrphansExited{id},
		Probed{CheckID{"web", "live"}, 3, judge.State{Verdict: judge.Unhealthy, Attempts: 1, Successes: 2, Failures: 3, Inconclusive: 4, Since: 5}, "it failed",
			[]ProbeResult{{Instant{1, 2}, judge.Fail, "connect", "refused", "<b>", 503, 7, 8, false}, {At: Instant{3, 4}, Outcome: judge.OK}}, false},
		Probed{CheckID: CheckID{Check: "health"}, Results: []ProbeResult{{Outcome: judge.OK}}},
		Snoozed{"web", "live", Instant{1, 2}, "me", "why"},
		Snoozed{By: "me"},
		Unsnoozed{"web", "live", "me"},
		Unsnoozed{},
		EvidenceCollected{id, "stop-timeout", "the disk is full"},
		EvidenceCollected{RunID: id, For: "oom"},
		KillRequested{Grace: 61e9, Lose: true, By: "uid 0", Reason: "x"},
		KillRequested{},
		RestartRequested{"web", "me"},
		StopRequested{"web", "me"},
		StartRequested{Process: "web", By: "me"},
		SignalRequested{id, "HUP", "me"},
		SignalRequested{id, "RTMIN+2", "me"},
		Cleaning{Killed, "why", 9},
		Finalizing{},
		Clearing{},
		Cleared{},
		Finished{Success, "all"},
		Snapshot{Format: 1, At: Instant{1, 2}, Rest: 1, Procs: procs, Head: head{
			ID: "i", Name: "n", Records: 9, TaskState: Active, Since: Instant{1, 1}, Created: Instant{2, 2},
			Supervisor: &Supervisor{Attached{1, "v", "b"}, Instant{3, 3}}, Kill: &KillRequest{KillRequested{Grace: 1, By: "x"}, Instant{4, 4}},
			StopDeadline: 5, Result: Lost, Reason: "r", Clearing: true, Empty: true, MayFinalize: true,
			Pause: &PauseRequest{PauseRequested{"me"}, Instant{5, 5}}, Resized: map[string]task.Resources{"": {RAM: 1}},
			Disk: &DiskExceeded{1, 2}, OOMRun: &id, Denied: "no", Unkillable: []UnkillableProcess{{1, "dd", "D", "x"}},
			Calls: []LifecycleCall{{Calling{Shutdown, 1, 2}, Instant{6, 6}, "/x", true, true, "y"}}, CallsDone: true,
			Unhealthy: &UnhealthyVerdict{CheckID{"web", "live"}, 3, "bad", Instant{7, 7}}, Snoozes: []Snooze{{Snoozed{By: "me"}, Instant{8, 8}}},
			Checks: []CheckState{{Name: "health", Judged: judge.State{Attempts: 1}, Since: Instant{9, 9}, Why: "w", Results: []ProbeResult{{Outcome: judge.OK}}, Counts: ProbeCounts{1, 2, 3, 4, 5, 6}}},
		}},
		SnapshotRest{procs},
		Unknown{"frozen"},
		Extended{id, 9},
		PermissionChanged{PermissionDeferred, CheckID{"web", "live"}, true, "n"},
		StorageWaiting{"in use"},
		StorageDetached{"replaced", true},
		Ended{RunID: id, State: RunFailed, Signal: 9, OOM: &OOM{Limit: LevelTask, Victim: "hog"}},
		Ended{RunID: id, State: RunSuccess, Exit: intPtr(0), Lingered: true},
		Cleared{Delay: 9},
	}
}

// testdata/format1.records has a record for each of the examples, as the first version that
// knew its type wrote it. It must be read as the example, and what is written now must have
// the same fields, because a task may continue under an older version.
func TestFormat1(t *testing.T) {
	data, err := os.ReadFile("testdata/format1.records")
	if err != nil {
		t.Fatal(err)
	}
	samples := bytes.Split(bytes.TrimSpace(data), []byte("\n"))
	missing := make(map[string]bool)
	for _, r := range recordTypes {
		missing[TypeOf(r)] = true
	}
	for i, r := range examples() {
		e := Entry{uint64(i + 1), Instant{Boot: 864e11, Wall: 17638e14}, r}
		now := Encode(e.Seq, e.At, r)
		if !strings.HasPrefix(string(now), `{"type":"`+TypeOf(r)+`","seq":`) {
			t.Errorf("%s does not start with its type", now)
		}
		if diff := cmp.Diff(decodeFields(t, samples[i]), decodeFields(t, now)); diff != "" {
			t.Errorf("the encoding of %T has changed (-want +got):\n%s", r, diff)
		}
		for _, payload := range [][]byte{samples[i], now} {
			got, err := Decode(payload)
			if diff := cmp.Diff(e, got, cmp.AllowUnexported(Snapshot{}, head{})); err != nil || diff != "" {
				t.Errorf("%s is decoded differently: %v (-want +got):\n%s", payload, err, diff)
			}
		}
		delete(missing, TypeOf(r))
	}
	for name := range missing {
		t.Errorf("no example of %q", name)
	}
}

func decodeFields(t *testing.T, payload []byte) (all map[string]any) {
	if err := json.Unmarshal(payload, &all); err != nil {
		t.Fatalf("%s: %v", payload, err)
	}
	return all
}

// Without it a long journal takes four times as long to replay.
func TestDecodeFastReadsOrdinaryRuns(t *testing.T) {
	id := task.RunID{Process: "web ✓", Run: 3}
	for _, r := range []Record{
		Forking{id},
		Started{RunID: id, Pid: 12, Start: 99, At: Instant{1, 2}},
		Ended{RunID: id, State: RunSuccess, Exit: intPtr(0), Rusage: Rusage{1, 2, 3}},
		Ended{RunID: id, State: RunFailed, Exit: intPtr(1), Tail: "no \"x\"\n\x01"},
		Ended{RunID: id, State: RunKilled, Signal: 15},
	} {
		want := Entry{7, Instant{1e12, 1753e15}, r}
		if got, ok := decodeFast(Encode(want.Seq, want.At, r)); !ok || !reflect.DeepEqual(got, want) {
			t.Errorf("decodeFast = %+v, %t; want %+v", got, ok, want)
		}
	}
}

func TestDecodedStateIsSmall(t *testing.T) {
	payload := Encode(1, Instant{}, Ended{State: RunFailed, Tail: strings.Repeat("x\n", 2000)})
	heap := func() int {
		var s runtime.MemStats
		runtime.GC()
		runtime.ReadMemStats(&s)
		return int(s.HeapAlloc)
	}
	kept, before := make([]RunState, 1000), heap()
	for i := range kept {
		e, err := Decode(payload)
		if err != nil {
			t.Fatal(err)
		}
		kept[i] = e.Record.(Ended).State
	}
	if grown := heap() - before; grown > 1<<20 {
		t.Errorf("%d states use %d bytes", len(kept), grown)
	}
	runtime.KeepAlive(kept)
}

func TestDecodeInvalidRecords(t *testing.T) {
	for _, c := range []struct{ payload, want string }{
		{`{"type":"forking","seq":1,"wall":2,"boot":3,"process":"a","run":4,"new":{"x":[1]}}`, ""},
		{` { "run":4, "process":"a","boot":3,"wall":2,"seq":1,"type":"forking"}`, ""},
		{`{"type":"","seq":1}`, "missing type"},
		{`{"seq":1}`, "missing type"},
		{`{"type":"forking"}`, "or sequence number"},
		{`{"type":"forking","seq":-1}`, "cannot unmarshal"},
		{`{"type":"forking","seq":1,"run":"x"}`, `read a record of type "forking"`},
		{`{"type":"forking","seq":1} x`, "invalid character"},
		{`[]`, "cannot unmarshal"},
		{``, "unexpected end"},
	} {
		e, err := Decode([]byte(c.payload))
		switch {
		case c.want == "" && err != nil:
			t.Errorf("Decode(%s): %v", c.payload, err)
		case c.want == "" && !reflect.DeepEqual(e, Entry{1, Instant{3, 2}, Forking{task.RunID{Process: "a", Run: 4}}}):
			t.Errorf("Decode(%s) = %#v", c.payload, e)
		case c.want != "" && (err == nil || !strings.Contains(err.Error(), c.want)):
			t.Errorf("Decode(%s): %v, want %q", c.payload, err, c.want)
		}
	}
}

func TestEncodeReplacesInvalidUTF8(t *testing.T) {
	e, err := Decode(Encode(1, Instant{}, Forking{task.RunID{Process: "a\xff\u2028b"}}))
	if err != nil {
		t.Fatal(err)
	}
	if got, want := e.Record.(Forking).Process, "a\ufffd\u2028b"; got != want {
		t.Errorf("got %q, want %q", got, want)
	}
}

func FuzzDecode(f *testing.F) {
	for i, r := range examples() {
		f.Add(Encode(uint64(i), Instant{1, 2}, r))
	}
	f.Fuzz(func(t *testing.T, payload []byte) {
		e, err := Decode(payload)
		if err != nil {
			return
		}
		switch r := e.Record.(type) {
		case Unknown, Snapshot, SnapshotRest: // the snapshots may have empty lists where a list could be absent
			return
		case Stopping:
			if r.Signal == "" { // absent, which is not legal
				return
			}
		case SignalRequested:
			if r.Signal == "" {
				return
			}
		}
		if e.Seq > 1<<62 {
			return
		}
		again, err := Decode(Encode(e.Seq, e.At, e.Record))
		if err != nil || !reflect.DeepEqual(e, again) {
			t.Fatalf("%s decodes to %#v, %v; want %#v", payload, again, err, e)
		}
	})
}
