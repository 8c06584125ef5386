//go:build linux && cgo

package runtime

import (
	"errors"
	"fmt"
	"io"
	"os"
	"slices"
	"strconv"
	"strings"
	"syscall"

	"github.com/opencontainers/runc/libcontainer"
	"golang.org/x/sys/unix"

	"github.com/dewarhq/dewar/sandbox/container"
	"github.com/dewarhq/dewar/shim/protocol"
)

// innerProcess is the process that libcontainer starts in the isolated environment. It
// executes this binary again, as payload.c, which then becomes or starts the command.
type innerProcess struct {
	process     *libcontainer.Process
	cwd         string // directory that the command changes to as the user; empty for the sandbox
	socket      int    // the parent's end of the socket pair; see wire.h
	childSocket *os.File
	errReader   *os.File // read end of the pipe for errors from libcontainer's init
	errWriter   *os.File
	pid         int
	locks       []*os.File // inherited by @hold: on the image and /dev/shm, or on the secret files of an entered command
}

// newInnerProcess prepares the inner process with the run's descriptors in the order of wire.h.
// self is a read-only copy of this binary. Secret files are stored in dir, unless it is nil.
func newInnerProcess(setup container.Setup, self *os.File, dir *secretDir) (*innerProcess, error) {
	pair, err := unix.Socketpair(unix.AF_UNIX, unix.SOCK_SEQPACKET|unix.SOCK_CLOEXEC, 0)
	if err != nil {
		return nil, fmt.Errorf("create socket pair for init: %w", err)
	}
	errReader, errWriter, err := os.Pipe()
	if err != nil {
		return nil, fmt.Errorf("create error pipe for init: %w", err)
	}
	inner := &innerProcess{socket: pair[0], childSocket: os.NewFile(uintptr(pair[1]), "socket"), errReader: errReader, errWriter: errWriter}
	stdout, stderr := os.NewFile(savedStdoutFD, "stdout"), os.NewFile(savedStderrFD, "stderr")
	if err := errors.Join(chownToUser(stdout, setup), chownToUser(stderr, setup)); err != nil {
		return nil, err
	}
	sandbox := setup.TaskDir + "/sandbox"
	if setup.Cwd != sandbox {
		inner.cwd = setup.Cwd
	}
	files := []*os.File{inner.childSocket, self, stdout, stderr}
	const firstFD = 3 // descriptor number of files[0] in the new process
	env, secrets, err := environ(setup, firstFD+len(files), dir)
	if err != nil {
		return nil, err
	}
	if dir != nil && dir.lock != nil { // the command may close its descriptors
		inner.locks = secrets
	}
	nnp := setup.NoNewPrivs
	inner.process = &libcontainer.Process{
		Env:              env,
		UID:              setup.UID,
		GID:              setup.GID,
		AdditionalGroups: setup.Groups,
		Cwd:              sandbox,
		Stdin:            os.Stdin,
		Stdout:           errWriter,
		Stderr:           errWriter,
		ExtraFiles:       append(files, secrets...),
		Capabilities:     capabilitySets(setup),
		NoNewPrivileges:  &nnp,
	}
	return inner, nil
}

const (
	savedStdoutFD   = 101 // wire.h
	savedStderrFD   = 102
	innerExecutable = "/proc/self/fd/4"
)

// chownToUser makes the user the owner of a log or a pipe. Many programs open /dev/stdout,
// which needs that. The caller must therefore pass files that it has created for the command.
// Devices are left unchanged, since others use them too.
func chownToUser(f *os.File, setup container.Setup) error {
	info, err := f.Stat()
	if err != nil {
		return fmt.Errorf("stat the command's %s: %w", f.Name(), err)
	}
	if info.Mode()&os.ModeDevice != 0 {
		return nil
	}
	uid, gid := setup.Outside()
	if inOuter() {
		gid = -1 // keep the group, which lets the user read the logs
	}
	err = f.Chown(uid, gid)
	if inOuter() && errors.Is(err, unix.EPERM) { // the caller inherited the file from another user
		return nil
	}
	if err != nil && !errors.Is(err, unix.EINVAL) { // sockets have no owner to change
		return fmt.Errorf("chown the command's %s: %w", f.Name(), err)
	}
	return nil
}

// setArgs sets the arguments that payload.c describes. The environment must be complete.
func (p *innerProcess) setArgs(mode string, setup container.Setup, command []string) {
	var realTmpDir, forward string
	if setup.ShortTmpDir != "" && slices.Contains(p.process.Env, "TMPDIR="+setup.ShortTmpDir) {
		realTmpDir = setup.TaskDir + "/sandbox/.tmp"
	}
	if setup.Image != "" {
		forward = "1"
	}
	p.process.Args = append([]string{innerExecutable, "@" + mode, realTmpDir, forward, p.cwd}, command...)
}

// environ returns the command's environment: the variables set by the supervisor, plus
// NOTIFY_SOCKET and the secrets, which the shim added to this process's environment. It also
// returns the secrets that are in-memory files, which the command inherits as descriptors
// starting at firstFD.
func environ(setup container.Setup, firstFD int, dir *secretDir) (env []string, files []*os.File, err error) {
	env = append(env, setup.Env...)
	for _, e := range os.Environ() {
		name, value, _ := strings.Cut(e, "=")
		if slices.Contains(setup.SecretFiles, name) {
			fd, err := strconv.Atoi(strings.TrimPrefix(value, protocol.OpenFiles))
			if err != nil {
				return nil, nil, fmt.Errorf("find secret %s: %w", name, err)
			}
			unix.CloseOnExec(fd) // for @hold
			f := os.NewFile(uintptr(fd), name)
			path := protocol.OpenFiles + strconv.Itoa(firstFD+len(files))
			if dir != nil {
				if f, path, err = dir.store(f, firstFD+len(files)); err != nil {
					return nil, nil, fmt.Errorf("store secret %s: %w", name, err)
				}
			}
			if err := chownToUser(f, setup); err != nil {
				return nil, nil, err
			}
			e = name + "=" + path
			files = append(files, f)
		} else if name != "NOTIFY_SOCKET" && !slices.Contains(setup.Secrets, name) {
			continue
		}
		env = append(env, e)
	}
	return env, files, nil
}

// start lets libcontainer create the process, up to the first instruction of the inner
// program.
func (p *innerProcess) start(ctr *libcontainer.Container) error {
	err := ctr.Run(p.process)
	p.childSocket.Close()
	p.errWriter.Close()
	if err != nil {
		return p.withInitErrors(err)
	}
	if p.pid, err = p.process.Pid(); err != nil {
		return p.withInitErrors(err)
	}
	return nil
}

// withInitErrors appends the error output of libcontainer's init to err.
func (p *innerProcess) withInitErrors(err error) error {
	output, readErr := io.ReadAll(io.LimitReader(p.errReader, 2048))
	if text := strings.TrimSpace(string(output)); readErr == nil && text != "" {
		return fmt.Errorf("%w (%s)", err, text)
	}
	return err
}

// execHold replaces this process by @hold. The execve closes all descriptors except the
// socket and the locks.
func (p *innerProcess) execHold(mode, dir, name string, setup container.Setup) error {
	if _, err := unix.FcntlInt(uintptr(p.socket), unix.F_SETFD, 0); err != nil {
		return fmt.Errorf("preserve the init socket: %w", err)
	}
	for _, lock := range p.locks {
		if _, err := unix.FcntlInt(lock.Fd(), unix.F_SETFD, 0); err != nil {
			return fmt.Errorf("preserve the lock on %s: %w", lock.Name(), err)
		}
	}
	argv := []string{"dewar-container", "@hold", strconv.Itoa(p.socket), strconv.Itoa(p.pid), mode, dir, name, strconv.Itoa(setup.LeftoverSignal)}
	argv = append(argv, rlimitArgs(setup)...)
	err := syscall.Exec("/proc/self/exe", argv, holdEnv())
	return fmt.Errorf("execute the run's main process: %w", err)
}

// holdEnv returns the variables that the shim needs to find in the environment of
// @hold.
func holdEnv() []string {
	var env []string
	for _, e := range os.Environ() {
		if strings.HasPrefix(e, "DEWAR_") {
			env = append(env, e)
		}
	}
	return env
}
