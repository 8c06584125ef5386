package container

import (
	"fmt"
	"os"
	"path/filepath"
	"syscall"

	"golang.org/x/sys/unix"
)

// start starts the process in its cgroups, if it has any. The kernel clones it into the cgroup
// directory unified; for cgroup v1, see forkIntoV1.
func (p *Process) start(unified, path string, args []string, attr *syscall.ProcAttr) error {
	if unified != "" {
		fd, err := unix.Open(unified, unix.O_DIRECTORY|unix.O_PATH|unix.O_CLOEXEC, 0)
		if err != nil {
			return fmt.Errorf("open cgroup %s: %w", unified, err)
		}
		defer unix.Close(fd)
		attr.Sys.UseCgroupFD, attr.Sys.CgroupFD = true, fd
	}
	if len(p.Cgroup.V1) == 0 {
		return p.fork(path, args, attr)
	}
	return p.forkIntoV1(path, args, attr)
}

func (p *Process) fork(path string, args []string, attr *syscall.ProcAttr) error {
	pid, _, err := syscall.StartProcess(path, args, attr)
	if err != nil {
		return &ExecError{fmt.Errorf("%s: %w", path, err)}
	}
	p.Pid = pid
	return nil
}

// forkIntoV1 starts a shell that moves itself into its cgroups, and then executes the actual
// program. If it cannot move, it exits with a message on stderr. The shell may still be outside
// the cgroups when forkIntoV1 returns.
//
// A thread that writes 0 to a tasks file moves without a lock. Moving another process blocks all
// forks on the host, and first waits for an RCU grace period (8 to 12 ms).
func (p *Process) forkIntoV1(path string, args []string, attr *syscall.ProcAttr) error {
	var join, closeFiles string
	for _, dir := range p.Cgroup.V1Dirs() {
		tasks, err := os.OpenFile(filepath.Join(dir, "tasks"), os.O_WRONLY, 0) // the shell may run as another user
		if err != nil {
			return err
		}
		defer tasks.Close()
		fd := len(attr.Files) // a shell accepts only one digit
		attr.Files = append(attr.Files, tasks.Fd())
		join += fmt.Sprintf("echo 0 >&%d && ", fd)
		closeFiles += fmt.Sprintf(" %d>&-", fd)
	}
	script := join + `exec "$0" "$@"` + closeFiles
	return p.fork("/bin/sh", append([]string{"sh", "-c", script, path}, args[1:]...), attr)
}
