package status

import (
	"strings"
	"testing"

	"github.com/dewarhq/dewar/supervisor/machine"
)

func TestReasonNamesHostProblems(t *testing.T) {
	s := newLargeTask(true)
	expect := func(want string) {
		t.Helper()
		s.recordStatus()
		if got := formatStatus(&s.lastStatus); !strings.Contains(got, want) {
			t.Errorf("got %s, want %q in it", got, want)
		}
	}
	s.apply(machine.PauseRequested{By: "root"}) // a ready task has no reason
	s.m.SetDiskFull(true)
	expect("the disk is full")
	s.apply(machine.Unkillable{Processes: []machine.UnkillableProcess{{Pid: 7, Command: "db --password secret", Channel: "io_schedule"}, {Pid: 8}}})
	expect("a process survives SIGKILL: process 7 (db) is blocked in the kernel in io_schedule (and 1 more); restore")
}

func TestReasonNamesFailingCheckOnFullDisk(t *testing.T) {
	s := &simulator{}
	s.command(`task {"name":"web","processes":[{"name":"p","cmdline":"x","checks":[{"name":"liveness","tcp":{"port":"80"}}]}]}`)
	s.command("started p")
	s.m.SetDiskFull(true)
	s.command("probe p/liveness fail reason=connection_refused")
	const want = "the disk is full, and check p/liveness is failing: connection refused"
	if got := formatStatus(&s.lastStatus); !strings.Contains(got, want) {
		t.Errorf("got %s, want %q in it", got, want)
	}
}
