package cgroup

import (
	"errors"
	"os"
	"path"
	"syscall"
	"testing"
	"time"

	"github.com/dewarhq/dewar/test/support/needs"
	"github.com/dewarhq/dewar/test/support/wait"
)

// The last processes of a task leave ctl/, unless a sibling cgroup needs the parent's
// controllers.
func TestMoveOutOfCtlDisablesControllers(t *testing.T) {
	needs.Root(t)
	h := testHost(t)
	if h.Mode != V2 {
		t.Skip(needs.Prefix + "v2")
	}
	own := path.Join(h.Own[UnifiedKey], "dewar-step-out-"+itoa(int64(os.Getpid())))
	mkdirs(t, own)
	t.Cleanup(func() { wait.RemoveCgroup(t, own) })
	for _, controller := range defaultControllers {
		if err := enableController(h.Own[UnifiedKey], controller); err != nil {
			t.Fatal(err)
		}
	}
	tr := Open(Location{Mode: V2, Unified: path.Join(own, taskGroupName("a task"))})
	t.Cleanup(func() { removeTree(t, tr) })
	mkdirs(t, tr.location.Unified)
	s := startPayload(t, tr.All(), "sleep") // stands in for the shim and the supervisor
	mustWrite(t, own+"/cgroup.procs", itoa(int64(s.Process.Pid)))
	if err := tr.Create(s.Process.Pid); err != nil {
		t.Fatal(err)
	}
	if err := tr.moveToParent(s.Process.Pid); !errors.Is(err, syscall.EBUSY) {
		t.Fatalf("moveToParent: got %v, want EBUSY", err)
	}
	if err := tr.Task().Remove(timeoutContext(t, time.Minute)); err != nil {
		t.Fatal(err)
	}
	mkdirs(t, own+"/other")
	mustWrite(t, own+"/other/memory.max", "1073741824")
	if err := tr.disableAndMoveToParent(s.Process.Pid); !errors.Is(err, syscall.EBUSY) {
		t.Errorf("with a sibling cgroup: got %v, want EBUSY", err)
	}
	if text, err := readFile(own + "/other/memory.max"); text != "1073741824" || err != nil {
		t.Errorf("the sibling's limit is %s, %v", text, err)
	}
	if err := os.Remove(own + "/other"); err != nil {
		t.Fatal(err)
	}
	if err := tr.disableAndMoveToParent(); !errors.Is(err, syscall.EBUSY) {
		t.Errorf("with a foreign process in ctl: %v", err)
	}
	if err := tr.disableAndMoveToParent(s.Process.Pid); err != nil {
		t.Fatal(err)
	}
	if err := tr.Remove(timeoutContext(t, time.Minute)); err != nil || tr.Exists() {
		t.Errorf("the tree was not removed: %v", err)
	}
	if here, err := tr.OwnGroupProcs(); err != nil || len(here) != 1 {
		t.Errorf("in our own group: %v, %v", here, err)
	}
	if err := s.Process.Signal(syscall.SIGKILL); err != nil {
		t.Error(err)
	}
	s.waitKilled(t)
}

// MoveOutOfCtl ignores a process that has exited.
func TestMoveOutOfCtlIgnoresExitedProcess(t *testing.T) {
	tr := newTestTree(t)
	s := startPayload(t, tr.All(), "sleep")
	if err := tr.Ctl().Create(); err != nil {
		t.Fatal(err)
	}
	if err := s.Process.Signal(syscall.SIGKILL); err != nil {
		t.Fatal(err)
	}
	s.waitKilled(t)
	if err := tr.MoveOutOfCtl(s.Process.Pid); err != nil {
		t.Error(err)
	}
}
