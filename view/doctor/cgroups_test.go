package doctor

import (
	"errors"
	"io/fs"
	"strings"
	"testing"

	"golang.org/x/sys/unix"

	"github.com/dewarhq/dewar/sandbox/cgroup"
	"github.com/dewarhq/dewar/sandbox/disk"
)

const (
	noSwap  = "Filename\t\t\t\tType\t\tSize\t\tUsed\t\tPriority\n"
	oneSwap = noSwap + "/dev/vdb                                partition\t1048572\t\t0\t\t-2\n"
)

// v2Host returns a modern host with a delegated cgroup.
func v2Host() host {
	h := host{release: "6.1.0-18-amd64", procSwaps: noSwap, hasFile: func(string) bool { return false }}
	h.Host = cgroup.Host{Mode: cgroup.V2, Own: map[string]string{cgroup.UnifiedKey: "/sys/fs/cgroup/app.slice"}, Controllers: map[string]cgroup.ControllerStatus{}}
	for _, name := range []string{"cpu", "memory", "pids", "io", "cpuset", "freezer"} {
		h.Controllers[name] = cgroup.ControllerStatus{Usable: true, Hierarchy: cgroup.V2}
	}
	return h
}

func v2HostWith(change func(*host)) host {
	h := v2Host()
	change(&h)
	return h
}

// v1Host returns a host without a v2 hierarchy.
func v1Host() host {
	h := host{release: "4.9.0-19-amd64", procSwaps: oneSwap, hasFile: func(string) bool { return false }}
	h.Host = cgroup.Host{Mode: cgroup.V1, Own: map[string]string{"memory": "/nowhere/memory"}, Controllers: map[string]cgroup.ControllerStatus{
		"memory": {Usable: true, Hierarchy: cgroup.V1},
		"pids":   {Reason: "no hierarchy with it is mounted"},
	}}
	return h
}

func TestCgroupFacts(t *testing.T) {
	denied := "no group can be made in /sys/fs/cgroup: permission denied"
	for name, c := range map[string]struct {
		fact   Fact
		state  State
		detail string // expected substring of the description
		remedy string // expected substring of the remedy; empty if there is none
	}{
		"v2":                    {v2Host().checkMode(), OK, "v2, current cgroup is /sys/fs/cgroup/app.slice", ""},
		"a user under systemd":  {v2HostWith(func(h *host) { h.Mode, h.Reason, h.systemd = cgroup.None, denied, true }).checkMode(), Bad, denied, "systemd-run --user --scope -p Delegate=yes"},
		"a user without it":     {v2HostWith(func(h *host) { h.Mode, h.Reason = cgroup.None, denied }).checkMode(), Bad, denied, "have root delegate a cgroup"},
		"root, nothing mounted": {v2HostWith(func(h *host) { h.Mode, h.root = cgroup.None, true }).checkMode(), Bad, "none: ", "mount a writable cgroup file system"},
		"no foreign processes":  {v2Host().checkForeignProcs(), OK, "no other process", ""},
		"a shell":               {v2HostWith(func(h *host) { h.foreignProcs = []int{42} }).checkForeignProcs(), Bad, "cgroup /sys/fs/cgroup/app.slice contains 1 unrelated process: [42]", "mkdir -p /sys/fs/cgroup/app.slice/others"},
		"a shell, root":         {v2HostWith(func(h *host) { h.foreignProcs, h.root, h.unified = []int{42}, true, "/sys/fs/cgroup" }).checkForeignProcs(), Bad, "[42]", "mkdir -p /sys/fs/cgroup/dewar && sh -c 'echo $$ > /sys/fs/cgroup/dewar/cgroup.procs && exec"},
		"a shell, systemd":      {v2HostWith(func(h *host) { h.foreignProcs, h.systemd = []int{42}, true }).checkForeignProcs(), Bad, "[42]", "systemd-run --user"},
		"another PID namespace": {v2HostWith(func(h *host) { h.foreignProcs = []int{0} }).checkForeignProcs(), Bad, "another PID namespace", "mkdir"},
		"an agent, v1":          {v1Host().checkMesosAgent(), OK, "--launcher=linux", ""},
		"an agent, v2":          {v2HostWith(func(h *host) { h.systemd = true }).checkMesosAgent(), OK, "--launcher=posix --no-systemd_enable_support; executors", ""},
		"a Clusterd agent":      {v2Host().checkMesosAgent(), OK, "--agent_subsystems=cpu,memory --no-systemd_enable_support", ""},
		"an agent, hybrid":      {v2HostWith(func(h *host) { h.Mode = cgroup.Hybrid }).checkMesosAgent(), OK, "Clusterd's agent does not start", ""},
		"an agent, no systemd":  {v2Host().checkMesosAgent(), OK, "not enforced", ""},
		"kill, by version":      {v2Host().checkKill(), OK, "atomically", ""},
		"kill, by file":         {v2HostWith(func(h *host) { h.release, h.hasFile = "5.4.0", func(f string) bool { return f == "cgroup.kill" } }).checkKill(), OK, "atomically", ""},
		"kill, too old":         {v2HostWith(func(h *host) { h.release = "5.10.0-28-amd64" }).checkKill(), Warn, "5.10.0-28-amd64", "5.14"},
		"kill, v1":              {v1Host().checkKill(), Warn, "no unified hierarchy", "mkdir -p /sys/fs/cgroup/unified && mount -t cgroup2"},
		"kill, not writable":    {v2HostWith(func(h *host) { h.Own, h.unified = nil, "/sys/fs/cgroup" }).checkKill(), Warn, "hierarchy at /sys/fs/cgroup is not writable", "delegate"},
		"pause":                 {v2Host().checkFreezer(), OK, "cgroup.freeze", ""},
		"pause, none":           {v1Host().checkFreezer(), Warn, "no freezer", "5.2"},
		"OOM":                   {v2Host().checkOOM(), OK, "v2", ""},
		"OOM, old v1":           {v1Host().checkOOM(), Warn, "4.9.0-19-amd64", "4.13"},
		"OOM, no controller":    {v2HostWith(func(h *host) { h.Controllers["memory"] = cgroup.ControllerStatus{} }).checkOOM(), Warn, "without the memory controller", "controller memory"},
		"no swap":               {v2Host().checkSwapAccounting(), OK, "no swap", ""},
		"swap, counted":         {v2HostWith(func(h *host) { h.procSwaps, h.hasFile = oneSwap, func(string) bool { return true } }).checkSwapAccounting(), OK, "memory.swap.max", ""},
		"swap, not counted":     {v1Host().checkSwapAccounting(), Warn, "not accounted", "swapaccount=1"},
		"PSI":                   {pressureFact([]byte("some avg10=0.00 avg60=0.00 avg300=0.00 total=0\n"), nil), OK, "reported", ""},
		"PSI, switched off":     {pressureFact(nil, &fs.PathError{Op: "read", Path: "/proc/pressure/cpu", Err: unix.EOPNOTSUPP}), Warn, "operation not supported", "psi=1"},
		"PSI, not built":        {pressureFact(nil, fs.ErrNotExist), Warn, "does not report pressure", "CONFIG_PSI"},
		"PSI, off by default":   {pressureFact(nil, fs.ErrNotExist), Warn, "does not report pressure", "psi=1"},
		"a quota":               {quotaFact(disk.Support{Project: true, Type: "xfs"}, nil), OK, "project quotas on xfs", ""},
		"quota, root exempt":    {quotaFact(disk.Support{Project: true, Bypass: true, Type: "ext4"}, nil), OK, "not limited", ""},
		"no quota":              {quotaFact(disk.Support{Type: "tmpfs", Reason: "/x is on tmpfs"}, nil), Warn, "periodic scans", "/x is on tmpfs"},
		"quota, error":          {quotaFact(disk.Support{}, errors.New("statfs failed")), Warn, "statfs failed", ""},
	} {
		checkFact(t, name, c.fact, c.state, c.detail, c.remedy)
	}
}

func checkFact(t *testing.T, name string, f Fact, state State, detail, remedy string) {
	t.Helper()
	if f.State != state || !strings.Contains(f.Detail, detail) || !strings.Contains(f.Remedy, remedy) || (f.Remedy == "") != (remedy == "") {
		t.Errorf("%s: got %+v, want %s, %q, %q", name, f, state, detail, remedy)
	}
}

func TestControllerRemedies(t *testing.T) {
	absent := cgroup.ControllerStatus{Reason: "no hierarchy with it is mounted"}
	unlisted := cgroup.ControllerStatus{Hierarchy: cgroup.V2, Reason: "/sys/fs/cgroup/app.slice/cgroup.controllers does not list it"}
	denied := cgroup.ControllerStatus{Hierarchy: cgroup.V1, Reason: "no group can be made in /sys/fs/cgroup/pids: permission denied"}
	const header = "#subsys_name\thierarchy\tnum_cgroups\tenabled\n"
	for name, c := range map[string]struct {
		controller  string
		fact        cgroup.ControllerStatus
		procCgroups string
		remedy      string
	}{
		"not enabled":            {"cpuset", unlisted, header + "cpuset\t0\t40\t1\n", "writing +cpuset to cgroup.subtree_control"},
		"of a v1 hierarchy":      {"cpu", unlisted, header + "cpu\t2\t1\t1\nio\t3\t1\t1\ncpuacct\t2\t1\t1\n", "mount -t cgroup -o cpu,cpuacct none DIR"},
		"memory, off at boot":    {"memory", unlisted, header + "memory\t0\t1\t0\n", "cgroup_enable=memory"},
		"io, off at boot":        {"io", absent, header + "blkio\t0\t1\t0\n", "without cgroup_disable=blkio"},
		"not delegated":          {"pids", denied, header + "pids\t8\t1\t1\n", "have root delegate a cgroup"},
		"not built":              {"pids", absent, header, "mount -t cgroup -o pids none DIR"},
		"memory, not permitted":  {"memory", denied, header + "memory\t4\t1\t1\n", "have root delegate a cgroup"},
		"memory, in v1, unseen":  {"memory", absent, header + "memory\t4\t1\t1\n", "mount -t cgroup -o memory none DIR"},
		"without /proc/cgroups,": {"io", unlisted, "", "writing +io to"},
	} {
		h := v2HostWith(func(h *host) { h.Controllers[c.controller], h.procCgroups = c.fact, c.procCgroups })
		for _, f := range h.checkControllers() {
			if isTarget := f.Name == "controller "+c.controller; isTarget != (f.State == Warn) || isTarget && !strings.Contains(f.Remedy, c.remedy) {
				t.Errorf("%s: got %+v, want %q", name, f, c.remedy)
			}
		}
	}
}

// Without cgroups, nothing is reported about their features, because it might not hold for the
// cgroups that the remedy creates.
func TestEvaluateWithoutCgroups(t *testing.T) {
	facts := v2HostWith(func(h *host) { h.Mode, h.Reason = cgroup.None, "permission denied" }).evaluate()
	if len(facts) != 1 || facts[0].State != Bad {
		t.Errorf("got %+v, want one bad fact", facts)
	}
}
