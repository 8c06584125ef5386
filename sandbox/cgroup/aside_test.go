package cgroup

import (
	"errors"
	"os"
	"path"
	"syscall"
	"testing"
	"time"

	"github.com/dewarhq/dewar/test/needs"
)

// The last processes of a task leave ctl/, unless another group in their own group gets its
// controllers from there.
func TestStepOut(t *testing.T) {
	needs.Root(t)
	h := host(t)
	if h.Mode != V2 {
		t.Skip(needs.Prefix + "v2")
	}
	own := path.Join(h.Own[""], "dewar-step-out-"+itoa(int64(os.Getpid())))
	mkdirs(t, own)
	t.Cleanup(func() {
		if err := os.Remove(own); err != nil {
			t.Error(err)
		}
	})
	for _, word := range wanted {
		if err := enable(h.Own[""], word); err != nil {
			t.Fatal(err)
		}
	}
	tr := Open(Place{Mode: V2, Unified: path.Join(own, top("a task"))})
	t.Cleanup(func() { removeTree(t, tr) })
	mkdirs(t, tr.place.Unified)
	s := start(t, tr.All(), "sleep") // it stands for shim and supervisor
	put(t, own+"/cgroup.procs", itoa(int64(s.Process.Pid)))
	if err := tr.Make(s.Process.Pid); err != nil {
		t.Fatal(err)
	}
	if err := tr.stepBack(s.Process.Pid); !errors.Is(err, syscall.EBUSY) {
		t.Fatalf("there is nothing to step out for: %v", err)
	}
	if err := tr.Task().Remove(within(t, time.Minute)); err != nil {
		t.Fatal(err)
	}
	mkdirs(t, own+"/other")
	put(t, own+"/other/memory.max", "1073741824")
	if err := tr.stepOut(s.Process.Pid); !errors.Is(err, syscall.EBUSY) {
		t.Errorf("with another group beside: %v", err)
	}
	if text, err := readFile(own + "/other/memory.max"); text != "1073741824" || err != nil {
		t.Errorf("the other's limit is %s, %v", text, err)
	}
	if err := os.Remove(own + "/other"); err != nil {
		t.Fatal(err)
	}
	if err := tr.stepOut(); !errors.Is(err, syscall.EBUSY) {
		t.Errorf("with a foreign process in ctl: %v", err)
	}
	if err := tr.stepOut(s.Process.Pid); err != nil {
		t.Fatal(err)
	}
	if err := tr.Remove(within(t, time.Minute)); err != nil || tr.Exists() {
		t.Errorf("it stays: %v", err)
	}
	if here, err := tr.OwnGroupProcs(); err != nil || len(here) != 1 {
		t.Errorf("in our own group: %v, %v", here, err)
	}
	if err := s.Process.Signal(syscall.SIGKILL); err != nil {
		t.Error(err)
	}
	s.dies(t)
}

// A process that is moved by MoveOutOfCtl may have ended meanwhile.
func TestStepHomeOfTheDead(t *testing.T) {
	tr := tree(t)
	s := start(t, tr.All(), "sleep")
	if err := tr.Ctl().Make(); err != nil {
		t.Fatal(err)
	}
	if err := s.Process.Signal(syscall.SIGKILL); err != nil {
		t.Fatal(err)
	}
	s.dies(t)
	if err := tr.MoveOutOfCtl(s.Process.Pid); err != nil {
		t.Error(err)
	}
}
