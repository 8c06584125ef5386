package enter

import (
	"cmp"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"syscall"

	"github.com/dewarhq/dewar/internal/proc"
	"github.com/dewarhq/dewar/internal/sorting"
	"github.com/dewarhq/dewar/sandbox/container"
	"github.com/dewarhq/dewar/task"
)

// shells are the programs that SignalServer treats as wrappers.
var shells = []string{"sh", "ash", "bash", "dash", "ksh", "mksh", "zsh"}

// SignalServer sends a signal to the run's server alone, and returns its PID. The server is the
// run's command or, while that is a shell with one child, the child. The error is a TargetError if
// a shell has several children, or if the server neither catches nor blocks the signal.
func (p Place) SignalServer(sig task.Signal) (pid int, err error) {
	server, err := p.findServer()
	if err != nil {
		return 0, err
	}
	handle, err := os.FindProcess(server.Pid) // a pidfd, so the checks below apply to the recipient
	if err != nil {
		return 0, err
	}
	defer handle.Release()
	status, err := proc.ReadStatus(server.Pid)
	if err != nil || !proc.Alive(server.Pid, server.Start) {
		return 0, NotRunningError{fmt.Errorf("the server of %s has exited", p.Run)}
	}
	if p.Foreign { // the task's owner must control the server, too
		if err := (&Place{Main: server.Pid}).loadCredentials(p.UID); err != nil {
			return 0, err
		}
	}
	caught, caughtErr := status.Mask("SigCgt")
	blocked, blockedErr := status.Mask("SigBlk") // as for a signalfd
	if err := cmp.Or(caughtErr, blockedErr); err != nil {
		return 0, err
	}
	if (caught|blocked)&(1<<(sig.Number()-1)) == 0 {
		return 0, TargetError{fmt.Errorf(`%s does not handle %s; use --signal, or "dewar restart"`, describeProcesses(server), sig)}
	}
	return server.Pid, handle.Signal(syscall.Signal(sig.Number()))
}

func (p Place) findServer() (proc.Stat, error) {
	server, err := p.findCommand()
	for err == nil && slices.Contains(shells, programName(server.Pid)) {
		var children []proc.Stat
		children, err = liveChildren(server.Pid)
		if len(children) == 0 {
			break
		}
		if len(children) > 1 {
			return server, TargetError{fmt.Errorf(`the shell of %s has several children: %s; start the server with "exec"`, p.Run, describeProcesses(children...))}
		}
		server = children[0]
	}
	return server, err
}

// findCommand returns the process that executes the run's command. Under isolation, the main
// process and the container's init are Dewar's own.
func (p Place) findCommand() (proc.Stat, error) {
	if !p.Isolated {
		return proc.Stat{Pid: p.Main, Start: p.Start}, nil
	}
	setup, err := container.Read(p.RunDir)
	if err != nil {
		return proc.Stat{}, err
	}
	pid, start, err := container.Inside(p.RunDir)
	if err != nil {
		return proc.Stat{}, err
	}
	pid = p.view.HostPID(pid, start)
	if !setup.HasInit() {
		return proc.Stat{Pid: pid, Start: start}, nil
	}
	children, err := liveChildren(pid)
	if err != nil {
		return proc.Stat{}, err
	}
	if len(children) == 0 || !proc.Alive(pid, start) {
		return proc.Stat{}, NotRunningError{fmt.Errorf("the command of %s is not running", p.Run)}
	}
	return children[0], nil // the others are orphans that init has adopted
}

// liveChildren returns the children of a process, oldest first.
func liveChildren(pid int) ([]proc.Stat, error) {
	descendants, err := proc.Descendants([]int{pid}, 0)
	children := slices.DeleteFunc(descendants, func(s proc.Stat) bool { return s.Ppid != pid || s.Dead() })
	sorting.Stable(children, func(a, b proc.Stat) int { return cmp.Or(cmp.Compare(a.Start, b.Start), a.Pid-b.Pid) })
	return children, err
}

// programName returns the base name of a process's argv[0], which for a script is its interpreter.
// It returns "" if the process has exited.
func programName(pid int) string {
	var buf [256]byte
	n, err := proc.ReadEntry(pid, "cmdline", buf[:])
	if err != nil || n == 0 {
		return ""
	}
	program, _, _ := strings.Cut(string(buf[:n]), "\x00")
	return filepath.Base(program)
}

func describeProcesses(processes ...proc.Stat) string {
	var names []string
	for _, s := range processes {
		names = append(names, fmt.Sprintf("%s (pid %d)", task.Quote(programName(s.Pid)), s.Pid))
	}
	return strings.Join(names, ", ")
}
