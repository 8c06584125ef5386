package cgroup

import (
	"errors"
	"fmt"
	"maps"
	"os"
	"path"
	"slices"
	"strings"

	"golang.org/x/sys/unix"
)

// Mode says which hierarchies are used.
type Mode string

const (
	V1     Mode = "v1"
	V2     Mode = "v2"
	Hybrid Mode = "hybrid" // limits on v1, containment on the unified hierarchy
	None   Mode = "none"
)

// Host describes the control groups of this machine that we can use.
type Host struct {
	Mode Mode
	Why  string // reason for None; completes the sentence "… because <Why>"

	// Own has the absolute directory of our own group in each hierarchy in which we may make
	// groups. The key "" is the unified hierarchy, the others are v1 controllers.
	Own map[string]string

	// Controllers says whether each of cpu, cpuacct, cpuset, memory, pids, io and freezer can be
	// used. The keys are the names of v2 (io is v1's blkio).
	Controllers map[string]Fact

	// InTask says that this process is inside a task of Dewar, but not in its ctl/. A process that
	// leaves that group outlives the task.
	InTask bool

	Boot string // the boot id
}

// Fact says whether one controller can be used, or why not.
type Fact struct {
	Usable bool   `json:"usable"`
	Where  Mode   `json:"where,omitempty"` // V1 or V2
	Why    string `json:"why,omitempty"`   // reason, if it is not usable
}

// ErrNone is the error of Place where there are no control groups that we can use.
var ErrNone = errors.New("no control groups can be used here")

// words are the controllers that this package knows, by their v2 names.
var words = []string{"cpu", "cpuacct", "cpuset", "memory", "pids", "io", "freezer"}

// v1Word returns the v1 name of a controller.
func v1Word(word string) string {
	if word == "io" {
		return "blkio"
	}
	return word
}

// Look finds the control groups of this machine. It makes nothing, and only asks the kernel for
// permissions. A machine without usable groups is no error, but has Mode None.
//
// If this process is in the ctl/ of a task, the result is as if it were in the group that contains
// that task's group.
func Look() (Host, error) {
	mounts, err := readFile("/proc/self/mountinfo")
	if err != nil {
		return Host{}, fmt.Errorf("look for control groups: %w", err)
	}
	own, err := readFile("/proc/self/cgroup")
	if err != nil && !errors.Is(err, os.ErrNotExist) { // a kernel without groups
		return Host{}, fmt.Errorf("look for our own control groups: %w", err)
	}
	boot, err := readFile("/proc/sys/kernel/random/boot_id")
	if err != nil {
		return Host{}, fmt.Errorf("look for the boot id: %w", err)
	}
	groups := parseOwn(own)
	h := look(parseMounts(mounts), groups)
	h.Boot, h.InTask = boot, inTask(groups)
	return h, nil
}

func look(mounted []hierarchy, own map[string]string) Host {
	h := Host{Own: map[string]string{}, Controllers: map[string]Fact{}}
	why := map[string]string{}
	for _, m := range mounted {
		keys := m.controllers
		if m.unified {
			keys = []string{""}
		}
		for _, key := range keys {
			at, ok := own[key]
			if !ok || strings.HasPrefix(key, "name=") {
				continue
			}
			if dir, no := m.usable(at); no != "" {
				why[key] = no
			} else {
				h.Own[key] = dir
			}
		}
	}
	h.learn(why)
	h.choose(why)
	return h
}

// inTask says whether one of our own groups is inside a task's group.
func inTask(own map[string]string) bool {
	for _, at := range own {
		if isCtl(at) {
			at = path.Dir(path.Dir(at))
		}
		if slices.ContainsFunc(strings.Split(at, "/"), isTop) {
			return true
		}
	}
	return false
}

// isCtl says whether a group is a task's ctl/.
func isCtl(at string) bool { return path.Base(at) == "ctl" && isTop(path.Base(path.Dir(at))) }

// usable returns the directory of our own group, or why no group can be made there.
func (h hierarchy) usable(own string) (dir, why string) {
	if isCtl(own) {
		own = path.Dir(path.Dir(own))
	}
	dir, why = h.dir(own)
	if why != "" {
		return "", why
	}
	if err := unix.Faccessat(unix.AT_FDCWD, dir, unix.W_OK|unix.X_OK, unix.AT_EACCESS); err != nil {
		return "", "no group can be made in " + dir + ": " + err.Error()
	}
	if !exists(dir + "/cgroup.procs") {
		return "", dir + " is no control group: something else is mounted above it"
	}
	if !h.unified {
		return dir, ""
	}
	// cgroup.type exists since 4.14. Children of any other type are "domain invalid".
	if kind, err := readFile(dir + "/cgroup.type"); err == nil && kind != "domain" {
		return "", "our own group " + dir + " is " + kind
	}
	if err := unix.Faccessat(unix.AT_FDCWD, dir+"/cgroup.procs", unix.W_OK, unix.AT_EACCESS); err != nil {
		return "", "no process can be moved within " + dir + ": " + err.Error() + " (it is not delegated to us)"
	}
	return dir, ""
}

// learn fills Controllers.
func (h Host) learn(why map[string]string) {
	var unified []string
	if dir, ok := h.Own[""]; ok {
		text, err := readFile(dir + "/cgroup.controllers")
		if err != nil {
			why[""] = err.Error()
		}
		unified = strings.Fields(text)
	}
	for _, word := range words {
		v1 := v1Word(word)
		_, there := h.Own[v1]
		switch {
		case there:
			h.Controllers[word] = Fact{Usable: true, Where: V1}
		case why[v1] != "":
			h.Controllers[word] = Fact{Where: V1, Why: why[v1]}
		case h.Own[""] != "" && (slices.Contains(unified, word) || word == "cpuacct" || word == "freezer"):
			h.Controllers[word] = Fact{Usable: true, Where: V2}
		case h.Own[""] != "":
			h.Controllers[word] = Fact{Where: V2, Why: h.Own[""] + "/cgroup.controllers does not list it"}
		case why[""] != "":
			h.Controllers[word] = Fact{Where: V2, Why: why[""]}
		default:
			h.Controllers[word] = Fact{Why: "no hierarchy with it is mounted"}
		}
	}
}

func (h *Host) choose(why map[string]string) {
	v1 := 0
	for key := range h.Own {
		if key != "" {
			v1++
		}
	}
	_, unified := h.Own[""]
	switch {
	case unified && v1 > 0:
		h.Mode = Hybrid
	case unified:
		h.Mode = V2
	case v1 > 0:
		h.Mode = V1
	default:
		h.Mode = None
		h.Why = "no control group hierarchy is mounted"
		for _, key := range append([]string{""}, v1Names...) {
			if why[key] != "" {
				h.Why = why[key]
				break
			}
		}
	}
}

// ForeignProcs returns the processes, except ours, that keep our own unified group from handing
// controllers down because they are in it. There are none where the unified hierarchy has no
// controllers, or where our own group is its root. Pid 0 is a process of another pid namespace.
func (h Host) ForeignProcs(ours ...int) ([]int, error) {
	dir, ok := h.Own[""]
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
	err = withFile(dir+"/cgroup.procs", func(b []byte) { found = pids(nil, b) })
	if err != nil {
		return nil, err
	}
	return slices.DeleteFunc(found, func(pid int) bool { return slices.Contains(ours, pid) }), nil
}

// isRoot says whether a unified directory is the root of the hierarchy. Only the root has no
// cgroup.events, may hold processes, and always hands controllers down.
func isRoot(dir string) bool { return !exists(dir + "/cgroup.events") }

// Place has the absolute directories of one task's groups. It is stored before any group is made,
// and is all that a later supervisor needs to find, limit, kill and remove them.
type Place struct {
	Mode    Mode              `json:"mode"`
	Unified string            `json:"unified,omitempty"`
	V1      map[string]string `json:"v1,omitempty"` // controller (v1 name) to directory
	Boot    string            `json:"boot,omitempty"`
}

// Place returns the place <own>/dewar-<hash of key>. The key distinguishes the tasks of one
// machine, such as the task's absolute directory. Nothing is made. The error wraps ErrNone.
func (h Host) Place(key string) (Place, error) {
	if h.Mode == None || h.Mode == "" {
		return Place{}, fmt.Errorf("%w, because %s", ErrNone, h.Why)
	}
	p := Place{Mode: h.Mode, Boot: h.Boot, V1: map[string]string{}}
	if dir, ok := h.Own[""]; ok {
		p.Unified = path.Join(dir, top(key))
	}
	for _, controller := range used {
		dir, ok := h.Own[controller]
		if !ok || p.Unified != "" && slices.Contains(unneededV1, controller) {
			continue
		}
		p.V1[controller] = path.Join(dir, top(key))
	}
	if p.Unified == "" && len(p.V1) == 0 {
		return Place{}, fmt.Errorf("%w, because none of the hierarchies has a controller that serves", ErrNone)
	}
	return p, nil
}

// Below returns the place of a group called name inside this one.
func (p Place) Below(name string) Place {
	if p.Unified != "" {
		p.Unified = path.Join(p.Unified, name)
	}
	p.V1 = maps.Clone(p.V1)
	for controller, dir := range p.V1 {
		p.V1[controller] = path.Join(dir, name)
	}
	return p
}

// unneededV1 are the v1 hierarchies that are not needed where there is a unified one, which freezes
// groups and counts CPU time without any controller.
var unneededV1 = []string{"freezer", "cpuacct"}

// used are the v1 hierarchies in which a task may have groups, in the order in which a process
// enters them: first the one used for killing, last those whose limits could hit the exec step
// itself.
var used = []string{"freezer", "cpuset", "cpuacct", "cpu", "blkio", "memory", "pids"}
