package cgroup

import (
	"bytes"
	"fmt"
	"os"
	"strconv"
	"strings"

	"github.com/dewarhq/dewar/internal/proc"
	"github.com/dewarhq/dewar/internal/text"
)

// StillRunningError lists the processes that remain in a cgroup. Kill returns it on timeout,
// and Remove if the cgroup is not empty.
type StillRunningError struct {
	Group string
	Procs []RunningProc // at most 20 are described
	More  int           // number of further processes
	Cause error         // the context's error, joined with the first failure to send SIGKILL; EBUSY for Remove
}

// RunningProc is one process that does not exit.
type RunningProc struct {
	Pid     int    `json:"pid"`
	Command string `json:"command"`
	State   string `json:"state"` // of the remaining thread, as ps prints it: D, T, …; "" if it has exited
	Wchan   string `json:"wchan"` // kernel function in which it waits, if known
	Group   string `json:"group"`
}

func (p RunningProc) String() string {
	text := fmt.Sprintf("%d (%s)", p.Pid, p.Command)
	if p.State != "" {
		text += ", state " + p.State
	}
	if p.Wchan != "" {
		text += " in " + p.Wchan
	}
	return text
}

func (e *StillRunningError) Error() string {
	var names []string
	for _, p := range e.Procs {
		names = append(names, p.String())
	}
	text := fmt.Sprintf("processes in cgroup %s are still running: %s", e.Group, strings.Join(names, "; "))
	if e.More > 0 {
		text += fmt.Sprintf("; and %d more", e.More)
	}
	return text + ": " + e.Cause.Error()
}

func (e *StillRunningError) Unwrap() error { return e.Cause }

// stillRunning returns a *StillRunningError for the processes that remain in the cgroup.
func (g Group) stillRunning(cause error) error {
	stillErr := &StillRunningError{Group: g.String(), Cause: cause}
	seen := map[int]bool{} // a process is in every hierarchy
	for _, dir := range g.existingDirs() {
		err := walk(dir, func(sub string) error {
			found, err := directProcs(sub)
			if err != nil {
				return err
			}
			for _, pid := range found {
				if !seen[pid] {
					seen[pid] = true
					stillErr.add(pid, strings.TrimPrefix(sub, g.parentPrefix(dir)))
				}
			}
			return nil
		})
		if err != nil {
			return err
		}
	}
	return stillErr
}

// parentPrefix returns the part of dir that String omits.
func (g Group) parentPrefix(dir string) string { return strings.TrimSuffix(dir, g.String()) }

func (e *StillRunningError) add(pid int, group string) {
	if len(e.Procs) == maxReportedProcs {
		e.More++
		return
	}
	desc := describeProc(pid)
	desc.Group = group
	e.Procs = append(e.Procs, desc)
}

// describeProc describes a process by the thread that keeps it alive: one in state D, or else
// the first that is not a zombie. The main thread may be a zombie long before the others exit.
func describeProc(pid int) RunningProc {
	desc := RunningProc{Pid: pid, Command: commandLine(pid)}
	dir := "/proc/" + strconv.Itoa(pid) + "/task"
	threads, err := os.ReadDir(dir)
	if err != nil {
		return desc // gone
	}
	for _, thread := range threads {
		tid, err := strconv.Atoi(thread.Name())
		if err != nil {
			continue
		}
		state := stateOf(tid)
		if desc.State == "" || desc.State == "Z" || desc.State != "D" && state == "D" {
			desc.State, desc.Wchan = state, wchan(tid)
			if state != "Z" {
				desc.Command = commandLine(tid)
			}
		}
	}
	return desc
}

// directProcs returns the processes in dir itself, excluding descendants.
func directProcs(dir string) (found []int, err error) {
	err = withFile(dir+"/cgroup.procs", func(b []byte) { found = appendPids(nil, b) })
	if isRemoved(err) || isNotSupported(err) {
		return nil, nil
	}
	return found, err
}

// commandLine returns a process's command line, or its name in brackets.
func commandLine(pid int) string {
	dir := "/proc/" + strconv.Itoa(pid)
	if line, err := readFile(dir + "/cmdline"); err == nil && line != "" {
		line = strings.TrimRight(line, "\x00")
		line = strings.ReplaceAll(line, "\x00", " ")
		return text.Abbreviate(line, 200)
	}
	if name, err := readFile(dir + "/comm"); err == nil {
		return "[" + name + "]"
	}
	return "?"
}

// stateOf returns the state letter in /proc/<pid>/stat, which follows the closing bracket of the
// name.
func stateOf(pid int) (letter string) {
	err := withFile("/proc/"+strconv.Itoa(pid)+"/stat", func(b []byte) {
		if sub := bytes.LastIndexByte(b, ')'); sub >= 0 && sub+2 < len(b) {
			letter = string(b[sub+2 : sub+3])
		}
	})
	if err != nil {
		return ""
	}
	return letter
}

// ownerOf returns the process of a thread, 0 if it has gone.
func ownerOf(thread int) (pid int) {
	status, err := proc.ReadStatus(thread)
	if err != nil {
		return 0
	}
	pid, _ = strconv.Atoi(status.Field("Tgid")) // the kernel writes a number
	return pid
}

// wchan returns the kernel function in which a process sleeps. It is empty if the process is
// running or the kernel hides it ("0").
func wchan(pid int) string {
	text, err := readFile("/proc/" + strconv.Itoa(pid) + "/wchan")
	if err != nil || text == "0" {
		return ""
	}
	return text
}
