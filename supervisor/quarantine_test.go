package supervisor

import (
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"net/http"
	"os"
	"path/filepath"
	"strconv"
	"strings"
	"testing"
	"time"

	"golang.org/x/sys/unix"

	"github.com/dewarhq/dewar/internal/filelock"
	"github.com/dewarhq/dewar/internal/proc"
	"github.com/dewarhq/dewar/shim/client"
	"github.com/dewarhq/dewar/shim/protocol"
	"github.com/dewarhq/dewar/supervisor/control"
	"github.com/dewarhq/dewar/supervisor/machine"
	"github.com/dewarhq/dewar/task"
	"github.com/dewarhq/dewar/test/support/needs"
)

// newQuarantineFixture returns a task with one running process, after corrupting its files and
// killing its supervisor.
func newQuarantineFixture(t *testing.T, corrupt func(dir task.Dir)) (*fixture, protocol.Status) {
	t.Helper()
	f := newFixture(t, taskOf(shellProcess("web", "exec sleep 1000")))
	f.start()
	f.waitStarted("web")
	s, err := client.ReadStatus(f.dir, task.RunID{Process: "web"})
	if err != nil {
		t.Fatal(err)
	}
	corrupt(f.dir)
	f.killLockHolder(f.dir.Lock())
	return f, s
}

func flipByte(t *testing.T, path string, at int64) {
	t.Helper()
	content, err := os.ReadFile(path)
	if err != nil {
		t.Fatal(err)
	}
	content[at] ^= 0x40
	if err := os.WriteFile(path, content, 0o640); err != nil {
		t.Fatal(err)
	}
}

// replaceWithNonRegular replaces a file with a non-empty directory, a named pipe, or a link to
// a regular file.
func replaceWithNonRegular(t *testing.T, path string, kind fs.FileMode) {
	t.Helper()
	if err := os.RemoveAll(path); err != nil {
		t.Fatal(err)
	}
	var err error
	switch kind {
	case fs.ModeDir:
		err = errors.Join(os.Mkdir(path, 0o750), os.WriteFile(filepath.Join(path, "text"), nil, 0o640))
	case fs.ModeNamedPipe:
		err = unix.Mkfifo(path, 0o640)
	case fs.ModeSymlink:
		err = errors.Join(os.WriteFile(path+".linked", nil, 0o640), os.Symlink(path+".linked", path))
	}
	if err != nil {
		t.Fatal(err)
	}
}

func TestQuarantine(t *testing.T) {
	needs.Time(t)
	needs.AnyUser(t)
	for name, c := range map[string]struct {
		corrupt  func(dir task.Dir)
		wantText string
	}{
		"flipped bit":         {func(dir task.Dir) { flipByte(t, dir.Journal(), 20) }, "damaged at offset 0"},
		"impossible record":   {func(dir task.Dir) { rewriteBoot(t, dir, ""); duplicateLastRecord(t, dir) }, "at offset "},
		"an empty task.json":  {func(dir task.Dir) { os.Truncate(dir.TaskJSON(), 0) }, "the file is empty"},
		"a garbled task.json": {func(dir task.Dir) { flipByte(t, dir.TaskJSON(), 0) }, "read the launched task"},
		"a task.json of none": {func(dir task.Dir) { replaceWithNonRegular(t, dir.TaskJSON(), fs.ModeDir) }, "task.json is not a regular file"},
		"directory":           {func(dir task.Dir) { replaceWithNonRegular(t, dir.Journal(), fs.ModeDir) }, "journal is not a regular file"},
		"a pipe":              {func(dir task.Dir) { replaceWithNonRegular(t, dir.Journal(), fs.ModeNamedPipe) }, "journal is not a regular file"},
		"a link":              {func(dir task.Dir) { replaceWithNonRegular(t, dir.Journal(), fs.ModeSymlink) }, "journal is not a regular file"},
	} {
		t.Run(name, func(t *testing.T) {
			f, run := newQuarantineFixture(t, c.corrupt)
			var status control.Status
			f.waitFor("the task is in quarantine", func() bool {
				response := f.request(control.PathStatus, "", http.StatusOK)
				if err := json.Unmarshal([]byte(response), &status); err != nil {
					t.Fatal(err)
				}
				return status.Quarantine != ""
			})
			if !strings.Contains(status.Quarantine, c.wantText) || status.State != nil {
				t.Errorf("quarantine: %q, state %v", status.Quarantine, status.State)
			}
			f.request(control.PathStop, `{"process":"web"}`, http.StatusConflict)
			if !proc.Alive(run.Pid, run.Start) {
				t.Error("quarantine stopped the process")
			}
			before, err := os.Lstat(f.dir.Journal())
			if err != nil {
				t.Fatal(err)
			}
			replaceWithNonRegular(t, filepath.Join(string(f.dir), QuarantinedJournal), fs.ModeDir) // an older one of that name is replaced
			f.killLockHolder(f.dir.Lock())                                                         // the next supervisor finds the same
			f.request(control.PathKill, `{"grace":"10s","reason":"enough"}`, http.StatusOK)
			finished := f.waitFinalRecord()
			if proc.Alive(run.Pid, run.Start) {
				t.Error("the task was killed, but its process is still running")
			}
			checkFinishedRecord(t, finished, machine.Killed, c.wantText, "enough")
			if kept, err := os.Lstat(filepath.Join(string(f.dir), QuarantinedJournal)); err != nil || kept.Mode() != before.Mode() {
				t.Errorf("the journal backup differs from the original: %v", err)
			}
		})
	}
}

// waitFinalRecord waits for a quarantined task and its shim to finish, and returns the last
// record.
func (f *fixture) waitFinalRecord() machine.Record {
	f.Helper()
	f.waitFor("the final journal is written", func() bool {
		entries := f.entries()
		if len(entries) == 0 {
			return false
		}
		_, ok := entries[len(entries)-1].Record.(machine.Finished)
		return ok
	})
	f.waitFor("the shim has exited", func() bool { pid, err := filelock.Holder(f.dir.ShimLock()); return err == nil && pid == 0 })
	entries := f.entries()
	return entries[len(entries)-1].Record
}

// duplicateLastRecord appends a copy of the journal's last record.
func duplicateLastRecord(t *testing.T, dir task.Dir) {
	t.Helper()
	content, err := os.ReadFile(dir.Journal())
	if err != nil {
		t.Fatal(err)
	}
	var last []byte
	for rest := content; len(rest) > 8; {
		n := 8 + int(rest[0])<<24 + int(rest[1])<<16 + int(rest[2])<<8 + int(rest[3])
		last, rest = rest[:n], rest[n:]
	}
	if err := os.WriteFile(dir.Journal(), append(bytes.Clone(content), last...), 0o640); err != nil {
		t.Fatal(err)
	}
}

// A supervisor may die while killing a quarantined task. The task never appears unstarted, and
// the original journal is the one kept.
func TestQuarantineDiesAtEveryPoint(t *testing.T) {
	needs.FullCheck(t)
	needs.Time(t)
	needs.AnyUser(t)
	for point := 1; point <= 8; point++ {
		for description, corrupt := range map[string]func(dir task.Dir){
			"journal":   func(dir task.Dir) { flipByte(t, dir.Journal(), 20) },
			"task.json": func(dir task.Dir) { flipByte(t, dir.TaskJSON(), 0) },
		} {
			t.Run(fmt.Sprint(description, point), func(t *testing.T) {
				t.Parallel()
				quarantineDies(t, point, corrupt)
			})
		}
	}
}

func quarantineDies(t *testing.T, point int, corrupt func(dir task.Dir)) {
	crashed := t.TempDir() + "/crashed"
	f := newFixture(t, taskOf(shellProcess("web", logRunScript+"exec sleep 1000")), "CRASH_AT="+fmt.Sprint(point), "CRASHED="+crashed)
	f.write(crashed, "") // not yet
	f.start()
	f.waitStarted("web")
	f.waitFor("the process reports", func() bool { return f.readFile("ran") != "" })
	corrupt(f.dir)
	before, err := os.ReadFile(f.dir.Journal())
	if err != nil {
		t.Fatal(err)
	}
	if err := os.Remove(crashed); err != nil {
		t.Fatal(err)
	}
	f.write(f.dir.Shutdown(), "grace=0\x00")
	f.killLockHolder(f.dir.Lock())
	f.waitFinalRecord()
	if ran := f.readFile("ran"); ran != "web/0\n" {
		t.Errorf("runs: %q", ran)
	}
	kept, err := os.ReadFile(filepath.Join(string(f.dir), QuarantinedJournal))
	if err != nil || !bytes.Equal(kept, before) {
		t.Errorf("the journal backup differs from the original (%d and %d bytes): %v", len(kept), len(before), err)
	}
}

// The same applies if the journal cannot be hard-linked.
func TestQuarantineWithDirectoryDiesAtEveryPoint(t *testing.T) {
	needs.FullCheck(t)
	needs.Time(t)
	needs.AnyUser(t)
	for point := 1; point <= 11; point++ {
		t.Run(fmt.Sprint(point), func(t *testing.T) {
			t.Parallel()
			f := newFixture(t, taskOf(shellProcess("web", logRunScript+"exec sleep 1000")), "CRASH_AT="+fmt.Sprint(point), "CRASHED="+t.TempDir()+"/crashed")
			replaceWithNonRegular(t, f.dir.Journal(), fs.ModeDir)
			f.write(f.dir.Shutdown(), "grace=0\x00")
			f.start()
			f.waitFinalRecord()
			if _, err := os.Lstat(filepath.Join(string(f.dir), QuarantinedJournal, "text")); err != nil || f.readFile("ran") != "" {
				t.Errorf("runs: %q; journal backup: %v", f.readFile("ran"), err)
			}
		})
	}
}

// A kill in quarantine honors the grace period, even across a supervisor crash. A second kill
// may shorten it.
func TestQuarantineKillHonorsGrace(t *testing.T) {
	needs.Time(t)
	needs.AnyUser(t)
	t.Parallel()
	const graceful = `trap 'echo polite >> "$HOME/told"; exit 0' TERM; touch "$HOME/up"; while :; do sleep 0.01; done`
	const ignoresTerm = `trap 'echo stubborn >> "$HOME/told"' TERM; touch "$HOME/up"; while :; do sleep 0.01; done`
	probe := func(request string) func(*fixture) {
		return func(f *fixture) { f.request(control.PathKill, request, http.StatusOK) }
	}
	for name, c := range map[string]struct {
		cmdline, output string
		kill, next      func(*fixture)
		atLeast         time.Duration
	}{
		"polite":       {cmdline: graceful, output: "polite\n", kill: probe(`{}`)},
		"over":         {cmdline: ignoresTerm, output: "stubborn\n", kill: probe(`{"grace":"3s"}`), atLeast: 3 * time.Second},
		"now":          {cmdline: graceful, output: "", kill: probe(`{"grace":0}`)},
		"shortened":    {cmdline: ignoresTerm, output: "stubborn\n", kill: probe(`{"grace":"1h"}`), next: probe(`{"grace":0}`)},
		"not extended": {cmdline: ignoresTerm, output: "stubborn\n", kill: probe(`{"grace":"3s"}`), next: probe(`{"grace":"1h"}`)},
		"supervisor dies": {
			cmdline: ignoresTerm, output: "stubborn\n", kill: probe(`{"grace":"3s"}`),
			next: func(f *fixture) { f.killLockHolder(f.dir.Lock()) }, atLeast: 2900 * time.Millisecond, // the file system's clock is coarse
		},
		"pending shutdown request": {cmdline: graceful, output: "polite\n", kill: func(f *fixture) {
			f.write(f.dir.Shutdown(), "grace=30000\x00")
			if err := unix.Kill(f.lockHolder(f.dir.ShimLock()), unix.SIGTERM); err != nil {
				f.Fatal(err)
			}
		}},
		"expired shutdown request": {cmdline: ignoresTerm, output: "", kill: func(f *fixture) {
			f.write(f.dir.Shutdown(), "grace=3600\x00")
			written := time.Now().Add(-2 * time.Hour)
			if err := os.Chtimes(f.dir.Shutdown(), written, written); err != nil {
				f.Fatal(err)
			}
			f.killLockHolder(f.dir.Lock()) // the next supervisor finds it
		}},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			f := newFixture(t, taskOf(shellProcess("web", c.cmdline)))
			f.start()
			f.waitFor("the process is up", func() bool { _, err := os.Stat(f.sandbox("up")); return err == nil })
			flipByte(t, f.dir.Journal(), 20)
			f.killLockHolder(f.dir.Lock())
			f.request(control.PathStatus, "", http.StatusOK)
			start := time.Now()
			c.kill(f)
			if c.next != nil {
				f.waitFor("the process receives the signal", func() bool { return f.readFile("told") != "" })
				c.next(f)
			}
			f.waitFinalRecord()
			if elapsed := time.Since(start); elapsed < c.atLeast || elapsed > 20*time.Second {
				t.Errorf("the kill took %v", elapsed)
			}
			if f.readFile("told") != c.output {
				t.Errorf("the process received %q, want %q", f.readFile("told"), c.output)
			}
		})
	}
}

// Without live processes, the kill does not wait for the grace period.
func TestQuarantineKillWithoutProcesses(t *testing.T) {
	needs.AnyUser(t)
	f := newFixture(t, taskOf(shellProcess("web", logRunScript+"exec sleep 1000")))
	replaceWithNonRegular(t, f.dir.Journal(), fs.ModeDir)
	f.start()
	f.request(control.PathKill, `{"grace":"1h"}`, http.StatusOK)
	f.waitFinalRecord()
	if f.readFile("ran") != "" {
		t.Errorf("runs: %q", f.readFile("ran"))
	}
}

// An exited run's leftover processes also get the grace period, even across a supervisor crash.
func TestQuarantineKillWaitsForOrphans(t *testing.T) {
	needs.AnyUser(t)
	f := newFixture(t, taskOf(shellProcess("web", `trap 'echo polite >> "$HOME/told"; exit 0' TERM
		setsid sh -c 'trap "" TERM; touch "$HOME/up"; until [ -e "$HOME/go" ]; do sleep 0.01; done; echo late >> "$HOME/told"' &
		while :; do sleep 0.01; done`)))
	f.start()
	f.waitFor("the process is up", func() bool { _, err := os.Stat(f.sandbox("up")); return err == nil })
	flipByte(t, f.dir.Journal(), 20)
	f.killLockHolder(f.dir.Lock())
	f.request(control.PathKill, `{"grace":"1h"}`, http.StatusOK)
	f.waitFor("the run exits", func() bool {
		s, err := client.ReadStatus(f.dir, task.RunID{Process: "web"})
		return err == nil && s.State == protocol.Ended && s.Orphans > 0
	})
	for range 10 { // after that the supervisor has had the notification
		f.request(control.PathStatus, "", http.StatusOK)
	}
	f.killLockHolder(f.dir.Lock())
	for range 10 {
		f.request(control.PathStatus, "", http.StatusOK)
	}
	f.write(f.sandbox("go"), "")
	f.waitFinalRecord()
	if f.readFile("told") != "polite\nlate\n" {
		t.Errorf("the process received %q", f.readFile("told"))
	}
}

func TestInvalidTaskDirectory(t *testing.T) {
	dir := task.Dir(t.TempDir())
	err := Run(t.Context(), Config{Dir: dir, ShimBinary: "/x", SupervisorBinary: "/y"})
	if want := "is not a task directory"; err == nil || !strings.Contains(err.Error(), want) {
		t.Errorf("got %v, want an error containing %s", err, want)
	}
	if _, err := os.Lstat(dir.Journal()); !errors.Is(err, os.ErrNotExist) {
		t.Errorf("a journal was created: %v", err)
	}
}

// A dead shim's leftover processes are not children of the next shim, and without cgroups
// nothing else tracks them.
func TestQuarantineAfterShimDies(t *testing.T) {
	needs.AnyUser(t)
	f := newFixture(t, taskOf(shellProcess("web", "setsid --fork sh -c 'echo $$ >pid.new; mv pid.new pid; exec sleep 1000'; exec sleep 1000")))
	f.editLaunch(func(l *task.Launch) { l.Groups = task.CgroupsNone })
	f.start()
	f.waitStarted("web")
	f.waitFor("the daemon starts", func() bool { _, err := os.Lstat(f.sandbox("pid")); return err == nil })
	daemon, err := strconv.Atoi(strings.TrimSpace(f.readFile("pid")))
	if err != nil {
		t.Fatal(err)
	}
	stat, err := proc.ReadStat(daemon)
	if err != nil {
		t.Fatal(err)
	}
	shimPid, supervisorPid := f.lockHolder(f.dir.ShimLock()), f.lockHolder(f.dir.Lock())
	pause(t, shimPid) // it starts no other supervisor
	f.kill(supervisorPid)
	f.kill(shimPid)
	flipByte(t, f.dir.Journal(), 20)
	f.start()
	f.request(control.PathKill, `{"grace":"0s"}`, http.StatusOK)
	f.waitFinalRecord()
	if proc.Alive(daemon, stat.Start) {
		t.Error("the task was killed, but its daemon is still running")
	}
}
