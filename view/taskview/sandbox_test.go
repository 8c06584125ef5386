package taskview

import (
	"errors"
	"strings"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"

	"github.com/dewarhq/dewar/sandbox"
	"github.com/dewarhq/dewar/sandbox/cgroup"
	"github.com/dewarhq/dewar/sandbox/disk"
	"github.com/dewarhq/dewar/supervisor/machine"
	"github.com/dewarhq/dewar/task"
	"github.com/dewarhq/dewar/taskdir"
)

func TestFormatLimits(t *testing.T) {
	for want, r := range map[string]task.Resources{
		"": {},
		"cpu=0.5 cpu_hard=2 ram=128MB ram_soft=64MB swap=1GB pids=100 io.weight=50 io.read=10MB io.write=1KB cpuset=0-3,7 disk=5GB": {
			CPU: 0.5, CPUHard: 2, RAM: 128 << 20, RAMSoft: 64 << 20, Swap: 1 << 30, Pids: 100,
			IO: &task.IO{Weight: 50, Read: 10 << 20, Write: 1 << 10}, CPUSet: "0-3,7", Disk: 5 << 30},
	} {
		if got := FormatLimits(r); got != want {
			t.Errorf("got %q, want %q", got, want)
		}
	}
}

func TestDescribeOOM(t *testing.T) {
	for want, o := range map[string]*machine.OOM{
		"": nil,
		"out of memory (process limit 64.0 MB, peak 63.9 MB)":                 {Limit: machine.LevelProcess, Bytes: 64 << 20, Peak: 67004006, Kills: 1},
		"out of memory (task limit, 3 processes killed)":                      {Limit: machine.LevelTask, Kills: 3},
		"out of memory (host memory or a parent cgroup's limit, peak 1.0 GB)": {Limit: machine.LevelMachine, Peak: 1 << 30, Kills: 1},
		"hog ran out of memory":                                               {Limit: machine.LevelTask, Victim: "hog"},
	} {
		if got := DescribeOOM(o); got != want {
			t.Errorf("got %q, want %q", got, want)
		}
	}
	oomKilled := machine.Run{Run: 1, State: machine.RunFailed, Exit: new(int), OOMKilled: &machine.SurvivedOOM{OOM: machine.OOM{Limit: machine.LevelTask, Kills: 1}}}
	if got := RunNote(&oomKilled); got != "exit status 0, a child process was killed earlier: out of memory (task limit)" {
		t.Errorf("RunNote = %q", got)
	}
	run := machine.Run{State: machine.RunFailed, Signal: 9, OOM: &machine.OOM{Limit: machine.LevelTask, Bytes: 1 << 20, Kills: 1}}
	const want = "signal 9 (KILL), out of memory (task limit 1.0 MB)"
	if got := RunNote(&run); got != want {
		t.Errorf("got %q, want %q", got, want)
	}
}

// constrainedView returns a task that is paused and resized, and has a disk limit and an
// unkillable process.
func constrainedView() *taskdir.View {
	return &taskdir.View{
		ID: "t", Dir: "/tasks/t",
		Cgroups: &sandbox.Cgroups{Location: cgroup.Location{Mode: cgroup.Hybrid, Unified: "/sys/fs/cgroup/unified/dewar-1"},
			Unapplied: []cgroup.Unapplied{{Resource: cgroup.Swap, Reason: "no such file"}}},
		Disk: &sandbox.DiskUsage{Usage: disk.Usage{Bytes: 5 << 20, Finished: time.Unix(95, 0)}, Limit: 1 << 30},
		State: machine.State{
			ID: "t", State: machine.Active, Since: seconds(10),
			Pause:      &machine.PauseRequest{PauseRequested: machine.PauseRequested{By: "uid 0 (root)"}, At: seconds(90)},
			Resized:    map[string]task.Resources{"": {RAM: 1 << 20}, "web": {CPU: 2}},
			Unkillable: []machine.UnkillableProcess{{Pid: 7, Command: "cat /mnt/x", State: "D", Channel: "request_wait_answer"}},
			Counts:     machine.Counts{Processes: 1, Live: 1, Runs: 1},
		},
	}
}

func TestStatusOfConstrainedTask(t *testing.T) {
	const want = `task t  ACTIVE, for 1m30s
! process 7 (cat /mnt/x) was killed but has not exited, state D, blocked in the kernel in request_wait_answer
directory    /tasks/t
paused       by uid 0 (root), 10s ago
cgroups      hybrid, /sys/fs/cgroup/unified/dewar-1
resized      the task: ram=1MB
resized      process web: cpu=2
not applied  swap: no such file
disk         5.0 MB of 1.0 GB, measured 5s ago
processes    1: 1 running; 1 run
`
	v := constrainedView()
	v.Shim, v.Supervisor = 0, 0
	s := NewStatus(v, time.Unix(100, 0))
	s.Trouble = nil
	if diff := cmp.Diff(want, s.Text(seconds(100))); diff != "" {
		t.Errorf("-want +got:\n%s", diff)
	}
	if list := List([]Status{s}, time.Unix(100, 0), func(_ *Status, line string) string { return line }); !strings.Contains(list, "paused; 1 running") || !strings.Contains(list, "! t: process 7 (cat /mnt/x)") {
		t.Errorf("the list:\n%s", list)
	}
}

func TestDescribeDiskUsage(t *testing.T) {
	d := sandbox.DiskUsage{Usage: disk.Usage{Bytes: 5 << 20, Finished: time.Unix(95, 0)}, Limit: 1 << 30, Quota: &disk.Quota{ID: 7, Mount: "/m"}}
	for now, want := range map[int64]string{
		95:  "5.0 MB of 1.0 GB, from project quota 7 on /m",
		100: "5.0 MB of 1.0 GB, from project quota 7 on /m, 5s ago",
	} {
		if got := describeDiskUsage(&d, seconds(now)); got != want {
			t.Errorf("got %q, want %q", got, want)
		}
	}
}

func TestEnvironmentNotes(t *testing.T) {
	want := []string{"not applied: swap: no such file", "limits were changed for the task: ram=1MB", "limits were changed for process web: cpu=2"}
	if diff := cmp.Diff(want, EnvironmentNotes(constrainedView())); diff != "" {
		t.Errorf("-want +got:\n%s", diff)
	}
	v := constrainedView()
	v.Cgroups, v.State.Resized = &sandbox.Cgroups{Reason: "not permitted"}, nil
	if diff := cmp.Diff([]string{"no cgroups, so limits are not enforced: not permitted"}, EnvironmentNotes(v)); diff != "" {
		t.Errorf("-want +got:\n%s", diff)
	}
	v.Cgroups, v.Announced = nil, new(string)
	if diff := cmp.Diff([]string{"not announced in ZooKeeper: " + unannouncedReason}, EnvironmentNotes(v)); diff != "" {
		t.Errorf("-want +got:\n%s", diff)
	}
	if notes := EnvironmentNotes(&taskdir.View{Quarantine: errors.New("no")}); notes != nil {
		t.Errorf("got notes %q for an empty view, want none", notes)
	}
}

func TestFormatSandboxRecords(t *testing.T) {
	var out strings.Builder
	formatter := &RecordFormatter{}
	for _, r := range []machine.Record{
		machine.PauseRequested{By: "uid 0"}, machine.UnpauseRequested{By: "uid 0"},
		machine.ResizeRequested{By: "uid 0", Limits: task.Resources{Pids: 5}},
		machine.ResizeRequested{By: "uid 0", Process: "web", Limits: task.Resources{CPU: 1}},
		machine.DiskExceeded{Used: 2048, Allowed: 1024}, machine.Denied{Reason: "no"},
		machine.Unkillable{Processes: []machine.UnkillableProcess{{Pid: 1, Command: "x"}}}, machine.Unkillable{},
		machine.OOMKilled{RunID: task.RunID{Process: "web"}, OOM: machine.OOM{Limit: machine.LevelProcess, Bytes: 1 << 20, Kills: 2}},
	} {
		if line, ok := formatter.Line(seconds(1), r); ok {
			out.WriteString(line + "\n")
		}
	}
	const want = `pause requested by uid 0
unpause requested by uid 0
limits of the task changed by uid 0: pids=5
limits of web changed by uid 0: cpu=1
disk limit exceeded: sandbox and logs use 2.0 KB of 1.0 KB
the task's environment could not be created: no
process 1 (x) was killed but has not exited
web/0 is still running, but a child process was killed: out of memory (process limit 1.0 MB, 2 processes killed)
`
	if diff := cmp.Diff(want, out.String()); diff != "" {
		t.Errorf("-want +got:\n%s", diff)
	}
}
