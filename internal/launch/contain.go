package launch

import (
	"errors"
	"fmt"
	"os"
	"strings"

	"github.com/dewarhq/dewar/sandbox/cgroup"
	"github.com/dewarhq/dewar/task"
)

// Isolation says how a task's processes are to be contained.
type Isolation string

const (
	IsolationAuto   Isolation = "auto"   // in control groups, if they can be made here
	IsolationNone   Isolation = "none"   // not at all, without a warning
	IsolationCgroup Isolation = "cgroup" // in control groups, or the task is not started
)

// ParseIsolation reads an Isolation; an empty text is IsolationAuto.
func ParseIsolation(text string) (Isolation, error) {
	switch i := Isolation(text); i {
	case "":
		return IsolationAuto, nil
	case IsolationAuto, IsolationNone, IsolationCgroup:
		return i, nil
	}
	return "", fmt.Errorf("%s is no isolation: write auto, none or cgroup", task.Quote(text))
}

// host is what contain needs to know about the machine.
type host struct {
	mode         cgroup.Mode
	why          string // reason for cgroup.None
	foreignProcs []int  // processes that keep our own group from handing controllers down
	own          string // that group
	inTask       bool   // this process is part of a task of Dewar
}

// lookAtHost collects the facts from the kernel. It makes nothing.
func lookAtHost() (host, error) {
	h, err := cgroup.Look()
	if err != nil {
		return host{}, &SystemError{err}
	}
	// Our own process leaves the group when the command ends, but its caller, such as a shell,
	// stays.
	foreignProcs, err := h.ForeignProcs(os.Getpid())
	if err != nil {
		return host{}, &SystemError{err}
	}
	return host{mode: h.Mode, why: h.Why, foreignProcs: foreignProcs, own: h.Own[""], inTask: h.InTask}, nil
}

// chooseGroups decides which groups a task gets, and for NoGroups returns the reason. An error means
// that the caller asked for groups that cannot be made.
func chooseGroups(asked Isolation, h host) (groups task.Groups, why string, err error) {
	if asked == IsolationNone {
		return task.NoGroups, "it was started with --isolation=none", nil
	}
	switch {
	case h.mode == cgroup.None:
		why = h.why
	case len(h.foreignProcs) > 0:
		why = fmt.Sprintf("%s in our own group %s, which cannot be divided then", others(h.foreignProcs), h.own)
	}
	switch {
	case why == "" && h.mode == cgroup.V2:
		return task.AllGroups, "", nil // our processes are in the group, too, and are moved out of it with the others
	case why == "" && asked == IsolationCgroup:
		return task.OwnGroups, "", nil
	case why == "":
		return task.AutoGroups, "", nil
	case asked == IsolationCgroup:
		return "", "", errors.New("contain the task in control groups (--isolation=cgroup): " + why + "; dewar doctor says what to do")
	}
	return task.NoGroups, why, nil
}

// others describes the given processes.
func others(pids []int) string {
	const most = 5
	if len(pids) == 1 {
		return fmt.Sprintf("process %d, which is not Dewar's, is", pids[0])
	}
	var names []string
	for _, pid := range pids[:min(most, len(pids))] {
		names = append(names, fmt.Sprint(pid))
	}
	text := strings.Join(names, ", ")
	if more := len(pids) - most; more > 0 {
		text += fmt.Sprintf(" and %d more", more)
	}
	return "processes " + text + ", which are not Dewar's, are"
}
