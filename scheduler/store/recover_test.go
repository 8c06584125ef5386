package store

import (
	"bytes"
	"crypto/sha256"
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/hashicorp/raft"
	raftboltdb "github.com/hashicorp/raft-boltdb/v2"

	"github.com/dewarhq/dewar/scheduler/fsm"
	"github.com/dewarhq/dewar/test/support/needs"
)

// panicOnBug panics for events by the user "bug", after they have changed the state.
func panicOnBug(s *fsm.State, e fsm.Event) fsm.Outcome {
	outcome := s.Apply(e)
	if e.By == "bug" {
		panic("injected")
	}
	return outcome
}

func createEvent(name string, instances int) fsm.Event {
	return fsm.Event{At: time.Unix(1, 0).UTC(), Created: &fsm.Created{Job: testService(name, instances, "true")}}
}

func withBug(e fsm.Event) fsm.Event {
	e.By = "bug"
	return e
}

// waitForPanic waits until a node stops, and closes it.
func waitForPanic(t *testing.T, s *Store) *PanicError {
	t.Helper()
	waitFor(t, "the node to stop", func() bool { return s.Err() != nil })
	p, ok := errors.AsType[*PanicError](s.Err())
	if !ok {
		t.Fatalf("node stopped with %v, want a panic", s.Err())
	}
	if err := s.Backup(new(bytes.Buffer)); err == nil {
		t.Error("Backup succeeded with a partially applied event")
	}
	return p
}

func mustClose(t *testing.T, nodes ...*Store) {
	t.Helper()
	for _, s := range nodes {
		if err := s.Close(); err != nil {
			t.Fatal(err)
		}
	}
}

// fingerprint describes the names, times and content of everything in dir.
func fingerprint(t *testing.T, dir string) string {
	t.Helper()
	var b strings.Builder
	err := filepath.WalkDir(dir, func(path string, d fs.DirEntry, err error) error {
		if err != nil {
			return err
		}
		info, err := d.Info()
		var data []byte
		if err == nil && !info.IsDir() {
			data, err = os.ReadFile(path)
		}
		if err == nil {
			fmt.Fprintf(&b, "%s %v %x\n", path, info.ModTime(), sha256.Sum256(data))
		}
		return err
	})
	if err != nil {
		t.Fatal(err)
	}
	return b.String()
}

// mustRecover also checks that the directory is not changed.
func mustRecover(t *testing.T, c Config, withoutJobs ...fsm.Key) (*Recovery, *bytes.Buffer) {
	t.Helper()
	before := fingerprint(t, c.Dir)
	r, err := recoverState(c.Dir, withoutJobs, c.apply)
	if err != nil {
		t.Fatal(err)
	}
	var backup bytes.Buffer
	if err := r.WriteBackup(&backup); err != nil {
		t.Fatal(err)
	}
	if after := fingerprint(t, c.Dir); after != before {
		t.Errorf("directory changed from\n%s\nto\n%s", before, after)
	}
	return r, &backup
}

func checkJobs(t *testing.T, s *fsm.State, want string) {
	t.Helper()
	if got := fmt.Sprint(slices.Sorted(maps.Keys(s.Jobs))); got != want {
		t.Errorf("jobs = %s, want %s", got, want)
	}
}

// appendUncommitted adds entries to the log of a stopped node.
func appendUncommitted(t *testing.T, dir string, entries ...entry) {
	t.Helper()
	db, err := raftboltdb.NewBoltStore(filepath.Join(dir, "log.db"))
	if err != nil {
		t.Fatal(err)
	}
	defer db.Close()
	var log raft.Log
	last, err := db.LastIndex()
	if err := errors.Join(err, db.GetLog(last, &log)); err != nil {
		t.Fatal(err)
	}
	for _, e := range entries {
		log.Index, log.Type = log.Index+1, raft.LogCommand
		log.Data, err = e.encode()
		if err := errors.Join(err, db.StoreLog(&log)); err != nil {
			t.Fatal(err)
		}
	}
}

// A batch with two bad events stops three nodes. Each node's directory yields the state that
// results from the other events, and a new cluster accepts it.
func TestRecoverThreeNodes(t *testing.T) {
	runVirtual(t, func(t *testing.T, v *virtualNet) {
		c := v.configs(3)
		for i := range c {
			c[i].apply = panicOnBug
		}
		nodes, _ := v.openCluster(c)
		mustPropose(t, nodes[0], createEvent("snapshot", 2))
		if err := nodes[0].raft.Snapshot().Error(); err != nil {
			t.Fatal(err)
		}
		mustPropose(t, nodes[0], createEvent("log", 1))
		batch := []fsm.Event{createEvent("before", 1), withBug(fsm.Event{Killed: &fsm.Killed{Job: "r/e/snapshot"}}), createEvent("between", 1), withBug(createEvent("bad", 3)), createEvent("after", 1)}
		want := stateOf(nodes[0])
		for _, i := range []int{0, 2, 4} {
			e, err := decodeEvent(batch[i])
			if err != nil {
				t.Fatal(err)
			}
			want.Apply(e)
		}
		index := nodes[0].raft.LastIndex() + 1
		if _, err := nodes[0].Propose(t.Context(), batch...); err == nil {
			t.Fatal("the batch was acknowledged")
		}
		for _, s := range nodes {
			p := waitForPanic(t, s)
			if want := fmt.Sprintf(`panic in log entry %d, event 2 of 5 ("killed", job r/e/snapshot, by "bug"): injected`, index); p.Error() != want {
				t.Errorf("error = %s, want %s", p, want)
			}
			if !bytes.Contains(p.Stack, []byte("panicOnBug")) || s.Replayed(p.Index) {
				t.Errorf("replayed = %v, stack:\n%s", s.Replayed(p.Index), p.Stack)
			}
		}
		if _, err := recoverState(c[0].Dir, nil, panicOnBug); err == nil || !strings.Contains(err.Error(), "in use") {
			t.Errorf("directory in use: got %v", err)
		}
		mustClose(t, nodes[2], nodes[1], nodes[0])

		var backup *bytes.Buffer
		for i := range c {
			var r *Recovery
			r, backup = mustRecover(t, c[i])
			if len(r.Skipped) != 2 || r.Skipped[1].Describe() != fmt.Sprintf(`log entry %d, event 4 of 5 ("created", job r/e/bad, by "bug")`, index) || r.Later != 2 {
				t.Errorf("node %d: skipped %v, and kept %d later events", i, r.Skipped, r.Later)
			}
			if diff := diffStates(want, r.State); diff != "" {
				t.Errorf("node %d: recovered state differs (-want +got):\n%s", i, diff)
			}
			c[i].Dir = t.TempDir()
		}
		nodes, _ = v.openCluster(c)
		if err := nodes[0].Restore(t.Context(), backup); err != nil {
			t.Fatal(err)
		}
		for _, s := range nodes {
			waitFor(t, "the recovered state", func() bool { return diffStates(want, stateOf(s)) == "" })
		}
	})
}

// decodeEvent returns an event as a node reads it from the log.
func decodeEvent(e fsm.Event) (fsm.Event, error) {
	data, err := json.Marshal(e)
	if err != nil {
		return e, err
	}
	var decoded fsm.Event
	err = unmarshalStrict(data, &decoded)
	return decoded, err
}

// Recovery follows a restore in the log, keeps entries that were never committed, and skips
// those of a Term that was over.
func TestRecoverWholeLog(t *testing.T) {
	c := Config{Dir: t.TempDir(), apply: panicOnBug, chunkSize: 256}
	s := mustOpen(t, c)
	waitForTerm(t, s)
	mustPropose(t, s, createEvent("restored", 1))
	backup := backupOf(t, s)
	mustPropose(t, s, createEvent("replaced", 1))
	if err := s.Restore(t.Context(), bytes.NewReader(backup)); err != nil {
		t.Fatal(err)
	}
	waitForTerm(t, s)
	mustClose(t, s)
	appendUncommitted(t, c.Dir,
		entry{Events: []fsm.Event{withBug(createEvent("bad", 1))}},
		entry{Events: []fsm.Event{createEvent("stale", 1)}, Term: 1},
		entry{Events: []fsm.Event{createEvent("uncommitted", 1), {Assigned: &fsm.Assigned{Task: "r-e-bad-0-x", Agent: "a"}}}})

	s = mustOpen(t, c)
	if p := waitForPanic(t, s); !s.Replayed(p.Index) {
		t.Error("Replayed = false for a panic during startup, want true")
	}
	mustClose(t, s)
	r, _ := mustRecover(t, c)
	checkJobs(t, r.State, "[r/e/restored r/e/uncommitted]")
	if r.UnknownLaunches != 1 {
		t.Errorf("UnknownLaunches = %d, want 1", r.UnknownLaunches)
	}
	r, _ = mustRecover(t, c, "r/e/restored")
	checkJobs(t, r.State, "[r/e/uncommitted]")
	if _, err := recoverState(c.Dir, []fsm.Key{"r/e/typo"}, c.apply); err == nil {
		t.Error("recoverState with an unknown job succeeded")
	}
}

// panicInTimers makes the real timers of job r/e/bad panic, by removing its configuration
// when one is due.
func panicInTimers(s *fsm.State, e fsm.Event) fsm.Outcome {
	for _, t := range s.Tasks {
		if t.Job == "r/e/bad" && !t.Until.IsZero() && !t.Until.After(e.At) {
			job := *s.Jobs[t.Job]
			job.Configs = nil
			s.Jobs[t.Job] = &job
		}
	}
	return s.Apply(e)
}

// Every event triggers a timer that panics. No event is lost, the timers of other jobs stay,
// and the restored cluster also survives the bad timer that was not yet due.
func TestRecoverFromTimer(t *testing.T) {
	c := Config{Dir: t.TempDir(), apply: panicInTimers}
	s := mustOpen(t, c)
	waitForTerm(t, s)
	mustPropose(t, s, createEvent("bad", 2), createEvent("good", 1))
	begin := time.Now().UTC()
	taskOf := func(job fsm.Key, instance int) string {
		return stateOf(s).Instances[fsm.Slot{Job: job, Instance: instance}].Task
	}
	first, second, unaffected := taskOf("r/e/bad", 0), taskOf("r/e/bad", 1), taskOf("r/e/good", 0)
	for i, id := range []string{first, second, unaffected} { // each times out after five minutes
		mustPropose(t, s, fsm.Event{At: begin.Add(time.Duration(i) * time.Minute), Assigned: &fsm.Assigned{Task: id, Agent: "a"}})
	}
	due := begin.Add(5*time.Minute + time.Second)
	failed := fsm.Event{At: due, Reported: &fsm.Reported{Task: unaffected, Status: fsm.TaskFailed}}
	if _, err := s.Propose(t.Context(), failed, fsm.Event{At: due, Woken: &fsm.Woken{}}); err == nil {
		t.Fatal("the events were acknowledged")
	}
	if p := waitForPanic(t, s); !strings.Contains(p.Error(), "timer of task "+first+" of job r/e/bad") || p.Job != "r/e/good" {
		t.Errorf("error does not name the timer and the event: %v", p)
	}
	mustClose(t, s)

	r, backup := mustRecover(t, c)
	if len(r.Skipped) != 0 {
		t.Fatalf("Skipped = %v, want none", r.Skipped)
	}
	if len(r.Canceled) != 2 {
		t.Fatalf("Canceled = %v, want 2 timers", r.Canceled)
	}
	if r.Canceled[0].Timer.ID != first {
		t.Fatalf("Canceled[0].Timer.ID = %q, want %q", r.Canceled[0].Timer.ID, first)
	}
	if r.Canceled[1].Timer.ID != second {
		t.Fatalf("Canceled[1].Timer.ID = %q, want %q", r.Canceled[1].Timer.ID, second)
	}
	if r.Upcoming != nil {
		t.Fatalf("Upcoming = %+v, want nil", r.Upcoming)
	}
	if g := r.State.Tasks[unaffected]; g.Status != fsm.TaskFailed || g.Until.IsZero() {
		t.Errorf("task of the other job is %s until %v", g.Status, g.Until)
	}
	s = mustOpen(t, Config{Dir: t.TempDir(), apply: panicInTimers})
	waitForTerm(t, s)
	if err := s.Restore(t.Context(), backup); err != nil {
		t.Fatal(err)
	}
	mustPropose(t, s, fsm.Event{At: begin.Add(time.Hour), Woken: &fsm.Woken{}})
}

// A backup whose upgrade to the newest format panics does not reach the log.
func TestRestoreRejectsPanickingUpgrade(t *testing.T) {
	s := mustOpen(t, Config{Dir: t.TempDir(), apply: func(s *fsm.State, e fsm.Event) fsm.Outcome {
		if e.Upgraded != nil {
			panic("injected")
		}
		return s.Apply(e)
	}})
	waitForTerm(t, s)
	err := s.Restore(t.Context(), bytes.NewReader(backupOf(t, s)))
	if err == nil || !strings.Contains(err.Error(), "panic while upgrading") || len(loggedParts(t, s)) > 0 {
		t.Errorf("got %v, and %d parts in the log", err, len(loggedParts(t, s)))
	}
}

// Recovery never returns a state that silently lacks part of the log.
func TestRecoverDamagedDirectory(t *testing.T) {
	needs.Time(t)
	c := compactedNode(t)
	if r, err := Recover(c.Dir, nil); err != nil || len(r.State.Requests) != 150 || len(r.Skipped) > 0 {
		t.Fatalf("intact directory: %+v, %v", r, err)
	}
	snapshots, err := filepath.Glob(filepath.Join(c.Dir, "snapshots/*/state.bin"))
	if err != nil {
		t.Fatal(err)
	}
	newest := slices.MaxFunc(snapshots, func(a, b string) int { // names end in the time of creation
		return strings.Compare(a[strings.LastIndexByte(a, '-'):], b[strings.LastIndexByte(b, '-'):])
	})
	if err := os.Truncate(newest, 500); err != nil {
		t.Fatal(err)
	}
	if _, err := Recover(c.Dir, nil); err == nil || !strings.Contains(err.Error(), "truncated") {
		t.Errorf("damaged snapshot: got %v", err)
	}
	if err := os.RemoveAll(filepath.Join(c.Dir, "snapshots")); err != nil {
		t.Fatal(err)
	}
	if _, err := Recover(c.Dir, nil); err == nil || !strings.Contains(err.Error(), "another node") {
		t.Errorf("missing snapshots: got %v", err)
	}
	empty := t.TempDir()
	before := fingerprint(t, empty)
	if _, err := Recover(empty, nil); !errors.Is(err, fs.ErrNotExist) || fingerprint(t, empty) != before {
		t.Errorf("empty directory: got %v", err)
	}
}
