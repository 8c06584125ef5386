package supervisor

import (
	"net/http"
	"testing"
	"time"

	"github.com/dewarhq/dewar/sandbox/cgroup"
	"github.com/dewarhq/dewar/supervisor/machine"
	"github.com/dewarhq/dewar/task"
	"github.com/dewarhq/dewar/test/support/needs"
)

// findLeafScript sets $leaf to the shell's leaf in the unified hierarchy.
const findLeafScript = `for leaf in /sys/fs/cgroup/unified /sys/fs/cgroup; do
	leaf=$leaf$(sed -n s/^0:://p /proc/self/cgroup)
	[ ! -e "$leaf/cgroup.procs" ] || break
done
`

// Whatever a run has done to its leaf, the next run can start.
func TestCgroupsDamaged(t *testing.T) {
	needs.Repeat(t, needs.InViews|needs.InV2Guest)
	requireCgroups(t)
	for name, c := range map[string]struct {
		corrupt     string
		controllers bool // the test needs controllers on v2
		root        bool
		fails       bool
	}{
		"killed":      {corrupt: `echo 1 > $leaf/cgroup.kill; sleep 1000`, fails: true},
		"controllers": {corrupt: `mkdir $leaf/x && echo $$ > $leaf/x/cgroup.procs && echo +pids > $leaf/cgroup.subtree_control`, controllers: true},
		"frozen":      {corrupt: `mkdir $leaf/../p-elsewhere && echo $$ > $leaf/../p-elsewhere/cgroup.procs && echo 1 > $leaf/cgroup.freeze`, root: true},
	} {
		t.Run(name, func(t *testing.T) {
			if u := cgroupPlace(t); u.Unified == "" || c.controllers && u.Mode != cgroup.V2 {
				t.Skip(needs.Prefix + "a unified hierarchy with what it takes")
			}
			if c.controllers {
				requireCgroups(t, "pids")
			}
			if c.root {
				needs.Root(t)
			}
			a := shellProcess("a", findLeafScript+`[ $DEWAR_RUN -gt 0 ] || { `+c.corrupt+`; exit; }; touch ran`)
			a.Daemon, a.MaxFailures, a.MinDuration = true, 3, task.Duration(time.Millisecond)
			a.Cmdline += "; sleep 1000"
			f := newFixture(t, taskOf(a))
			f.start()
			first := f.waitForExit(task.RunID{Process: "a", Run: 0})
			if failed := first.State == machine.RunFailed; failed != c.fails {
				t.Errorf("the first run: %+v", first)
			}
			f.waitFor("the second run starts", func() bool { return fileExists(f.sandbox("ran")) })
			if second := f.lastRun("a"); second.Run != 1 {
				t.Errorf("recovery took until %+v", second)
			}
			f.request("/v1/kill", `{"grace":0}`, http.StatusOK)
			f.waitFinished()
			f.checkNoCgroups()
		})
	}
}

// cgroupPlace returns where a test task's cgroups would be created.
func cgroupPlace(t *testing.T) cgroup.Location {
	t.Helper()
	host, err := cgroup.Detect()
	if err != nil {
		t.Fatal(err)
	}
	place, err := host.Locate(t.Name())
	if err != nil {
		t.Fatal(err)
	}
	return place
}
