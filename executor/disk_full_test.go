package executor

import (
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"syscall"
	"testing"
	"time"

	mesos "github.com/mesos/mesos-go/api/v1/lib"
	"golang.org/x/sys/unix"

	"github.com/dewarhq/dewar/executor/session"
	"github.com/dewarhq/dewar/supervisor/journal"
	"github.com/dewarhq/dewar/task"
	"github.com/dewarhq/dewar/task/health"
	"github.com/dewarhq/dewar/test/support/load"
	"github.com/dewarhq/dewar/test/support/needs"
	"github.com/dewarhq/dewar/test/support/programs"
)

// newSmallDiskFixture returns a fixture on a small file system of its own. It runs the test once more in a mount
// namespace; in the outer run the result is nil.
func newSmallDiskFixture(t *testing.T) *fixture {
	needs.Root(t)
	const inside = "DEWAR_TEST_SMALL_DISK"
	if os.Getenv(inside) == "" {
		cmd := exec.Command(os.Args[0], "-test.run=^"+strings.ReplaceAll(t.Name(), "/", "$/^")+"$", "-test.v", "-test.timeout=5m")
		cmd.Env = append(os.Environ(), inside+"=1", "DEWAR_BIN="+programs.Dir(t))
		cmd.SysProcAttr = &syscall.SysProcAttr{Cloneflags: syscall.CLONE_NEWNS}
		if out, err := cmd.CombinedOutput(); err != nil {
			t.Fatalf("%v\n%s", err, out)
		}
		return nil
	}
	if err := unix.Mount("", "/", "", unix.MS_REC|unix.MS_PRIVATE, ""); err != nil {
		t.Fatal(err)
	}
	dir := t.TempDir()
	if err := unix.Mount("tight", dir, "tmpfs", 0, "size=4m,mode=755"); err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() {
		if err := unix.Unmount(dir, unix.MNT_DETACH); err != nil {
			t.Error(err)
		}
	})
	f := newFixture(t)
	for i, v := range f.env {
		f.env[i] = strings.ReplaceAll(v, string(f.dir), dir)
	}
	f.dir = task.Dir(dir)
	return f
}

// fillDisk fills the fixture's file system completely.
func (f *fixture) fillDisk() {
	f.Helper()
	load.FillDisk(f, filepath.Join(string(f.dir), "filling"))
}

// On a full disk the final updates are recorded in the session's reserve.
func TestFullDisk(t *testing.T) {
	f := newSmallDiskFixture(t)
	if f == nil {
		return
	}
	f.start()
	f.waitForSubscriptions(1)
	f.launch("t1", "sleep 1000")
	f.waitForState("t1", mesos.TASK_RUNNING)
	f.fillDisk()
	f.kill("t1", time.Minute)
	f.waitForState("t1", mesos.TASK_KILLED)
	f.waitForExit()
	f.checkStates(mesos.TASK_STARTING, mesos.TASK_RUNNING, mesos.TASK_KILLED)
}

// The session outlasts its reserve. Rejected launches stand in for the updates of a long outage,
// which are limited to one per second.
func TestSessionOnFullDisk(t *testing.T) {
	needs.Time(t)
	f := newSmallDiskFixture(t)
	if f == nil {
		return
	}
	f.startTask(budgetAssignment(time.Hour))
	f.fillDisk()
	for i := range 100 {
		id := fmt.Sprint("extra", i)
		f.launch(id, strings.Repeat(":;", 2000))
		f.waitForState(id, mesos.TASK_FAILED)
	}
	f.setHung(true)
	request := f.waitForRequest(0).Restart.Value()
	f.replyUntil(health.RestartReply{Request: request.ID, Unlisted: true}, "the reply is recorded", f.hasStep("deferred"))
	f.waitForSummary("the task is unlisted", func(s health.Summary) bool { return !s.Listed })

	f.killSupervisor()
	f.waitForSubscriptions(2)
	f.setHung(false)
	f.waitForRun(1)
	f.kill("t1", time.Minute)
	f.waitForState("t1", mesos.TASK_KILLED)
	f.waitForExit()

	recorded := session.New(session.Rules{})
	if err := journal.Read(f.dir.Session(), recorded.Replay); err != nil {
		t.Fatal(err)
	}
	if got, want := recorded.State().Reported, len(f.states("t1")); got != want {
		t.Errorf("%d updates are recorded, but the agent has received %d", got, want)
	}
	f.checkReserveIsReleased()
}

// A task without enough disk space is LOST, so that it may run on another host.
func TestLaunchOnFullDisk(t *testing.T) {
	f := newSmallDiskFixture(t)
	if f == nil {
		return
	}
	f.start()
	f.waitForSubscriptions(1)
	f.fillDisk()
	f.launch("t1", "sleep 1000")
	if u := f.waitForState("t1", mesos.TASK_LOST); !strings.Contains(u.GetMessage(), "no space left") {
		t.Errorf("unexpected message %q", u.GetMessage())
	}
	f.waitForExit()
}
