package launch

import (
	"errors"
	"fmt"
	"os"
	"strings"

	"github.com/dewarhq/dewar/sandbox/cgroup"
	"github.com/dewarhq/dewar/task"
)

// Isolation specifies how a task's processes are contained.
type Isolation string

const (
	IsolationAuto   Isolation = "auto"   // use cgroups if they can be created
	IsolationNone   Isolation = "none"   // no containment and no warning
	IsolationCgroup Isolation = "cgroup" // use cgroups or fail to start the task
)

// ParseIsolation parses an Isolation. The empty string means IsolationAuto.
func ParseIsolation(text string) (Isolation, error) {
	switch i := Isolation(text); i {
	case "":
		return IsolationAuto, nil
	case IsolationAuto, IsolationNone, IsolationCgroup:
		return i, nil
	}
	return "", fmt.Errorf("invalid isolation %s: expected auto, none or cgroup", task.Quote(text))
}

// hostInfo describes the host's cgroup support.
type hostInfo struct {
	mode         cgroup.Mode
	reason       string // reason for cgroup.None
	foreignProcs []int  // processes that prevent our cgroup from delegating controllers
	ownCgroup    string // this process's cgroup
	inTask       bool   // this process belongs to a Dewar task or a Mesos container
	inMesosLeaf  bool   // see cgroup.Host
}

// detectHost queries the kernel. It creates nothing.
func detectHost() (hostInfo, error) {
	h, err := cgroup.Detect()
	if err != nil {
		return hostInfo{}, &SystemError{err}
	}
	// This process leaves the cgroup when the command exits, but its caller, such as a shell,
	// stays.
	foreignProcs, err := h.ForeignProcs(os.Getpid())
	if err != nil {
		return hostInfo{}, &SystemError{err}
	}
	return hostInfo{mode: h.Mode, reason: h.Reason, foreignProcs: foreignProcs, ownCgroup: h.Own[cgroup.UnifiedKey], inTask: h.InTask, inMesosLeaf: h.InMesosLeaf}, nil
}

// chooseCgroups decides which cgroups a task gets and, for CgroupsNone, returns the reason. It
// fails if the caller requires cgroups that cannot be created.
func chooseCgroups(isolation Isolation, h hostInfo) (groups task.CgroupMode, reason string, err error) {
	if isolation == IsolationNone {
		return task.CgroupsNone, "the task was started with --isolation=none", nil
	}
	switch {
	case h.mode == cgroup.None:
		reason = h.reason
	case len(h.foreignProcs) > 0:
		reason = fmt.Sprintf("cannot create child cgroups in %s: it contains %s", h.ownCgroup, describeForeignProcs(h.foreignProcs))
	}
	switch {
	case reason == "" && h.mode == cgroup.V2:
		return task.CgroupsExclusive, "", nil // our processes are in the cgroup too, and are moved out with the rest
	case reason == "" && isolation == IsolationCgroup:
		return task.CgroupsNested, "", nil
	case reason == "":
		return task.CgroupsAuto, "", nil
	case isolation == IsolationCgroup:
		return "", "", errors.New("--isolation=cgroup requires cgroups: " + reason + `; run "dewar doctor" for a fix`)
	}
	return task.CgroupsNone, reason, nil
}

// describeForeignProcs lists pids, abbreviating a long list.
func describeForeignProcs(pids []int) string {
	const maxListed = 5
	if len(pids) == 1 {
		return fmt.Sprintf("unrelated process %d", pids[0])
	}
	var names []string
	for _, pid := range pids[:min(maxListed, len(pids))] {
		names = append(names, fmt.Sprint(pid))
	}
	text := strings.Join(names, ", ")
	if more := len(pids) - maxListed; more > 0 {
		text += fmt.Sprintf(" and %d more", more)
	}
	return "unrelated processes " + text
}
