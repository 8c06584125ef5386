package cgroup

import (
	"errors"
	"os"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/dewarhq/dewar/test/support/needs"
	"github.com/dewarhq/dewar/test/support/wait"
)

func mustLimit(t *testing.T, g Group, l Limits) {
	t.Helper()
	unapplied, err := g.Limit(l)
	if err != nil {
		t.Fatal(err)
	}
	if len(unapplied) > 0 {
		t.Logf("not applied: %v", unapplied)
	}
}

// needController skips the test if the controller cannot be used.
func needController(t *testing.T, controller string) {
	t.Helper()
	if fact := testHost(t).Controllers[controller]; !fact.Usable {
		t.Skipf("needs: the %s controller: %s", controller, fact.Reason)
	}
}

// A rejected limit yields an error with the file, value and errno. An unsupported limit is an
// error if it was requested.
func TestLimitErrors(t *testing.T) {
	needs.Repeat(t, needs.InOtherGuests)
	needController(t, "cpu")
	tr := newTestTree(t)
	g := tr.Process("web")
	if err := g.Create(); err != nil {
		t.Fatal(err)
	}
	if testHost(t).Controllers["cpu"].Hierarchy == V1 {
		mustLimit(t, tr.Task(), Limits{CPUHard: 1})
		_, err := g.Limit(Limits{CPUHard: 2})
		if !errors.Is(err, syscall.EINVAL) || !strings.Contains(err.Error(), `write "200000" to `+g.v1("cpu")+"/cpu.cfs_quota_us: invalid argument") {
			t.Errorf("quota above the parent's: got error %v", err)
		}
	}
	_, err := g.Limit(Limits{IORead: 1 << 20, IOPath: "/proc"})
	if err == nil || !strings.Contains(err.Error(), "/proc") {
		t.Errorf("I/O limit without a disk: got error %v", err)
	}
	if _, err := tr.Process("other").Limit(Limits{Pids: 1, Defaults: map[Resource]bool{Pids: true}}); !errors.Is(err, os.ErrNotExist) {
		t.Errorf("missing cgroup: got error %v", err)
	}
	if _, err := g.Limit(Limits{RAM: -1}); err == nil {
		t.Error("a negative limit was accepted")
	}
}

func TestLimitBelowUse(t *testing.T) {
	needs.Repeat(t, needs.InOtherGuests)
	needController(t, "memory")
	needController(t, "pids")
	tr := newTestTree(t)
	g := tr.Process("web")
	if err := g.Create(); err != nil {
		t.Fatal(err)
	}
	none := int64(0)
	mustLimit(t, g, Limits{RAM: 256 << 20, Swap: &none, Defaults: map[Resource]bool{Swap: true}})
	s := startPayload(t, g, "eat 67108864")
	var below *BelowUsageError
	_, err := g.Limit(Limits{RAM: 16 << 20, Swap: &none, Defaults: map[Resource]bool{Swap: true}})
	if !errors.As(err, &below) {
		t.Fatalf("16 MB limit with 64 MB in use: got error %v, want a BelowUsageError", err)
	}
	if below.Resource != RAM {
		t.Errorf("Resource = %v, want %v", below.Resource, RAM)
	}
	if below.Used < 64<<20 {
		t.Errorf("Used = %v, want at least %v", below.Used, 64<<20)
	}
	if below.Requested != 16<<20 {
		t.Errorf("Requested = %v, want %v", below.Requested, 16<<20)
	}
	t.Log(err)
	if _, err = g.Limit(Limits{RAM: 256 << 20, Pids: 1, Swap: &none, Defaults: map[Resource]bool{Swap: true}}); !errors.As(err, &below) || below.Resource != Pids {
		t.Errorf("pids limit below the thread count: got error %v", err)
	}
	if counts, err := g.OOM(); err != nil || counts.Kills > 0 {
		t.Errorf("the limit killed: %+v, %v", counts, err)
	}
	if err := g.Kill(timeoutContext(t, time.Minute)); err != nil {
		t.Fatal(err)
	}
	s.waitKilled(t)
}

// The limit for pids stops a fork bomb, and the group's usage shows it.
func TestPidsLimitHolds(t *testing.T) {
	needController(t, "pids")
	tr := newTestTree(t)
	g := tr.Process("bomb")
	if err := g.Create(); err != nil {
		t.Fatal(err)
	}
	mustLimit(t, g, Limits{Pids: 40})
	s := startPayload(t, g, "bomb")
	wait.Until(t, "the bomb to reach the limit", func() bool {
		u, err := g.Usage()
		if err != nil {
			t.Fatal(err)
		}
		// The kernel counts a fork before it rejects it, so pids.current can briefly exceed the
		// limit by one for each process. Only a reading of exactly 40 ends the wait.
		if u.Pids > 2*40 || u.PidsLimit != 40 {
			t.Fatalf("usage: %+v", u)
		}
		return u.Pids == 40
	})
	if err := g.Kill(timeoutContext(t, time.Minute)); err != nil {
		t.Fatal(err)
	}
	s.waitKilled(t)
}
