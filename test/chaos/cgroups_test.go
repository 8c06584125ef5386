package chaos

import (
	"context"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"strings"
	"sync"
	"syscall"
	"testing"
	"time"

	"github.com/moby/sys/mountinfo"
	"golang.org/x/sys/unix"

	"github.com/dewarhq/dewar/internal/inotify"
	"github.com/dewarhq/dewar/sandbox"
	"github.com/dewarhq/dewar/sandbox/cgroup"
	"github.com/dewarhq/dewar/supervisor/journal"
	"github.com/dewarhq/dewar/supervisor/machine"
	"github.com/dewarhq/dewar/test/support/needs"
	"github.com/dewarhq/dewar/test/support/wait"
)

// waitTimeout limits every wait.
var waitTimeout = func() time.Duration {
	if inGuest() {
		return 3 * time.Minute
	}
	return 2 * time.Minute // other lanes run at the same time
}()

// inGuest reports whether the test runs in an emulated, and therefore slow, guest.
func inGuest() bool {
	switch os.Getenv("DEWAR_LANE") {
	case "", "root", "user":
		return false
	}
	return true
}

// scaleForGuest returns the number of repetitions: n on the host, fewer in a guest.
func scaleForGuest(n int) int {
	if inGuest() {
		return max(1, n/8)
	}
	return n
}

// detectHost describes the available cgroups. If necessary it first moves the test process into
// its own cgroup.
var detectHost = sync.OnceValues(func() (cgroup.Host, error) {
	h, err := cgroup.Detect()
	if err != nil {
		return h, err
	}
	// A v2 cgroup that enables controllers for its children must not contain processes.
	if others, err := h.ForeignProcs(); err != nil || len(others) == 0 {
		return h, err
	}
	place, err := h.Locate("the tests")
	if err == nil {
		err = cgroup.Open(place).Create(os.Getpid())
	}
	return h, err
})

// hasCgroups reports whether tasks get cgroups on this host.
func hasCgroups(t testing.TB) bool {
	t.Helper()
	h, err := detectHost()
	if err != nil {
		t.Fatal(err)
	}
	return h.Mode != cgroup.None
}

// hasController reports whether a controller can limit tasks.
func hasController(t testing.TB, controller string) bool {
	t.Helper()
	h, err := detectHost()
	if err != nil {
		t.Fatal(err)
	}
	return h.Controllers[controller].Usable
}

// requireCgroups skips the test unless tasks get cgroups with these controllers.
func requireCgroups(t testing.TB, controllers ...string) {
	t.Helper()
	h, err := detectHost()
	if err != nil {
		t.Fatal(err)
	}
	if h.Mode == cgroup.None {
		t.Skip(needs.Prefix + "cgroups: " + h.Reason)
	}
	for _, c := range controllers {
		if !hasController(t, c) {
			t.Skip(needs.Prefix + "the controller " + c + ": " + h.Controllers[c].Reason)
		}
	}
}

// cgroups returns the directories of the task's cgroups, one for each hierarchy.
func (f *fixture) cgroups() (dirs []string) {
	f.t.Helper()
	g, found, err := sandbox.ReadCgroups(f.dir())
	if err != nil || !found || !g.Used() {
		f.t.Fatalf("the task has no cgroups: %+v, %v", g, err)
	}
	if g.Location.Unified != "" {
		dirs = append(dirs, g.Location.Unified)
	}
	for _, dir := range g.Location.V1 {
		dirs = append(dirs, dir)
	}
	return dirs
}

// cgroupProcs returns the processes in and below the task's cgroups, except for its shim and
// supervisor, which are in ctl.
func (f *fixture) cgroupProcs() []string { return listProcs(f.cgroups()) }

func listProcs(dirs []string) (procs []string) {
	for _, dir := range dirs {
		err := filepath.WalkDir(dir, func(path string, e fs.DirEntry, err error) error {
			if err != nil || !e.IsDir() {
				return nil // it has just been removed
			}
			if path == filepath.Join(dir, "ctl") {
				return filepath.SkipDir
			}
			pids, err := os.ReadFile(filepath.Join(path, "cgroup.procs"))
			if err == nil && len(pids) > 0 {
				procs = append(procs, fmt.Sprintf("%s: %s", path, strings.ReplaceAll(string(pids), "\n", " ")))
			}
			return nil
		})
		if err != nil {
			panic(err) // impossible: the function returns no error
		}
	}
	return procs
}

// observation is the result of watchJournal.
type observation struct {
	state    machine.TaskState
	lost     bool
	problems []string
	err      error
}

// watchJournal follows the journal until the task has finished. As soon as a record reports a
// lost run or the finished task, it checks that no process is alive.
func (f *fixture) watchJournal() <-chan observation {
	f.t.Helper()
	dirs, path := f.cgroups(), f.dir().Journal()
	observed := make(chan observation, 1)
	events, _, err := inotify.Open(path, unix.IN_MODIFY)
	if err != nil {
		f.t.Fatal(err)
	}
	go func() {
		obs := observation{}
		obs.err = errors.Join(obs.follow(path, dirs, events), events.Close())
		observed <- obs
	}()
	return observed
}

func (obs *observation) follow(path string, dirs []string, events *inotify.Watcher) error {
	r, err := journal.NewReader(path)
	if err != nil {
		return err
	}
	defer r.Close()
	ctx, cancel := context.WithTimeout(context.Background(), waitTimeout)
	defer cancel()
	for {
		payload, err := r.Next()
		if err == io.EOF {
			if _, err := events.Wait(ctx, time.Time{}); err != nil {
				return err
			}
			continue
		}
		if err != nil {
			return err
		}
		e, err := machine.Decode(payload)
		if err != nil {
			return err
		}
		if obs.handle(e.Record, dirs) {
			return nil
		}
	}
}

// handle checks one record and reports whether it was the last.
func (obs *observation) handle(r machine.Record, dirs []string) bool {
	end, isEnd := r.(machine.Ended)
	finish, isFinish := r.(machine.Finished)
	lost := isEnd && end.State == machine.RunLost
	if !lost && !isFinish {
		return false
	}
	if alive := listProcs(dirs); alive != nil {
		obs.problems = append(obs.problems, fmt.Sprintf("processes were alive at the record %s: %s", machine.TypeOf(r), strings.Join(alive, "; ")))
	}
	obs.lost = obs.lost || lost
	obs.state = finish.State
	return isFinish
}

// waitForCleanup waits for the shim and the supervisor of a finished task to exit. On v2 the
// commands then remove the cgroup that contained those.
func (f *fixture) waitForCleanup() {
	f.t.Helper()
	wait.UntilWithin(f.t, waitTimeout, "the shim and the supervisor to exit", func() bool { return f.shimPID() == 0 && f.supervisorPID() == 0 })
	if code, out := f.dewar("wait", f.id); code > 4 {
		f.t.Errorf("dewar wait: exit status %d: %s", code, out)
	}
}

// checkNoLeaks fails the test if a finished task has left processes, cgroups, mounts or locks.
func (f *fixture) checkNoLeaks() {
	f.t.Helper()
	f.waitForCleanup()
	if leaked := f.leakedProcesses(); leaked != nil {
		f.t.Errorf("leaked processes: %s", strings.Join(leaked, "; "))
	}
	f.checkNoCgroups()
	mounts, err := mountinfo.GetMounts(nil)
	if err != nil {
		f.t.Fatal(err)
	}
	for _, m := range mounts {
		if strings.Contains(fmt.Sprint(*m), f.root) { // as the source, the target or in an option
			f.t.Errorf("leaked mount: %+v", *m)
		}
	}
}

// checkNoCgroups fails the test if the task's cgroups still exist after a command has waited
// for the task.
func (f *fixture) checkNoCgroups() {
	f.t.Helper()
	for _, dir := range f.cgroups() {
		if _, err := os.Lstat(dir); !errors.Is(err, syscall.ENOENT) {
			f.t.Errorf("%s still exists: %v", dir, err)
		}
	}
}
