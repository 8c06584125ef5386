package launch

import (
	"testing"

	"github.com/dewarhq/dewar/sandbox/cgroup"
	"github.com/dewarhq/dewar/task"
)

func TestChooseCgroups(t *testing.T) {
	none := hostInfo{mode: cgroup.None, reason: "no group can be made in /sys/fs/cgroup: permission denied"}
	shared := hostInfo{mode: cgroup.V2, ownCgroup: "/sys/fs/cgroup/login", foreignProcs: []int{10}}
	many := hostInfo{mode: cgroup.V2, ownCgroup: "/g", foreignProcs: []int{1, 2, 3, 4, 5, 6, 7}}
	for name, c := range map[string]struct {
		isolation Isolation
		host      hostInfo
		groups    task.CgroupMode
		reason    string
		err       string
	}{
		"auto, v2":            {IsolationAuto, hostInfo{mode: cgroup.V2}, task.CgroupsExclusive, "", ""},
		"auto, hybrid":        {IsolationAuto, hostInfo{mode: cgroup.Hybrid}, task.CgroupsAuto, "", ""},
		"auto, none":          {IsolationAuto, none, task.CgroupsNone, none.reason, ""},
		"auto, a shell":       {IsolationAuto, shared, task.CgroupsNone, "cannot create child cgroups in /sys/fs/cgroup/login: it contains unrelated process 10", ""},
		"auto, many":          {IsolationAuto, many, task.CgroupsNone, "cannot create child cgroups in /g: it contains unrelated processes 1, 2, 3, 4, 5 and 2 more", ""},
		"cgroup, v2":          {IsolationCgroup, hostInfo{mode: cgroup.V2}, task.CgroupsExclusive, "", ""},
		"none, v2":            {IsolationNone, hostInfo{mode: cgroup.V2}, task.CgroupsNone, "the task was started with --isolation=none", ""},
		"cgroup, v1":          {IsolationCgroup, hostInfo{mode: cgroup.V1}, task.CgroupsNested, "", ""},
		"cgroup, unavailable": {IsolationCgroup, none, "", "", "--isolation=cgroup requires cgroups: " + none.reason + "; run \"dewar doctor\" for a fix"},
		"cgroup, shared":      {IsolationCgroup, shared, "", "", "--isolation=cgroup requires cgroups: cannot create child cgroups in /sys/fs/cgroup/login: it contains unrelated process 10; run \"dewar doctor\" for a fix"},
		"none, unavailable":   {IsolationNone, none, task.CgroupsNone, "the task was started with --isolation=none", ""},
	} {
		t.Run(name, func(t *testing.T) {
			groups, reason, err := chooseCgroups(c.isolation, c.host)
			gotErr := ""
			if err != nil {
				gotErr = err.Error()
			}
			if groups != c.groups || reason != c.reason || gotErr != c.err {
				t.Errorf("got %q, %q, %q; want %q, %q, %q", groups, reason, gotErr, c.groups, c.reason, c.err)
			}
		})
	}
}

func TestParseIsolation(t *testing.T) {
	for text, want := range map[string]Isolation{"": IsolationAuto, "auto": IsolationAuto, "none": IsolationNone, "cgroup": IsolationCgroup, "Cgroup": ""} {
		if got, err := ParseIsolation(text); got != want || (err == nil) != (want != "") {
			t.Errorf("ParseIsolation(%q) = %q, %v; want %q", text, got, err, want)
		}
	}
}

// A process that belongs to a task never leaves it for a scope.
func TestNeedsScope(t *testing.T) {
	for _, h := range []hostInfo{{mode: cgroup.None}, {mode: cgroup.V2, foreignProcs: []int{1}}} {
		if !h.needsScope() {
			t.Errorf("%+v: needsScope = false, want true", h)
		}
		h.inTask = true
		if h.needsScope() {
			t.Errorf("%+v: needsScope = true inside a task, want false", h)
		}
	}
	if (hostInfo{mode: cgroup.V2}).needsScope() {
		t.Error("needsScope = true in a dedicated cgroup, want false")
	}
}
