package why

import (
	"fmt"
	"os"
	"slices"
	"strings"
	"testing"

	"github.com/dewarhq/dewar/sandbox/cgroup"
	"github.com/dewarhq/dewar/supervisor/machine"
	"github.com/dewarhq/dewar/task"
	"github.com/dewarhq/dewar/taskdir"
	"github.com/dewarhq/dewar/taskdir/usage"
)

func TestPortHintIgnoresOtherNumbers(t *testing.T) {
	wanted, other := listenOnAnyPort(t), listenOnAnyPort(t)
	for _, format := range []string{
		"%d:M 22 Dec 2026 10:00:00.111 # Warning: Could not create server TCP listening socket *:%d: bind: Address already in use",
		"main.go:%d: listen tcp :%d: bind: address already in use",
		"[%d] Error: listen EADDRINUSE: address already in use :::%d",
		"%d#1: bind() to [::]:%d failed (98: Address in use)",
		"[%d] [ERROR] Can't connect to ('127.0.0.1', %d)",
		"[%d] HINT:  Is another postmaster already running on port %d?",
		"%d Web server failed to start. Port %d was already in use.",
		"main.go:%d: cannot bind to shop.example:%d: address already in use",
	} {
		line := fmt.Sprintf(format, other, wanted)
		if got := diagnoseResource(&taskdir.View{}, "web", line); !strings.HasPrefix(got, fmt.Sprintf("port %d is in use", wanted)) {
			t.Errorf("%s\nhint: %q", line, got)
		}
	}
}

func TestMissingFileExplainsOnlyAnExit(t *testing.T) {
	const missing = "a.conf: No such file or directory"
	for _, c := range []struct {
		exit machine.Ended
		want bool
	}{
		{machine.Ended{Exit: new(1), Tail: missing}, true},
		{machine.Ended{Exit: new(1), Tail: "optional.conf: No such file or directory\nlogin rejected"}, false},
		{machine.Ended{Signal: 9, Tail: missing}, false},
	} {
		c.exit.State = machine.RunFailed
		v := finishedTask(t, webTask, machine.Failed, run("web", c.exit))
		v.Launch.SourceFile = "web.yaml"
		v.Launch.SourceDir = t.TempDir()
		must(t, os.WriteFile(v.Launch.SourceDir+"/a.conf", nil, 0o600))
		got := Explain(v, AllProcesses, TaskAndHost)
		if strings.Contains(got.String(), "hint:") != c.want || len(got.Report().Tails) != 1 {
			t.Errorf("want a hint: %v, and one tail; got %+v", c.want, got)
		}
	}
}

func TestOOMVictimComesFirst(t *testing.T) {
	killed := func(oom machine.OOM) machine.Ended {
		return machine.Ended{State: machine.RunFailed, Signal: 9, OOM: &oom}
	}
	v := writeTask(t, "processes: [{name: web, cmdline: x, restart: always}, {name: db, cmdline: x, restart: always}]", task.Launch{},
		slices.Concat(run("web", killed(machine.OOM{Victim: "db"})), run("db", killed(machine.OOM{Kills: 1}))))
	if got := Explain(v, AllProcesses, TaskOnly); !strings.HasPrefix(got.Report().Causes[0], "db ran out of memory") {
		t.Errorf("got\n%s", got)
	}
}

func TestCacheIsNotALeak(t *testing.T) {
	using := func(unreclaimable int64) usage.Reading {
		return usage.Reading{Usage: cgroup.Usage{Memory: 99 << 20, MemoryLimit: 100 << 20, Unreclaimable: unreclaimable << 20}}
	}
	got := describeResources(usage.Sample{Processes: []usage.Process{{Name: "db", Reading: using(4)}, {Name: "api", Reading: using(96)}}}, "")
	if len(got) != 2 || got[0].exhausted || !got[1].exhausted || !strings.Contains(got[0].Text, "(4%), plus 95.0 MB of reclaimable cache") {
		t.Errorf("got %+v", got)
	}
}
