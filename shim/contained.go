package shim

import (
	"errors"
	"slices"
	"strings"
	"syscall"

	"golang.org/x/sys/unix"

	"github.com/dewarhq/dewar/internal/proc"
	"github.com/dewarhq/dewar/internal/sys"
	"github.com/dewarhq/dewar/shim/logs"
	"github.com/dewarhq/dewar/shim/protocol"
)

// A contained shim is the first process of a container that a Mesos agent has created for one
// task. The container directory is the task directory, the container exits with the shim, and
// the agent reports the shim's exit code to the framework.

// parseArgs returns the task directory and the supervisor's command line. If args has no
// directory, the shim is contained and uses ContainerDir.
func parseArgs(args, env []string) (dir string, supervisor []string, contained bool) {
	if len(args) >= 4 && args[2] == "--" {
		return args[1], args[3:], false
	}
	if len(args) >= 3 && args[1] == "--" {
		return protocol.ContainerDir(env), args[2:], true
	}
	return "", nil, false
}

// prepareContainerDir turns the container directory, which is the working directory, into a
// task directory. asThermos is true if Aurora started the shim: Aurora always uses a shell, and
// its tasks expect fetched files next to the sandbox.
func prepareContainerDir(dir, supervisor string, asThermos bool) error {
	if !asThermos {
		warnIfParentIsShell()
	}
	relSupervisor, _ := strings.CutPrefix(supervisor, dir+"/")
	if err := stashFetched(relSupervisor, asThermos); err != nil {
		return err
	}
	var st syscall.Stat_t
	if err := syscall.Stat(".", &st); err != nil {
		return sys.NewPathError("stat", "container directory", err)
	}
	// The task's user must be able to reach the sandbox, but Mesos agents create the directory
	// with mode 0750.
	if err := syscall.Chmod(".", st.Mode&0o777|0o111); err != nil {
		return sys.NewPathError("chmod", "container directory", err)
	}
	return nil
}

// warnIfParentIsShell logs a warning if the parent is a shell, because a signal to the
// container would kill the shell and never reach the shim. The Mesos launcher also stays in
// between, but forwards signals.
func warnIfParentIsShell() {
	var buf [64]byte
	n, err := proc.ReadEntry(syscall.Getppid(), "comm", buf[:])
	if err != nil || n == 0 {
		return
	}
	switch name := string(buf[:n-1]); name {
	case "sh", "bash", "dash", "ash", "ksh", "zsh", "busybox":
		logs.PrintError("started by a shell (" + name + "), which does not forward signals: " +
			"set shell: false for the executor's command, or start it with exec")
	}
}

const (
	sandboxName = "sandbox"
	stashName   = ".dewar-sandbox" // temporary name of the sandbox while it is being filled
)

// stashFetched creates the sandbox and moves the Mesos fetcher's files into it, so that they
// cannot collide with Dewar's files and the task finds them in its working directory. If
// shim.sock exists, an earlier shim has already done this. If onlyConflicting is true, only
// files with reserved names are moved.
func stashFetched(supervisor string, onlyConflicting bool) error {
	var st syscall.Stat_t
	if syscall.Lstat(protocol.SockName, &st) == nil && st.Mode&syscall.S_IFMT == syscall.S_IFSOCK {
		return nil
	}
	names, err := readDirNames(".")
	if err != nil {
		return sys.NewPathError("list", "container directory", err)
	}
	if err := syscall.Mkdir(stashName, 0o700); err != nil {
		return sys.NewPathError("create", stashName, err)
	}
	for _, name := range names {
		if staysOutsideSandbox(name, supervisor) || onlyConflicting && !isReservedName(name) {
			continue
		}
		err := error(syscall.EBUSY)
		if !isVolumeLink(name) {
			err = syscall.Rename(name, stashName+"/"+name)
		}
		if err == syscall.EBUSY || err == syscall.EXDEV { // a mounted or linked volume must stay where the agent put it
			if slices.Contains(ownNames[:], name) {
				return sys.NewPathError("use volume", name, errReservedName)
			}
			err = syscall.Symlink("../"+name, stashName+"/"+name)
		}
		if err != nil {
			return sys.NewPathError("move into the sandbox", name, err)
		}
	}
	if err := syscall.Rename(stashName, sandboxName); err != nil {
		return sys.NewPathError("create", sandboxName, err)
	}
	return nil
}

// isVolumeLink reports whether name is an absolute symlink, which agents create for persistent
// volumes. The agent destroys the container if the link disappears. Leaving a fetched symlink
// in place is harmless, because the sandbox gets a link to it.
func isVolumeLink(name string) bool {
	var buf [1]byte
	n, err := syscall.Readlink(name, buf[:])
	return err == nil && n == 1 && buf[0] == '/'
}

// ownNames lists the entries of a task directory, as in task.Dir. Importing that package would
// make the shim larger; TestVolumeLinks keeps the two in sync.
var ownNames = [...]string{
	"task.json", "journal", "session", "lock", "control.sock", "shim.lock", "shim.sock", "shutdown", "brain-failing", "brain.log",
	"executor.yaml", "console", "groups", "disk", "announced", "notified", "agent-away", "ids", "members", "members.lock",
	"network", "network.sock", "rootfs", sandboxName, "runs", ".users", ".pending-start", ".digests",
}

// isReservedName reports whether name is hidden or is one of ownNames, with or without the kind
// of suffix that temporary and rotated files have.
func isReservedName(name string) bool {
	return name[0] == '.' || slices.ContainsFunc(ownNames[:], func(own string) bool { return name == own || strings.HasPrefix(name, own+".") })
}

var errReservedName = errors.New("the name is reserved in task directories; choose another container_path")

// staysOutsideSandbox reports whether name must not be moved into the sandbox:
//
//   - stdout and stderr, which Mesos writes and rotates;
//   - Dewar's binaries, which may have been fetched too;
//   - the names of Dewar's directories in the sandbox, where a fetched symlink could redirect the shim;
//   - agent.sock, through which a container with its own root file system reaches an agent that uses a domain socket.
func staysOutsideSandbox(name, supervisor string) bool {
	for _, own := range [...]string{"stdout", "stderr"} {
		if rest, ok := strings.CutPrefix(name, own); ok && (rest == "" || rest[0] == '.') {
			return true
		}
	}
	if _, ok := strings.CutPrefix(name, "dewar-"); ok || name == ".logs" || name == ".tmp" || name == "agent.sock" {
		return true
	}
	rest, ok := strings.CutPrefix(supervisor, name)
	return ok && (rest == "" || rest[0] == '/')
}

// readDirNames returns the names of the entries of dir.
func readDirNames(dir string) ([]string, error) {
	fd, err := sys.OpenatZ(unix.AT_FDCWD, sys.StringZ(dir), syscall.O_RDONLY|syscall.O_DIRECTORY, 0)
	if err != nil {
		return nil, err
	}
	defer sys.Close(fd)
	var names []string
	var buf [4096]byte
	err = sys.ForEachDirEntry(fd, buf[:], func(name []byte) { names = append(names, string(name)) })
	return names, err
}

// exitCode returns the shim's exit code after the exit of a supervisor that sent an end
// request. A contained shim returns the supervisor's exit code.
func (s *shim) exitCode(w waitInfo) int {
	switch {
	case !s.settings.contained:
		return protocol.ExitDone
	case w.code == sys.CLDExited:
		return int(w.status)
	}
	return protocol.ExitSystem
}

// failedPermanently reports whether the supervisor of a contained shim has failed unrecoverably
// before receiving a task. The shim then exits, so that the agent does not keep waiting for the
// executor.
func (s *shim) failedPermanently(w waitInfo) bool {
	return s.awaitingTask() && w.code == sys.CLDExited && w.status == protocol.ExitMisuse
}

// awaitingTask reports whether the shim is contained and has not had a task yet. A supervisor
// with a task connects and starts the task's processes before it sends hello.
func (s *shim) awaitingTask() bool {
	return s.settings.contained && !s.supervisor.everReady && s.conn.fd < 0 && len(s.runs)+len(s.orphans) == 0
}

// exitOnSignal kills the supervisor and exits. It handles termination signals while the shim is
// awaiting a task.
func (s *shim) exitOnSignal(sig syscall.Signal) {
	if s.supervisor.pid != 0 {
		_ = syscall.Kill(s.supervisor.pid, syscall.SIGKILL) // cannot fail with ESRCH: the process has not been reaped
	}
	const signalExitBase = 128
	s.exitStatus = signalExitBase + int(sig)
	s.done = true
}
