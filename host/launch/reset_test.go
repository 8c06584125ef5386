package launch

import (
	"errors"
	"os"
	"strings"
	"testing"
	"time"

	"github.com/dewarhq/dewar/supervisor/journal"
	"github.com/dewarhq/dewar/supervisor/machine"
	"github.com/dewarhq/dewar/task"
	"github.com/dewarhq/dewar/taskdir"
)

// newKilledTask returns a finished task whose journal contains the given kill records.
func newKilledTask(t *testing.T, kills ...machine.Record) task.Dir {
	t.Helper()
	dir, err := CreateDir(t.TempDir(), newLaunch("t"), addNothing)
	if err != nil {
		t.Fatal(err)
	}
	j, err := journal.Open(dir.Journal(), journal.Options{}, func([]byte) error { return nil })
	if err != nil {
		t.Fatal(err)
	}
	records := append([]machine.Record{machine.Created{ID: "t", Name: "t", Format: machine.JournalFormat}, machine.Attached{BootID: "before"}}, kills...)
	records = append(records, machine.Cleaning{Result: machine.Killed}, machine.Finalizing{}, machine.Clearing{}, machine.Cleared{}, machine.Finished{State: machine.Killed})
	for i, r := range records {
		if err := j.Append(journal.Ordinary, machine.Encode(uint64(i+1), machine.Instant{Boot: 1, Wall: 1}, r)); err != nil {
			t.Fatal(err)
		}
	}
	if err := j.Close(); err != nil {
		t.Fatal(err)
	}
	return dir
}

// A task stopped only by a host shutdown can be reset, which removes the stored stop request. A
// task that was also killed for another reason stays finished.
func TestReset(t *testing.T) {
	down := machine.KillRequested{By: "a test", Shutdown: true}
	dir := newKilledTask(t, down)
	if err := (&taskdir.StopRequest{By: "a test", At: time.Now(), Shutdown: true}).Write(dir); err != nil {
		t.Fatal(err)
	}
	if err := Reset(dir); err != nil {
		t.Fatal(err)
	}
	v, err := taskdir.Read(dir)
	if err != nil {
		t.Fatalf("read the task: %v", err)
	}
	if v.State.State != machine.Active {
		t.Errorf("state = %v, want %v", v.State.State, machine.Active)
	}
	if !v.Unsupervised() {
		t.Error("Unsupervised() = false, want true")
	}
	if !v.Rebooted {
		t.Error("Rebooted = false, want true")
	}
	if v.State.PreviousKill == nil {
		t.Error("PreviousKill = nil, want the kill request of the shutdown")
	}
	if v.Quarantine != nil {
		t.Errorf("Quarantine = %+v, want nil", v.Quarantine)
	}
	if _, err := os.Lstat(dir.Shutdown()); !errors.Is(err, os.ErrNotExist) {
		t.Errorf("the stop request was not removed: %v", err)
	}
	for name, dir := range map[string]task.Dir{"active task": dir, "task also killed by a user": newKilledTask(t, down, machine.KillRequested{By: "anna"})} {
		if err := Reset(dir); err == nil || !strings.Contains(err.Error(), "not stopped by a host shutdown") {
			t.Errorf("%s: got %v, want an error that there was no host shutdown", name, err)
		}
	}
}

// A task that is killed after a host shutdown stopped it cannot be reset.
func TestKeepStopped(t *testing.T) {
	dir := newKilledTask(t, machine.KillRequested{By: "a test", Shutdown: true})
	if err := KeepStopped(dir, ""); err != nil {
		t.Fatal(err)
	}
	v, err := taskdir.Read(dir)
	if err != nil {
		t.Fatalf("read the task: %v", err)
	}
	if v.State.State != machine.Killed {
		t.Errorf("state = %v, want %v", v.State.State, machine.Killed)
	}
	if v.State.EndedByShutdown() {
		t.Error("State.EndedByShutdown() = true, want false")
	}
	if v.State.Since.Wall != 1 {
		t.Errorf("State.Since.Wall = %v, want 1", v.State.Since.Wall)
	}
	if len(v.Problems) > 0 {
		t.Errorf("Problems = %v, want none", v.Problems)
	}
	if err := Reset(dir); err == nil || !strings.Contains(err.Error(), "not stopped by a host shutdown") {
		t.Errorf("Reset: got %v, want a rejection", err)
	}
}

// Two merged stop requests count as a shutdown only if both do.
func TestShutdownMergesRequests(t *testing.T) {
	for name, c := range map[string]struct {
		first, second taskdir.StopRequest
		shutdown      bool
	}{
		"twice":                         {taskdir.StopRequest{Grace: time.Minute, Shutdown: true}, taskdir.StopRequest{Grace: time.Second, Shutdown: true}, true},
		"user second, later deadline":   {taskdir.StopRequest{Grace: time.Second, Shutdown: true}, taskdir.StopRequest{Grace: time.Minute}, false},
		"user first":                    {taskdir.StopRequest{Grace: time.Minute}, taskdir.StopRequest{Grace: time.Second, Shutdown: true}, false},
		"user second, earlier deadline": {taskdir.StopRequest{Grace: time.Minute, Shutdown: true}, taskdir.StopRequest{}, false},
		"user first, long grace period": {taskdir.StopRequest{Grace: time.Hour}, taskdir.StopRequest{Grace: time.Second, Shutdown: true}, false},
	} {
		dir, err := CreateDir(t.TempDir(), newLaunch("t"), addNothing)
		if err != nil {
			t.Fatal(err)
		}
		for _, w := range []taskdir.StopRequest{c.first, c.second} {
			w.At = testTime
			if err := Shutdown(dir, w); err != nil {
				t.Fatal(err)
			}
		}
		if w, err := taskdir.ReadStopRequest(dir); err != nil || w.Shutdown != c.shutdown || w.Grace != min(c.first.Grace, c.second.Grace) {
			t.Errorf("%s: ReadStopRequest = %+v, %v; want Shutdown = %t", name, w, err, c.shutdown)
		}
	}
}
