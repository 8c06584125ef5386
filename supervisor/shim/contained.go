package shim

import (
	"errors"
	"slices"
	"strings"
	"syscall"

	"golang.org/x/sys/unix"
)

// A contained shim is the first process of a container that a Mesos agent has made for one
// task. The container's directory is the task's directory, the container ends with the
// shim, and the agent reports the shim's exit code to the framework.

// placeOf returns the task's directory and the supervisor's command line from the shim's
// arguments. If the arguments name no directory, the shim is contained, and the directory
// is ContainerDir.
func placeOf(args, env []string) (dir string, supervisor []string, contained bool) {
	if len(args) >= 4 && args[2] == "--" {
		return args[1], args[3:], false
	}
	if len(args) >= 3 && args[1] == "--" {
		return ContainerDir(env), args[2:], true
	}
	return "", nil, false
}

// ContainerDir returns the directory of a Mesos container from the container's environment.
// That is $MESOS_SANDBOX, the path inside a container with an image. If there is no such
// directory, because the image may be meant for the task only, it is $MESOS_DIRECTORY, the
// path on the machine.
func ContainerDir(env []string) string {
	var sandbox, directory string
	for _, e := range env {
		if v, ok := strings.CutPrefix(e, "MESOS_SANDBOX="); ok {
			sandbox = v
		}
		if v, ok := strings.CutPrefix(e, "MESOS_DIRECTORY="); ok {
			directory = v
		}
	}
	var st syscall.Stat_t
	if directory != "" && sandbox != "" && syscall.Stat(sandbox, &st) == nil && st.Mode&syscall.S_IFMT == syscall.S_IFDIR {
		return sandbox
	}
	return directory
}

// moveIn turns the directory of a container, which is our working directory, into a task's
// directory. asThermos says that Aurora has started us: it always uses a shell, and its tasks
// expect fetched files beside the sandbox.
func moveIn(dir, supervisor string, asThermos bool) error {
	if !asThermos {
		warnOfShell()
	}
	below, _ := strings.CutPrefix(supervisor, dir+"/")
	if err := stashFetched(below, asThermos); err != nil {
		return err
	}
	var st syscall.Stat_t
	if err := syscall.Stat(".", &st); err != nil {
		return &PathError{"look at", "the container's directory", err}
	}
	// The task's user has to be able to reach the sandbox, but Mesos agents make the
	// directory with mode 0750.
	if err := syscall.Chmod(".", st.Mode&0o777|0o111); err != nil {
		return &PathError{"open the way through", "the container's directory", err}
	}
	return nil
}

// warnOfShell complains if our parent is a shell that waits for us: a signal to the
// container would end the shell and not reach us. Mesos' own launcher also waits, but
// forwards signals.
func warnOfShell() {
	var buf [64]byte
	n, err := readProc(syscall.Getppid(), "comm", buf[:])
	if err != nil || n == 0 {
		return
	}
	switch name := string(buf[:n-1]); name {
	case "sh", "bash", "dash", "ash", "ksh", "zsh", "busybox":
		complain("started by a shell (" + name + "), which does not pass on signals: " +
			"the executor's command should have shell: false, or begin with exec")
	}
}

const (
	sandboxName = "sandbox"
	stashName   = ".dewar-sandbox" // its temporary name until everything is inside
)

// stashFetched makes the sandbox and moves everything into it that Mesos' fetcher has put
// into the directory. So no fetched file has the name of one of our files, and the task
// finds them in its working directory. If our socket is there, an earlier shim has done
// this already. With onlyInTheWay, files stay unless their names could be ours.
func stashFetched(supervisor string, onlyInTheWay bool) error {
	var st syscall.Stat_t
	if syscall.Lstat(SockName, &st) == nil && st.Mode&syscall.S_IFMT == syscall.S_IFSOCK {
		return nil
	}
	names, err := entries(".")
	if err != nil {
		return &PathError{"list", "the container's directory", err}
	}
	if err := syscall.Mkdir(stashName, 0o700); err != nil {
		return &PathError{"make", stashName, err}
	}
	for _, name := range names {
		if staysOutside(name, supervisor) || onlyInTheWay && !couldBeOwn(name) {
			continue
		}
		err := error(syscall.EBUSY)
		if !isVolumeLink(name) {
			err = syscall.Rename(name, stashName+"/"+name)
		}
		if err == syscall.EBUSY || err == syscall.EXDEV { // a volume is mounted or linked there, and has to stay where the agent put it
			if slices.Contains(ownNames[:], name) {
				return &PathError{"leave where it is the volume", name, errOwnName}
			}
			err = syscall.Symlink("../"+name, stashName+"/"+name)
		}
		if err != nil {
			return &PathError{"move into the sandbox", name, err}
		}
	}
	if err := syscall.Rename(stashName, sandboxName); err != nil {
		return &PathError{"make", sandboxName, err}
	}
	return nil
}

// isVolumeLink says that a name is an absolute link, as agents make them for persistent
// volumes. The agent looks for the link there, and ends the container if it is gone. A
// fetched link that stays there is no problem, because the sandbox gets a link to it.
func isVolumeLink(name string) bool {
	var buf [1]byte
	n, err := syscall.Readlink(name, buf[:])
	return err == nil && n == 1 && buf[0] == '/'
}

// ownNames are the names in a task's directory, as in task.Dir. The shim does not import that
// package, which would make it larger; TestVolumeLinks compares the two.
var ownNames = [...]string{
	"task.json", "journal", "session", "lock", "control.sock", "shim.lock", "shim.sock", "shutdown", "brain-failing", "brain.log",
	"executor.yaml", "console", "groups", "disk", "announced", "notified", "agent-away", "ids", "members", "members.lock",
	"network", "network.sock", "rootfs", sandboxName, "runs",
}

// couldBeOwn says that a name is hidden, or one of ownNames with or without an ending, as our
// temporary and rotated files are.
func couldBeOwn(name string) bool {
	return name[0] == '.' || slices.ContainsFunc(ownNames[:], func(own string) bool { return name == own || strings.HasPrefix(name, own+".") })
}

var errOwnName = errors.New("a task's directory holds something else by that name: give the volume another container_path")

// staysOutside says that a name must not be moved into the sandbox: stdout and stderr,
// which Mesos writes and rotates to other names; our own programs, which may have been
// fetched too; names that our own directories have in the sandbox, because a fetched link
// there could lead us elsewhere; and agent.sock, at which a container with its own root
// file system finds an agent that uses a domain socket.
func staysOutside(name, supervisor string) bool {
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

// entries returns the names in a directory.
func entries(dir string) ([]string, error) {
	fd, err := openatZ(unix.AT_FDCWD, []byte(dir+"\x00"), syscall.O_RDONLY|syscall.O_DIRECTORY, 0)
	if err != nil {
		return nil, err
	}
	defer closeFd(fd)
	var names []string
	var buf [4096]byte
	err = eachEntry(fd, buf[:], func(name []byte) { names = append(names, string(name)) })
	return names, err
}

// exitCode returns the shim's exit code after a supervisor that had asked it to end. A
// contained shim returns the supervisor's own exit code.
func (s *shim) exitCode(w waitInfo) int {
	switch {
	case !s.settings.contained:
		return ExitDone
	case w.code == cldExited:
		return int(w.status)
	}
	return ExitSystem
}

// canNeverWork says that the supervisor of a contained shim can never work, and that there is
// no task yet that would be affected. The agent should learn that at once instead of
// waiting for the executor in vain.
func (s *shim) canNeverWork(w waitInfo) bool {
	return s.isVacant() && w.code == cldExited && w.status == ExitMisuse
}

// isVacant says that a contained shim has had no task yet. A supervisor with a task first
// connects and starts the task's processes, and sends hello after that.
func (s *shim) isVacant() bool {
	return s.settings.contained && !s.supervisor.worked && s.conn.fd < 0 && len(s.runs)+len(s.orphans) == 0
}

// giveUp ends a vacant shim that got a signal to end, and its supervisor.
func (s *shim) giveUp(sig syscall.Signal) {
	if s.supervisor.pid != 0 {
		_ = syscall.Kill(s.supervisor.pid, syscall.SIGKILL) // it cannot be ESRCH, because the process is not reaped yet
	}
	const signalled = 128
	s.exit, s.done = signalled+int(sig), true
}
