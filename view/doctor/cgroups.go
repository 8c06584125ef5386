package doctor

import (
	"cmp"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"github.com/moby/sys/mountinfo"

	"github.com/dewarhq/dewar/internal/text"
	"github.com/dewarhq/dewar/sandbox/cgroup"
)

// host holds the inputs of the cgroup checks.
type host struct {
	cgroup.Host
	root         bool
	systemd      bool
	foreignProcs []int
	unified      string                 // cgroup2 mount point, if any
	procCgroups  string                 // /proc/cgroups
	procSwaps    string                 // /proc/swaps
	release      string                 // kernel release
	hasFile      func(name string) bool // whether a control file exists in our v2 cgroup or in a child
}

func checkCgroups() []Fact {
	detected, err := cgroup.Detect()
	if err != nil {
		return []Fact{badFact("cgroup mode", err.Error(), "mount /proc and /sys/fs/cgroup")}
	}
	h := host{Host: detected, root: os.Geteuid() == 0, release: kernelRelease()}
	_, err = os.Stat("/run/systemd/system")
	h.systemd = err == nil
	h.foreignProcs, err = detected.ForeignProcs(os.Getpid())
	if err != nil {
		return []Fact{badFact("cgroup strangers", err.Error(), "")}
	}
	if swaps, err := os.ReadFile("/proc/swaps"); err == nil {
		h.procSwaps = string(swaps)
	}
	h.unified, err = findMountPoint("cgroup2")
	if err != nil {
		return []Fact{badFact("cgroup mode", err.Error(), "mount /proc")}
	}
	if data, err := os.ReadFile("/proc/cgroups"); err == nil {
		h.procCgroups = string(data)
	}
	h.hasFile = func(name string) bool { return existsInCgroupOrChild(detected.Own[cgroup.UnifiedKey], name) }
	return append(h.evaluate(), pressureFact(os.ReadFile("/proc/pressure/cpu")))
}

// evaluate returns the cgroup facts. If no cgroups are available, it returns only the mode.
func (h host) evaluate() []Fact {
	facts := []Fact{h.checkMode()}
	if h.Mode == cgroup.None {
		return facts
	}
	facts = append(facts, h.checkControllers()...)
	return append(facts, h.checkForeignProcs(), h.checkKill(), h.checkFreezer(), h.checkOOM(), h.checkSwapAccounting(), h.checkMesosAgent())
}

// findMountPoint returns the first mount point of a file system type, or "" if there is none.
func findMountPoint(fsType string) (string, error) {
	mounts, err := mountinfo.GetMounts(mountinfo.FSTypeFilter(fsType))
	if err != nil || len(mounts) == 0 {
		return "", err
	}
	return mounts[0].Mountpoint, nil
}

// existsInCgroupOrChild reports whether a file exists in a cgroup or in its first child. The
// root cgroup lacks many files.
func existsInCgroupOrChild(dir, name string) bool {
	if dir == "" {
		return false
	}
	if _, err := os.Stat(filepath.Join(dir, name)); err == nil {
		return true
	}
	entries, err := os.ReadDir(dir)
	if err != nil {
		return false
	}
	for _, e := range entries {
		if e.IsDir() {
			_, err := os.Stat(filepath.Join(dir, e.Name(), name))
			return err == nil
		}
	}
	return false
}

// delegationRemedy explains how to obtain writable cgroups.
func (h host) delegationRemedy() string {
	switch {
	case h.root:
		return "mount a writable cgroup file system at /sys/fs/cgroup (a container needs a writable cgroup mount)"
	case h.systemd:
		return "start a systemd user instance so that dewar run can request a scope: log in with ssh or machinectl shell, or run loginctl enable-linger; to create a scope manually: systemd-run --user --scope -p Delegate=yes dewar run …"
	}
	return "have root delegate a cgroup: create one in /sys/fs/cgroup, chown it and its cgroup.procs, cgroup.threads and cgroup.subtree_control to your user, and move your shell into it (if cgroup2 is mounted with nsdelegate, delegation stops at a cgroup namespace boundary)"
}

func (h host) checkMode() Fact {
	if h.Mode == cgroup.None {
		return badFact("cgroup mode", "none: "+h.Reason, h.delegationRemedy())
	}
	path := h.Own[cgroup.UnifiedKey]
	for _, name := range []string{"memory", "freezer", "pids"} {
		path = cmp.Or(path, h.Own[name])
	}
	detail := string(h.Mode)
	if path != "" {
		detail += ", current cgroup is " + path
	}
	return okFact("cgroup mode", detail)
}

// missingControllerEffects describes what does not work without each controller.
var missingControllerEffects = map[string]string{
	"cpu":    "cpu is not applied, and tasks that set cpu_hard are rejected",
	"memory": "tasks that set ram, ram_soft or swap are rejected, and OOM kills are not detected",
	"pids":   "tasks that set pids are rejected, and fork bombs are not contained",
	"io":     "io.weight is not applied, and tasks that set io.read or io.write are rejected",
	"cpuset": "tasks that set cpuset are rejected",
}

func (h host) checkControllers() (facts []Fact) {
	for _, name := range []string{"cpu", "memory", "pids", "io", "cpuset"} {
		c, title := h.Controllers[name], "controller "+name
		if c.Usable {
			facts = append(facts, okFact(title, "usable, on "+string(c.Hierarchy)))
			continue
		}
		facts = append(facts, warnFact(title, "not usable: "+c.Reason, missingControllerEffects[name]+"; "+h.controllerRemedy(name, c)))
	}
	return facts
}

// controllerRemedy explains how to make a controller usable. /proc/cgroups shows its hierarchy
// and whether it was disabled at boot.
func (h host) controllerRemedy(name string, c cgroup.ControllerStatus) string {
	v1 := name
	if name == "io" {
		v1 = "blkio"
	}
	hierarchy, enabled := "", ""
	var entries [][]string
	for line := range strings.Lines(h.procCgroups) {
		f := strings.Fields(line)
		if len(f) != 4 {
			continue
		}
		entries = append(entries, f)
		if f[0] == v1 {
			hierarchy, enabled = f[1], f[3]
		}
	}
	var comounted []string // all controllers of this hierarchy, since they can only be mounted together
	for _, f := range entries {
		if f[1] == hierarchy {
			comounted = append(comounted, f[0])
		}
	}
	switch {
	case enabled == "0" && name == "memory":
		return "boot with cgroup_enable=memory, and without cgroup_disable=memory"
	case enabled == "0":
		return "boot without cgroup_disable=" + v1
	case c.Hierarchy == cgroup.V1: // it exists, but we lack permission
		return h.delegationRemedy()
	case hierarchy != "" && hierarchy != "0":
		return "the controller's v1 hierarchy is not mounted: run mount -t cgroup -o " + strings.Join(comounted, ",") + " none DIR, or boot with systemd.unified_cgroup_hierarchy=1"
	case c.Hierarchy == cgroup.V2 && strings.Contains(h.Own[cgroup.UnifiedKey], "/user@"):
		return `to delegate it to users, run "sudo systemctl edit user@.service", set Delegate=yes under [Service], and reboot`
	case c.Hierarchy == cgroup.V2:
		return "enable the controller by writing +" + name + " to cgroup.subtree_control in each parent cgroup (with systemd, set Delegate=yes and remove it from DisableControllers=)"
	}
	return "run mount -t cgroup -o " + v1 + " none DIR, or use a kernel built with this controller"
}

// checkForeignProcs reports other processes in our cgroup, which prevent it from being
// subdivided.
func (h host) checkForeignProcs() Fact {
	const name = "cgroup strangers"
	if len(h.foreignProcs) == 0 {
		return okFact(name, "no other process prevents creating child cgroups")
	}
	detail := fmt.Sprintf("cgroup %s contains %s: %v", h.Own[cgroup.UnifiedKey], text.Count(len(h.foreignProcs), "unrelated process"), h.foreignProcs[:min(len(h.foreignProcs), 10)])
	if slices.Contains(h.foreignProcs, 0) {
		detail += " (0 is a process in another PID namespace)"
	}
	return badFact(name, detail, h.exclusiveCgroupRemedy())
}

// exclusiveCgroupRemedy explains how to start dewar in a dedicated cgroup.
func (h host) exclusiveCgroupRemedy() string {
	own := h.Own[cgroup.UnifiedKey]
	switch {
	case h.systemd && !h.root:
		return h.delegationRemedy()
	case h.root && own != h.unified:
		return fmt.Sprintf("run dewar in a dedicated cgroup: mkdir -p %[1]s/dewar && sh -c 'echo $$ > %[1]s/dewar/cgroup.procs && exec dewar run …'", filepath.Dir(own))
	}
	return fmt.Sprintf("run dewar in a dedicated cgroup: mkdir -p %[1]s/others %[1]s/dewar; move each process in %[1]s with echo PID > %[1]s/others/cgroup.procs; "+
		"enable the required controllers, e.g. echo '+memory +pids' > %[1]s/cgroup.subtree_control; then run sh -c 'echo $$ > %[1]s/dewar/cgroup.procs && exec dewar run …'", own)
}

// checkMesosAgent reports the flags that a Mesos agent needs on this host. Mesos supports only
// cgroup v1 up to version 1.11; its fork Clusterd also supports v2.
func (h host) checkMesosAgent() Fact {
	const name = "mesos agent"
	const clusterd = "; with Clusterd, --launcher=linux --isolation=cgroups/cpu,cgroups/mem --agent_subsystems=cpu,memory --no-systemd_enable_support also works, but limits only whole containers, not single processes"
	const linux = "use --launcher=linux --isolation=cgroups/cpu,cgroups/mem; each container gets its own cgroups"
	switch {
	case h.Mode == cgroup.Hybrid:
		return okFact(name, "with Mesos 1.11, "+linux+"; Clusterd's agent does not start on a hybrid host, so boot with systemd.unified_cgroup_hierarchy=1 for it")
	case h.Mode != cgroup.V2:
		return okFact(name, linux)
	case !h.systemd:
		return okFact(name, "use --launcher=posix --no-systemd_enable_support; task limits are not enforced without systemd"+clusterd)
	}
	return okFact(name, "use --launcher=posix --no-systemd_enable_support; executors running as root get cgroups from systemd"+clusterd)
}
