package taskdir

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"strings"
	"sync"
	"syscall"
	"testing"
	"time"

	"github.com/dewarhq/dewar/internal/filelock"
	"github.com/dewarhq/dewar/shim/protocol"
	"github.com/dewarhq/dewar/supervisor/journal"
	"github.com/dewarhq/dewar/supervisor/machine"
	"github.com/dewarhq/dewar/task"
	"github.com/dewarhq/dewar/test/support/needs"
	"github.com/dewarhq/dewar/test/support/soak"
)

func TestConditions(t *testing.T) {
	for name, c := range map[string]struct {
		write    func(w *testTask)
		hold     func(d task.Dir) []string
		orphaned bool
		want     []string
	}{
		"nothing yet": {func(w *testTask) {
			w.launch.Launched = time.Now().UnixNano()
			data, err := w.launch.Encode()
			if err != nil {
				w.t.Fatal(err)
			}
			w.writeFile(w.dir.TaskJSON(), data)
		}, nil, true, []string{"not started, but the task has no supervisor; run \"dewar resume some-1"}},
		"all records lost in a crash": {func(w *testTask) {}, nil, true, []string{"not started, but the task has had no supervisor since the host rebooted"}},
		"begun":                       {func(w *testTask) { w.begin() }, bothLocks, false, []string{"ACTIVE"}},
		"orphaned":                    {func(w *testTask) { w.begin() }, nil, true, []string{"ACTIVE, but the task has no supervisor; run \"dewar resume some-1"}},
		"rebooted": {func(w *testTask) {
			w.begin()
			w.record(machine.Attached{Pid: 2, BootID: "another"})
		}, nil, true, []string{"the host rebooted", "dewar resume some-1"}},
		"only the shim":       {func(w *testTask) { w.begin() }, onlyShim, false, []string{"ACTIVE; the supervisor is starting"}},
		"only the supervisor": {func(w *testTask) { w.begin() }, onlySupervisor, false, []string{"ACTIVE; the shim exited"}},
		"supervisor crash loop": {func(w *testTask) {
			w.begin()
			w.writeFile(w.dir.SupervisorFailing(), encodeFields("version", "1", "signal", "11", "count", "3", "wall", "5", "next", "6", "stderr", "panic: no\n", "end", "1"))
		}, onlyShim, false, []string{"ACTIVE; supervisor crash loop (3 failures; the last supervisor was killed by signal 11); the task's processes keep running"}},
		"stop request stored": {func(w *testTask) {
			w.begin()
			w.writeFile(w.dir.Shutdown(), encodeFields("grace", "1.5", "by", "me", "reason", "enough", "wall", "7"))
		}, onlyShim, false, []string{"ACTIVE, kill requested"}},
		"kill recorded": {func(w *testTask) {
			w.begin()
			w.record(machine.KillRequested{By: "me"})
		}, bothLocks, false, []string{"ACTIVE, kill requested"}},
		"ended": {func(w *testTask) {
			w.begin()
			w.start(runID("a", 0))
			w.end(runID("a", 0), 3)
			w.finish()
		}, nil, false, []string{"FAILED: ", "exited with status 3"}},
		"damaged": {func(w *testTask) {
			w.begin()
			w.start(runID("a", 0))
			corruptJournal(w, 20)
		}, bothLocks, false, []string{"quarantined: journal", "damaged at offset 0", "dewar kill some-1"}},
		"without a task": {func(w *testTask) {
			w.begin()
			w.writeFile(w.dir.TaskJSON(), nil)
		}, bothLocks, false, []string{"quarantined", "task.json", "the file is empty"}},
		"not a task":        {func(w *testTask) { w.removeTaskJSON() }, nil, false, []string{"not a task: no task.json"}},
		"task.json removed": {func(w *testTask) { w.removeTaskJSON() }, bothLocks, false, []string{"quarantined", "task.json"}},
	} {
		t.Run(name, func(t *testing.T) {
			w := newTestTask(t, t.TempDir(), "some-1", task.Process{Name: "a"})
			c.write(w)
			shimPid, supervisorPid := 0, 0
			if c.hold != nil {
				for _, path := range c.hold(w.dir) {
					pid, _ := holdLocks(t, path)
					if path == w.dir.Lock() {
						supervisorPid = pid
					} else {
						shimPid = pid
					}
				}
			}
			v := mustRead(t, w.dir)
			checkContains(t, "the condition", v.Condition(), c.want...)
			if v.Shim != shimPid || v.Supervisor != supervisorPid || v.Unsupervised() != c.orphaned || v.Finished() != (name == "ended") {
				t.Errorf("shim = %d (want %d), supervisor = %d (want %d), Unsupervised = %v, Finished = %v", v.Shim, shimPid, v.Supervisor, supervisorPid, v.Unsupervised(), v.Finished())
			}
			if len(v.Problems) != 0 || v.ID != "some-1" || v.Dir != w.dir {
				t.Errorf("%q of %s: %v", v.ID, v.Dir, v.Problems)
			}
		})
	}
}

// removeTaskJSON removes task.json.
func (tt *testTask) removeTaskJSON() {
	tt.t.Helper()
	if err := os.Remove(tt.dir.TaskJSON()); err != nil {
		tt.t.Fatal(err)
	}
}

func bothLocks(d task.Dir) []string      { return []string{d.Lock(), d.ShimLock()} }
func onlyShim(d task.Dir) []string       { return []string{d.ShimLock()} }
func onlySupervisor(d task.Dir) []string { return []string{d.Lock()} }

func encodeFields(pairs ...string) []byte {
	var b []byte
	for i := 0; i < len(pairs); i += 2 {
		b = protocol.AppendField(b, pairs[i], pairs[i+1])
	}
	return b
}

// corruptJournal changes one byte of the journal.
func corruptJournal(w *testTask, at int) {
	w.t.Helper()
	content, err := os.ReadFile(w.dir.Journal())
	if err != nil {
		w.t.Fatal(err)
	}
	content[at] ^= 1
	w.writeFile(w.dir.Journal(), content)
}

func TestReadPopulatesView(t *testing.T) {
	w := newTestTask(t, t.TempDir(), "some-1", task.Process{Name: "a"}, task.Process{Name: "b c"}).begin()
	w.start(runID("a", 0))
	w.start(runID("b c", 0))
	w.end(runID("a", 0), 0)
	w.writeFile(w.dir.SupervisorFailing(), encodeFields("version", "1", "exit", "2", "count", "3", "wall", "5", "next", "6", "stderr", "panic: no\n", "end", "1"))
	w.writeFile(w.dir.Shutdown(), encodeFields("grace", "1.5", "by", "me", "reason", "enough", "wall", "7"))

	v := mustRead(t, w.dir)
	if v.Launch == nil || v.Launch.Task.Processes[1].Name != "b c" {
		t.Errorf("Launch = %+v", v.Launch)
	}
	if got, want := fmt.Sprintf("%+v", v.State), fmt.Sprintf("%+v", w.machine.State()); len(got) != len(want) {
		t.Errorf("State =\n%s, want\n%s", got, want)
	}
	if f := v.CrashLoop; f == nil || *f != (CrashLoop{Exit: 2, Count: 3, At: time.Unix(0, 5), Next: time.Unix(0, 6), Stderr: "panic: no\n"}) {
		t.Errorf("CrashLoop = %+v", f)
	}
	if got := v.StopRequest; got == nil || *got != (StopRequest{Grace: 1500 * time.Millisecond, By: "me", Reason: "enough", At: time.Unix(0, 7)}) {
		t.Errorf("StopRequest = %+v", got)
	}
}

// TestUnusableFiles replaces each file with various invalid ones. The error must name the file,
// and other tasks must be unaffected.
func TestUnusableFiles(t *testing.T) {
	bad := map[string]func(path string) error{
		"empty":     func(p string) error { return os.WriteFile(p, nil, 0o640) },
		"zeros":     func(p string) error { return os.WriteFile(p, make([]byte, 5000), 0o640) },
		"text":      func(p string) error { return os.WriteFile(p, []byte("this is nothing"), 0o640) },
		"fields":    func(p string) error { return os.WriteFile(p, encodeFields("count", "x", "grace", "y"), 0o640) },
		"json":      func(p string) error { return os.WriteFile(p, []byte(`{"version":1,"id":7}`), 0o640) },
		"future":    func(p string) error { return os.WriteFile(p, []byte(`{"version":2,"id":"x"}`), 0o640) },
		"fifo":      func(p string) error { return syscall.Mkfifo(p, 0o640) },
		"directory": func(p string) error { return os.Mkdir(p, 0o711) },
		"link":      func(p string) error { return os.Symlink("/etc/hostname", p) },
		"huge": func(p string) error {
			return errors.Join(os.WriteFile(p, nil, 0o640), os.Truncate(p, 1<<40))
		},
	}
	for kind, make := range bad {
		for _, file := range []string{"task.json", "journal", "brain-failing", "shutdown", "lock", "shim.lock", "groups", "disk"} {
			if (file == "lock" || file == "shim.lock") && kind != "link" || (file == "groups" || file == "disk") && (kind == "json" || kind == "future") {
				continue // lock files are not read, and the other files have no required JSON fields
			}
			t.Run(kind+" "+file, func(t *testing.T) {
				root := t.TempDir()
				w := newTestTask(t, root, "some-1", task.Process{Name: "a"}).begin()
				w.start(runID("a", 0))
				fine := newTestTask(t, root, "some-2", task.Process{Name: "a"}).begin()
				path := filepath.Join(string(w.dir), file)
				if err := os.RemoveAll(path); err != nil {
					t.Fatal(err)
				}
				if err := make(path); err != nil {
					t.Fatal(err)
				}
				all, err := Locations{Root: root}.List()
				if err != nil || len(all) != 2 {
					t.Fatalf("%d tasks, %v", len(all), err)
				}
				got := fmt.Sprint(all[0].Problems, all[0].Quarantine)
				checkContains(t, file, got, map[bool]string{true: path}[!(file == "journal" && (kind == "empty" || kind == "zeros"))])
				if kind == "link" && !strings.HasSuffix(file, "lock") {
					checkContains(t, file, got, "is a symbolic link, which is not followed")
				}
				if (all[0].Quarantine != nil) != (file == "task.json" || file == "journal" && all[0].State.State == "" && len(all[0].Problems) == 0 && kind != "empty" && kind != "zeros") {
					t.Errorf("quarantine: %v", all[0].Quarantine)
				}
				if other := all[1]; other.Quarantine != nil || len(other.Problems) != 0 || other.Dir != fine.dir || other.State.State != machine.Active {
					t.Errorf("the other task: %+v", other)
				}
				all[0].Condition()
			})
		}
	}
}

// After truncation or corruption, the state is that of a prefix of the records, or the error
// includes the offset.
func TestReadDamagedJournal(t *testing.T) {
	needs.AnyUser(t)
	needs.Time(t)
	w := newTestTask(t, t.TempDir(), "some-1", task.Process{Name: "a", MaxFailures: 3}).begin()
	w.start(runID("a", 0))
	w.end(runID("a", 0), 1)
	w.start(runID("a", 1))
	whole, err := os.ReadFile(w.dir.Journal())
	if err != nil {
		t.Fatal(err)
	}
	check := func(desc string) {
		v := mustRead(t, w.dir)
		var d *journal.CorruptError
		if v.State.Records == w.machine.Seq() || v.Quarantine != nil && !errors.As(v.Quarantine, &d) {
			t.Fatalf("%s: %d records, %v", desc, v.State.Records, v.Quarantine)
		}
		if d == nil && v.TornBytes == 0 && desc[0] != 'c' {
			t.Fatalf("%s: %d records, but no damage was reported", desc, v.State.Records)
		}
		v.UnmetDependencies("a")
		v.StopProgress(Now())
		v.Condition()
	}
	for n := range len(whole) {
		w.writeFile(w.dir.Journal(), whole[:n])
		check(fmt.Sprintf("cut to %d bytes", n))
		changed := append([]byte(nil), whole...)
		changed[n] ^= 0x10
		w.writeFile(w.dir.Journal(), changed)
		check(fmt.Sprintf("byte %d changed", n))
	}
}

func TestReadInvalidRecord(t *testing.T) {
	w := newTestTask(t, t.TempDir(), "some-1", task.Process{Name: "a"}).begin()
	at := w.journal.Size()
	impossible := machine.Encode(3, machine.Instant{Boot: 1, Wall: 1}, machine.Started{RunID: runID("a", 0), Pid: 1})
	if err := w.journal.Append(journal.Ordinary, impossible, []byte("not JSON")); err != nil {
		t.Fatal(err)
	}
	v := mustRead(t, w.dir)
	if v.Quarantine == nil || v.State.State != machine.Active || v.State.Records != 2 {
		t.Fatalf("%v, %s with %d records", v.Quarantine, v.State.State, v.State.Records)
	}
	checkContains(t, "quarantine", v.Quarantine.Error(), fmt.Sprintf("offset %d of %s", at, w.dir.Journal()), "started")
}

// A killed task is finished even though its task.json is still unusable.
func TestKilledInQuarantine(t *testing.T) {
	w := newTestTask(t, t.TempDir(), "some-1", task.Process{Name: "a"})
	w.machine = machine.New(task.Task{})
	w.begin()
	w.record(machine.KillRequested{By: "me"})
	w.finish()
	w.writeFile(w.dir.TaskJSON(), []byte("{"))
	v := mustRead(t, w.dir)
	if !v.Finished() || v.State.State != machine.Killed || v.Quarantine != nil || len(v.Problems) != 1 {
		t.Errorf("got %s, %v, %v; want KILLED with one problem", v.State.State, v.Quarantine, v.Problems)
	}
}

func TestReadLockedKeepsLocks(t *testing.T) {
	w := newTestTask(t, t.TempDir(), "some-1", task.Process{Name: "a"}).begin()
	for _, path := range bothLocks(w.dir) {
		l, err := filelock.Lock(path)
		if err != nil {
			t.Fatal(err)
		}
		defer l.Close()
	}
	v, err := ReadLocked(w.dir)
	if err != nil || v.State.State != machine.Active {
		t.Fatalf("got %v, %v; want ACTIVE", v, err)
	}
	for _, path := range bothLocks(w.dir) {
		exe, err := os.Executable()
		if err != nil {
			t.Fatal(err)
		}
		out := runWithEnv(t, exe, holdLocksEnv+"="+path)
		checkContains(t, "second locker's output", out, fmt.Sprintf("held by process %d", os.Getpid()))
	}
}

func TestReadMissingDirectory(t *testing.T) {
	root := t.TempDir()
	if _, err := Read(task.Dir(filepath.Join(root, "none"))); !errors.Is(err, fs.ErrNotExist) {
		t.Errorf("Read of a missing directory: got %v, want ErrNotExist", err)
	}
	file := filepath.Join(root, "file")
	if err := os.WriteFile(file, nil, 0o640); err != nil {
		t.Fatal(err)
	}
	if _, err := Read(task.Dir(file)); err == nil || errors.Is(err, fs.ErrNotExist) {
		t.Errorf("Read of a file: got %v, want another error than ErrNotExist", err)
	}
}

// TestListDuringRemoval lists tasks while others are created and removed by renaming. Every
// listed task must be complete.
func TestListDuringRemoval(t *testing.T) {
	needs.AnyUser(t)
	needs.Time(t)
	root := t.TempDir()
	var dirs []string
	for i := range 7 {
		dirs = append(dirs, string(newTestTask(t, root, fmt.Sprintf("some-%d", i), task.Process{Name: "a"}).begin().dir))
	}
	var wg sync.WaitGroup
	stop := make(chan struct{})
	wg.Go(func() {
		for i := 0; ; i++ {
			select {
			case <-stop:
				return
			default:
			}
			oldPath, newPath := dirs[i%7], filepath.Join(root, fmt.Sprintf("some-%d", 7+i))
			if err := errors.Join(os.Rename(oldPath, oldPath+"+gone"), os.Rename(oldPath+"+gone", newPath)); err != nil {
				t.Error(err)
				return
			}
			dirs[i%7] = newPath
		}
	})
	seen := 0
	for range soak.Times(t, 1000) {
		all, err := Locations{Root: root}.List()
		if err != nil {
			t.Fatal(err)
		}
		for _, v := range all {
			seen++
			if v.State.State != machine.Active || v.Quarantine != nil || len(v.Problems) != 0 {
				t.Fatalf("%s: got %q, %v, %v; want ACTIVE with no problems", v.ID, v.State.State, v.Quarantine, v.Problems)
			}
		}
	}
	close(stop)
	wg.Wait()
	t.Logf("%d tasks seen", seen)
}

func TestRecords(t *testing.T) {
	w := newTestTask(t, t.TempDir(), "some-1", task.Process{Name: "a"}).begin()
	if err := w.journal.Append(journal.Ordinary, []byte("not JSON"), []byte(`{"type":"of the future","seq":4}`)); err != nil {
		t.Fatal(err)
	}
	var types []string
	var errs []error
	end := int64(0)
	for r, err := range Records(w.dir) {
		if err != nil {
			errs = append(errs, err)
			types = append(types, string(r.Payload))
		} else {
			types = append(types, machine.TypeOf(r.Entry.Record))
		}
		if r.Offset != end {
			t.Errorf("record offset = %d, want %d", r.Offset, end)
		}
		end = r.Offset + journal.FrameSize + int64(len(r.Payload))
	}
	if got := strings.Join(types, ", "); got != "created, taken up, not JSON, of the future" || len(errs) != 1 {
		t.Errorf("records %s, errors %v", got, errs)
	}
	corruptJournal(w, 20)
	errs = nil
	for r, err := range Records(w.dir) {
		var d *journal.CorruptError
		if !errors.As(err, &d) || r.Payload != nil {
			t.Errorf("got %q, %v; want a corruption error and no payload", r.Payload, err)
		}
		errs = append(errs, err)
	}
	if len(errs) != 1 {
		t.Errorf("errors %v", errs)
	}
}
