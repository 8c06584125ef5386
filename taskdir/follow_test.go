package taskdir

import (
	"context"
	"errors"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"sync"
	"testing"
	"time"

	"golang.org/x/sys/unix"

	"github.com/dewarhq/dewar/internal/inotify"
	"github.com/dewarhq/dewar/supervisor/machine"
	"github.com/dewarhq/dewar/task"
	"github.com/dewarhq/dewar/test/support/soak"
)

// testTimeout bounds the wait for expected events.
const testTimeout = time.Minute

// followSession is a call to Follow that runs in its own goroutine.
type followSession struct {
	t       *testing.T
	changes chan Change
	err     error
	done    chan struct{}
	cancel  context.CancelFunc
	seen    []machine.Entry
}

// followTask follows a task until it finishes or the test ends.
func followTask(t *testing.T, dir task.Dir) *followSession {
	ctx, cancel := context.WithCancel(t.Context())
	f := &followSession{t: t, changes: make(chan Change), done: make(chan struct{}), cancel: cancel}
	go func() {
		defer close(f.done)
		f.err = Follow(ctx, dir, func(c Change) (bool, error) {
			select {
			case f.changes <- c:
				return !c.View.Finished(), nil
			case <-ctx.Done():
				return false, ctx.Err()
			}
		})
	}()
	t.Cleanup(func() {
		cancel()
		<-f.done
	})
	return f
}

// waitFor waits for a Change that satisfies cond.
func (f *followSession) waitFor(desc string, cond func(Change) bool) Change {
	f.t.Helper()
	timeout := time.After(testTimeout)
	for {
		select {
		case c := <-f.changes:
			if c.First != (f.seen == nil) {
				f.t.Fatalf("got First = %v after %d entries", c.First, len(f.seen))
			}
			f.seen = append(f.seen, c.Entries...)
			if f.seen == nil {
				f.seen = []machine.Entry{}
			}
			if cond(c) {
				return c
			}
		case <-f.done:
			f.t.Fatalf("waiting until %s: Follow returned: %v", desc, f.err)
		case <-timeout:
			f.t.Fatalf("timed out waiting until %s", desc)
		}
	}
}

// wait waits for Follow to return, and returns its error.
func (f *followSession) wait() error {
	f.t.Helper()
	timeout := time.After(testTimeout)
	for {
		select {
		case <-f.changes:
		case <-f.done:
			return f.err
		case <-timeout:
			f.t.Fatal("timed out waiting for Follow to return")
		}
	}
}

func (f *followSession) checkNoGaps() {
	f.t.Helper()
	for i, e := range f.seen {
		if e.Seq != uint64(i+1) {
			f.t.Fatalf("entry %d has number %d", i+1, e.Seq)
		}
	}
}

func TestFollowWholeTaskLifetime(t *testing.T) {
	w := newTestTask(t, t.TempDir(), "some-1", task.Process{Name: "a"})
	f := followTask(t, w.dir)
	f.waitFor("the first change has no entries", func(c Change) bool { return c.First && len(c.Entries) == 0 })
	w.begin()
	f.waitFor("the task is ACTIVE", func(c Change) bool { return c.View.State.State == machine.Active })
	w.start(runID("a", 0))
	f.waitFor("a is running", func(c Change) bool { return c.View.State.Processes[0].State == machine.Running })
	w.compact()
	w.compact()
	w.end(runID("a", 0), 0)
	f.waitFor("a has exited", func(c Change) bool { return c.View.State.Processes[0].State == machine.RunSuccess })
	w.finish()
	f.waitFor("the task has finished", func(c Change) bool { return c.View.Finished() })
	if err := f.wait(); err != nil {
		t.Error(err)
	}
	f.checkNoGaps()
	if n := w.machine.Seq(); uint64(len(f.seen)) != n {
		t.Errorf("got %d entries, want %d", len(f.seen), n)
	}
}

// TestFollowConcurrentWrites follows while records are written and the journal is compacted, at any time
// and speed: no entry is missed or reported twice.
func TestFollowConcurrentWrites(t *testing.T) {
	w := newTestTask(t, t.TempDir(), "some-1", task.Process{Name: "a", Daemon: true}).begin()
	f := followTask(t, w.dir)
	var wg sync.WaitGroup
	wg.Go(func() {
		for i := range soak.Times(t, 300) {
			w.start(runID("a", i))
			w.end(runID("a", i), 0)
			if i%17 == 16 {
				w.compact()
			}
		}
		w.record(machine.KillRequested{By: "me"})
		w.finish()
	})
	f.waitFor("the task has finished", func(c Change) bool { return c.View.Finished() })
	wg.Wait()
	if err := f.wait(); err != nil {
		t.Error(err)
	}
	// Two compactions between reads leave a gap, which the snapshot covers.
	last := uint64(0)
	for _, e := range f.seen {
		_, snapshot := e.Record.(machine.Snapshot)
		if e.Seq != last+1 && !(snapshot && e.Seq > last) {
			t.Fatalf("got entry %d (%s) after %d", e.Seq, machine.TypeOf(e.Record), last)
		}
		last = e.Seq
	}
	if last != w.machine.Seq() {
		t.Errorf("last sequence number = %d, want %d", last, w.machine.Seq())
	}
}

func TestFollowReportsLocksAndStateFiles(t *testing.T) {
	w := newTestTask(t, t.TempDir(), "some-1", task.Process{Name: "a"}).begin()
	pid, killSupervisor := holdLocks(t, w.dir.Lock())
	_, killShim := holdLocks(t, w.dir.ShimLock())
	f := followTask(t, w.dir)
	f.waitFor("both locks are held", func(c Change) bool { return c.View.Supervisor == pid && c.View.Shim != 0 })
	killSupervisor()
	f.waitFor("the supervisor has exited", func(c Change) bool { return c.View.Supervisor == 0 })
	w.writeFile(w.dir.SupervisorFailing()+".next", encodeFields("exit", "2", "count", "1", "wall", "1", "next", "2"))
	if err := os.Rename(w.dir.SupervisorFailing()+".next", w.dir.SupervisorFailing()); err != nil {
		t.Fatal(err)
	}
	f.waitFor("the crash loop is reported", func(c Change) bool { return c.View.CrashLoop != nil })
	w.writeFile(w.dir.Shutdown(), encodeFields("grace", "0"))
	f.waitFor("the stop request is reported", func(c Change) bool { return c.View.StopRequest != nil })
	if err := os.Remove(w.dir.SupervisorFailing()); err != nil {
		t.Fatal(err)
	}
	f.waitFor("the crash loop has ended", func(c Change) bool { return c.View.CrashLoop == nil })
	killShim()
	f.waitFor("the task is unsupervised", func(c Change) bool { return c.View.Unsupervised() })
	f.cancel()
	if err := f.wait(); !errors.Is(err, context.Canceled) {
		t.Error(err)
	}
}

// On a full disk, the supervisor causes events for task.json without changing it.
func TestFollowIgnoresEventsForUnchangedLaunch(t *testing.T) {
	w := newTestTask(t, t.TempDir(), "some-1", task.Process{Name: "a"}).begin()
	f, err := newFollower(w.dir)
	if err != nil {
		t.Fatal(err)
	}
	defer f.close()
	f.readEntries()
	events := []inotify.Event{{Name: filepath.Base(w.dir.TaskJSON()), Mask: unix.IN_CLOSE_WRITE}, {Mask: unix.IN_Q_OVERFLOW}}
	expectEachEntryOnce := func() {
		t.Helper()
		for _, e := range events {
			f.handleEvent(e)
			f.readEntries()
		}
		var got, want []uint64
		for _, e := range f.pending {
			got = append(got, e.Seq)
		}
		for seq := range w.machine.Seq() {
			want = append(want, seq+1)
		}
		if !slices.Equal(got, want) {
			t.Fatalf("got the entries %v, want %v", got, want)
		}
	}
	expectEachEntryOnce()

	// The follower has not read the end of a journal that is then replaced.
	w.start(runID("a", 0))
	w.compact()
	expectEachEntryOnce()
}

func TestFollowNoticesDamagedAndRestoredLaunch(t *testing.T) {
	w := newTestTask(t, t.TempDir(), "some-1", task.Process{Name: "a"}).begin()
	intact, err := os.ReadFile(w.dir.TaskJSON())
	if err != nil {
		t.Fatal(err)
	}
	f := followTask(t, w.dir)
	hasLaunch := func(c Change) bool { return c.View.Launch != nil }
	lacksLaunch := func(c Change) bool { return c.View.Launch == nil }
	f.waitFor("the task is read", hasLaunch)
	w.writeFile(w.dir.TaskJSON(), []byte("{"))
	f.waitFor("task.json is damaged", lacksLaunch)
	w.writeFile(w.dir.TaskJSON(), intact)
	f.waitFor("task.json is repaired", hasLaunch)

	aside := filepath.Join(t.TempDir(), "task.json")
	if err := os.Rename(w.dir.TaskJSON(), aside); err != nil {
		t.Fatal(err)
	}
	f.waitFor("task.json is missing", lacksLaunch)
	if err := os.Rename(aside, w.dir.TaskJSON()); err != nil {
		t.Fatal(err)
	}
	f.waitFor("task.json is back", hasLaunch)
}

// The journal is damaged, renamed, and then recreated by the kill.
func TestFollowThroughQuarantine(t *testing.T) {
	w := newTestTask(t, t.TempDir(), "some-1", task.Process{Name: "a"}).begin()
	w.start(runID("a", 0))
	f := followTask(t, w.dir)
	f.waitFor("a is running", func(c Change) bool { return c.View.State.Processes[0].State == machine.Running })
	corruptJournal(w, 20)
	later := followTask(t, w.dir)
	later.waitFor("the task is quarantined", func(c Change) bool { return c.View.Quarantine != nil })
	if err := os.Rename(w.dir.Journal(), w.dir.Journal()+".quarantined"); err != nil {
		t.Fatal(err)
	}
	w.machine = machine.New(w.launch.Task)
	w.begin()
	w.record(machine.KillRequested{By: "me"})
	w.finish()
	for _, f := range []*followSession{f, later} {
		f.waitFor("the task has finished", func(c Change) bool { return c.View.Finished() && c.View.Quarantine == nil })
		if err := f.wait(); err != nil {
			t.Error(err)
		}
	}
	later.checkNoGaps()
	created := 0
	for _, e := range f.seen {
		if _, ok := e.Record.(machine.Created); ok {
			created++
		}
	}
	if created != 2 {
		t.Errorf("got %d Created records, want 2", created)
	}
}

func TestFollowReportsFinishImmediately(t *testing.T) {
	w := newTestTask(t, t.TempDir(), "some-1", task.Process{Name: "a"}).begin()
	f := &follower{taskReader: newTaskReader(w.dir), changed: true, nextReport: time.Now().Add(time.Hour)}
	defer f.taskReader.close()
	f.readEntries()
	if f.isReportDue(time.Now()) {
		t.Error("a change is reported too early")
	}
	w.record(machine.KillRequested{By: "me"})
	w.finish()
	f.readEntries()
	if !f.isReportDue(time.Now()) {
		t.Error("the end of the task is not reported immediately")
	}
}

func TestFollowStopsWhenDirectoryIsRemoved(t *testing.T) {
	for name, remove := range map[string]func(dir string) error{
		"removed": os.RemoveAll,
		"renamed": func(dir string) error { return os.Rename(dir, dir+"+gone") },
	} {
		t.Run(name, func(t *testing.T) {
			w := newTestTask(t, t.TempDir(), "some-1", task.Process{Name: "a"}).begin()
			f := followTask(t, w.dir)
			f.waitFor("the first change arrives", func(Change) bool { return true })
			if err := remove(string(w.dir)); err != nil {
				t.Fatal(err)
			}
			err := f.wait()
			if !errors.Is(err, fs.ErrNotExist) {
				t.Fatal(err)
			}
			checkContains(t, "error", err.Error(), "some-1", "removed")
		})
	}
	if err := Follow(t.Context(), "/nowhere/some-1", nil); !errors.Is(err, fs.ErrNotExist) {
		t.Error(err)
	}
}

func TestFollowReturnsCallbackError(t *testing.T) {
	w := newTestTask(t, t.TempDir(), "some-1", task.Process{Name: "a"}).begin()
	wantErr := errors.New("caller's error")
	if err := Follow(t.Context(), w.dir, func(Change) (bool, error) { return true, wantErr }); !errors.Is(err, wantErr) {
		t.Error(err)
	}
	if err := Follow(t.Context(), w.dir, func(Change) (bool, error) { return false, nil }); err != nil {
		t.Error(err)
	}
}

// The changes of a busy task are batched, but its end is reported immediately.
func TestFollowBatchesChanges(t *testing.T) {
	w := newTestTask(t, t.TempDir(), "some-1", task.Process{Name: "a", Daemon: true}).begin()
	f := followTask(t, w.dir)
	f.waitFor("the first change arrives", func(Change) bool { return true })
	start := time.Now()
	changes := 0
	var wg sync.WaitGroup
	wg.Go(func() {
		for i := range 500 {
			w.start(runID("a", i))
			w.end(runID("a", i), 0)
		}
		w.record(machine.KillRequested{By: "me"})
		w.finish()
	})
	f.waitFor("the task has finished", func(c Change) bool { changes++; return c.View.Finished() })
	wg.Wait()
	elapsed := time.Since(start)
	t.Logf("%d records in %d changes, %v", len(f.seen), changes, elapsed)
	if limit := 3 + int(elapsed/minReportInterval); changes > limit {
		t.Errorf("got %d changes, want at most %d", changes, limit)
	}
}
