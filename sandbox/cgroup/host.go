package cgroup

import (
	"errors"
	"fmt"
	"maps"
	"path"
	"slices"
	"strings"

	"golang.org/x/sys/unix"
)

// Mode identifies the hierarchies in use.
type Mode string

const (
	V1     Mode = "v1"
	V2     Mode = "v2"
	Hybrid Mode = "hybrid" // limits on v1, containment on the unified hierarchy
	None   Mode = "none"
)

// UnifiedKey stands for the unified (v2) hierarchy in a map whose other keys are v1 controllers.
// It is empty because /proc/PID/cgroup names no controller for that hierarchy.
const UnifiedKey = ""

// Host describes the cgroups that this process can use.
type Host struct {
	Mode   Mode
	Reason string // reason for None; completes the sentence "… because <Reason>"

	// Own holds the absolute directory of this process's cgroup in each hierarchy in which it
	// may create children. The keys are UnifiedKey and the names of v1 controllers.
	Own map[string]string

	// Controllers holds the status of cpu, cpuacct, cpuset, memory, pids, io and freezer, by v2
	// name (io is blkio on v1).
	Controllers map[string]ControllerStatus

	// InTask is set if this process is inside a Dewar task, other than in its ctl/, or in
	// the container of a Mesos agent that manages cgroup v2. A process that leaves that cgroup
	// outlives the task.
	InTask bool

	// InMesosLeaf is set if Mode is None because a Mesos agent allows no cgroups inside its containers.
	InMesosLeaf bool

	Boot string // boot ID
}

// ControllerStatus records whether a controller is usable.
type ControllerStatus struct {
	Usable    bool   `json:"usable"`
	Hierarchy Mode   `json:"where,omitempty"` // V1 or V2
	Reason    string `json:"why,omitempty"`   // reason, if it is not usable
}

// ErrNone is returned by Location if no cgroups are usable.
var ErrNone = errors.New("cgroups are not available")

// knownControllers lists the controllers that this package uses, by v2 name.
var knownControllers = []string{"cpu", "cpuacct", "cpuset", "memory", "pids", "io", "freezer"}

// v1Name returns the v1 name of a controller.
func v1Name(controller string) string {
	if controller == "io" {
		return "blkio"
	}
	return controller
}

// Detect inspects the host's cgroups. It creates nothing and only checks permissions. A host
// without usable cgroups has Mode None, which is not an error.
//
// If this process is in a task's ctl/, the parent of that task's cgroup counts as its own.
func Detect() (Host, error) {
	mounts, err := readMounts()
	if err != nil {
		return Host{}, err
	}
	paths, err := readMembership("/proc/self/cgroup")
	if err != nil {
		return Host{}, err
	}
	boot, err := readFile("/proc/sys/kernel/random/boot_id")
	if err != nil {
		return Host{}, fmt.Errorf("read boot ID: %w", err)
	}
	h := newHost(distinctHierarchies(mounts), paths)
	h.Boot = boot
	h.InTask = inTask(paths) || h.InMesosLeaf
	return h, nil
}

func newHost(mounted []hierarchy, own map[string]string) Host {
	h := Host{Own: map[string]string{}, Controllers: map[string]ControllerStatus{}}
	reasons := map[string]string{}
	if inMesosLeaf(own[UnifiedKey]) {
		h.InMesosLeaf = true
		reasons[UnifiedKey] = MesosLeafReason
		mounted = nil
	}
	for _, m := range mounted {
		keys := m.controllers
		if m.unified {
			keys = []string{UnifiedKey}
		}
		for _, key := range keys {
			group, ok := own[key]
			if !ok || strings.HasPrefix(key, "name=") {
				continue
			}
			if dir, reason := m.usableDir(group); reason != "" {
				reasons[key] = reason
			} else {
				h.Own[key] = dir
			}
		}
	}
	h.detectControllers(reasons)
	h.chooseMode(reasons)
	return h
}

// inTask reports whether any of the given cgroups is inside a task's cgroup.
func inTask(own map[string]string) bool {
	for _, group := range own {
		if isCtl(group) {
			group = path.Dir(path.Dir(group))
		}
		if slices.ContainsFunc(strings.Split(group, "/"), isTaskGroupName) {
			return true
		}
	}
	return false
}

// isCtl reports whether a cgroup is a task's ctl/.
func isCtl(group string) bool {
	return path.Base(group) == "ctl" && isTaskGroupName(path.Base(path.Dir(group)))
}

// usableDir returns the directory of the cgroup own, or the reason why no children can be
// created there.
func (h hierarchy) usableDir(own string) (dir, reason string) {
	if isCtl(own) {
		own = path.Dir(path.Dir(own))
	}
	dir, reason = h.dir(own)
	if reason != "" {
		return "", reason
	}
	if err := unix.Faccessat(unix.AT_FDCWD, dir, unix.W_OK|unix.X_OK, unix.AT_EACCESS); err != nil {
		return "", "cannot create a cgroup in " + dir + ": " + err.Error()
	}
	if !exists(dir + "/cgroup.procs") {
		return "", dir + " is not a cgroup: another mount hides it"
	}
	if !h.unified {
		return dir, ""
	}
	// cgroup.type exists since 4.14. Children of any other type are "domain invalid".
	if kind, err := readFile(dir + "/cgroup.type"); err == nil && kind != "domain" {
		return "", "the current cgroup " + dir + " is " + kind
	}
	if err := unix.Faccessat(unix.AT_FDCWD, dir+"/cgroup.procs", unix.W_OK, unix.AT_EACCESS); err != nil {
		return "", "cannot move processes within " + dir + ": " + err.Error() + " (the cgroup is not delegated to this user)"
	}
	return dir, ""
}

// detectControllers populates h.Controllers.
func (h Host) detectControllers(reasons map[string]string) {
	var unified []string
	if dir, ok := h.Own[UnifiedKey]; ok {
		text, err := readFile(dir + "/cgroup.controllers")
		if err != nil {
			reasons[UnifiedKey] = err.Error()
		}
		unified = strings.Fields(text)
	}
	for _, controller := range knownControllers {
		v1 := v1Name(controller)
		_, inV1 := h.Own[v1]
		switch {
		case inV1:
			h.Controllers[controller] = ControllerStatus{Usable: true, Hierarchy: V1}
		case reasons[v1] != "":
			h.Controllers[controller] = ControllerStatus{Hierarchy: V1, Reason: reasons[v1]}
		case h.Own[UnifiedKey] != "" && (slices.Contains(unified, controller) || controller == "cpuacct" || controller == "freezer"):
			h.Controllers[controller] = ControllerStatus{Usable: true, Hierarchy: V2}
		case h.Own[UnifiedKey] != "":
			h.Controllers[controller] = ControllerStatus{Hierarchy: V2, Reason: h.Own[UnifiedKey] + "/cgroup.controllers does not list the controller"}
		case reasons[UnifiedKey] != "":
			h.Controllers[controller] = ControllerStatus{Hierarchy: V2, Reason: reasons[UnifiedKey]}
		default:
			h.Controllers[controller] = ControllerStatus{Reason: "no mounted hierarchy has the controller"}
		}
	}
}

func (h *Host) chooseMode(reasons map[string]string) {
	v1 := 0
	for key := range h.Own {
		if key != UnifiedKey {
			v1++
		}
	}
	_, unified := h.Own[UnifiedKey]
	switch {
	case unified && v1 > 0:
		h.Mode = Hybrid
	case unified:
		h.Mode = V2
	case v1 > 0:
		h.Mode = V1
	default:
		h.Mode = None
		h.Reason = "no cgroup hierarchy is mounted"
		for _, key := range append([]string{UnifiedKey}, v1Names...) {
			if reasons[key] != "" {
				h.Reason = reasons[key]
				break
			}
		}
	}
}

// ForeignProcs returns the processes, other than ours, whose presence in the caller's unified
// cgroup keeps it from enabling controllers. There are none if the unified hierarchy has no
// controllers or the cgroup is its root. Pid 0 stands for a process in another pid namespace.
func (h Host) ForeignProcs(ours ...int) ([]int, error) {
	dir, ok := h.Own[UnifiedKey]
	if !ok || isRoot(dir) {
		return nil, nil
	}
	controllers, err := readFile(dir + "/cgroup.controllers")
	if err != nil || controllers == "" {
		return nil, err
	}
	return foreignProcs(dir, ours)
}

func foreignProcs(dir string, ours []int) (found []int, err error) {
	err = withFile(dir+"/cgroup.procs", func(b []byte) { found = appendPids(nil, b) })
	if err != nil {
		return nil, err
	}
	return slices.DeleteFunc(found, func(pid int) bool { return slices.Contains(ours, pid) }), nil
}

// isRoot reports whether dir is the root of the unified hierarchy. Only the root lacks
// cgroup.events, and only it may both contain processes and enable controllers.
func isRoot(dir string) bool { return !exists(dir + "/cgroup.events") }

// Location holds the absolute directories of a task's cgroups. It is stored before they are
// created, and is all that a later supervisor needs to find, limit, kill and remove them.
type Location struct {
	Mode    Mode              `json:"mode"`
	Unified string            `json:"unified,omitempty"`
	V1      map[string]string `json:"v1,omitempty"` // controller (v1 name) to directory
	Boot    string            `json:"boot,omitempty"`
}

// Locate returns the location <own>/dewar-<hash of key> without creating it. The key, such as
// the task's absolute directory, must be unique on the host. Any error wraps ErrNone.
func (h Host) Locate(key string) (Location, error) {
	if h.Mode == None || h.Mode == "" {
		return Location{}, fmt.Errorf("%w, because %s", ErrNone, h.Reason)
	}
	p := Location{Mode: h.Mode, Boot: h.Boot, V1: map[string]string{}}
	if dir, ok := h.Own[UnifiedKey]; ok {
		p.Unified = path.Join(dir, taskGroupName(key))
	}
	for _, controller := range v1JoinOrder {
		dir, ok := h.Own[controller]
		if !ok || p.Unified != "" && slices.Contains(unneededV1, controller) {
			continue
		}
		p.V1[controller] = path.Join(dir, taskGroupName(key))
	}
	if p.Unified == "" && len(p.V1) == 0 {
		return Location{}, fmt.Errorf("%w, because no hierarchy has a supported controller", ErrNone)
	}
	return p, nil
}

// Child returns the location of the child cgroup with the given name.
func (l Location) Child(name string) Location {
	if l.Unified != "" {
		l.Unified = path.Join(l.Unified, name)
	}
	l.V1 = maps.Clone(l.V1)
	for controller, dir := range l.V1 {
		l.V1[controller] = path.Join(dir, name)
	}
	return l
}

// unneededV1 lists the v1 hierarchies that a unified one makes redundant: it freezes cgroups
// and accounts CPU time without any controller.
var unneededV1 = []string{"freezer", "cpuacct"}

// v1JoinOrder lists the v1 hierarchies that a task may use, in the order in which a process
// joins them: first the one used for killing, last those whose limits could affect the exec
// step itself.
var v1JoinOrder = []string{"freezer", "cpuset", "cpuacct", "cpu", "blkio", "memory", "pids"}
