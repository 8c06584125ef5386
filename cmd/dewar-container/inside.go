//go:build linux && cgo

package main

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
	"github.com/dewarhq/dewar/supervisor/shim"
)

// innerProcess is the process that libcontainer starts in the isolated environment. It
// executes this binary again, as payload.c, which then becomes or starts the command.
type innerProcess struct {
	process *libcontainer.Process
	cwd     string // directory that the command enters as the user; empty: it stays in the sandbox
	socket  int    // this process' end of the socket pair; see wire.h
	theirs  *os.File
	words   *os.File // error messages of libcontainer's init
	ends    *os.File
	pid     int
	image   *os.File // stays open in @hold, and with it the image locked; nil: there is none
}

// newInside creates the inside process with the run's descriptors in the order of
// wire.h. self is a read-only copy of this binary.
func newInside(w container.Setup, self *os.File) (*innerProcess, error) {
	pair, err := unix.Socketpair(unix.AF_UNIX, unix.SOCK_SEQPACKET|unix.SOCK_CLOEXEC, 0)
	if err != nil {
		return nil, fmt.Errorf("make the sockets for the init: %w", err)
	}
	words, ends, err := os.Pipe()
	if err != nil {
		return nil, fmt.Errorf("make the pipe for the init's errors: %w", err)
	}
	in := &innerProcess{socket: pair[0], theirs: os.NewFile(uintptr(pair[1]), "socket"), words: words, ends: ends}
	stdout, stderr := os.NewFile(keptStdout, "stdout"), os.NewFile(keptStderr, "stderr")
	if err := errors.Join(chownToUser(stdout, w), chownToUser(stderr, w)); err != nil {
		return nil, err
	}
	sandbox := w.TaskDir + "/sandbox"
	if w.Cwd != sandbox {
		in.cwd = w.Cwd
	}
	files := []*os.File{in.theirs, self, stdout, stderr}
	const first = 3 // number of the first of files in the new process
	env, secrets, err := environ(w, first+len(files))
	if err != nil {
		return nil, err
	}
	nnp := w.NoNewPrivs
	in.process = &libcontainer.Process{
		Env:              env,
		UID:              w.UID,
		GID:              w.GID,
		AdditionalGroups: w.Groups,
		Cwd:              sandbox,
		Stdin:            os.Stdin,
		Stdout:           ends,
		Stderr:           ends,
		ExtraFiles:       append(files, secrets...),
		Capabilities:     capabilitySets(w),
		NoNewPrivileges:  &nnp,
	}
	return in, nil
}

const (
	keptStdout = 101 // wire.h
	keptStderr = 102
	insideSelf = "/proc/self/fd/4"
)

// chownToUser makes the user the owner of a log or a pipe. Many programs open /dev/stdout,
// which needs that. Devices are left unchanged, since others use them too.
func chownToUser(f *os.File, w container.Setup) error {
	info, err := f.Stat()
	if err != nil {
		return fmt.Errorf("look at the command's %s: %w", f.Name(), err)
	}
	if info.Mode()&os.ModeDevice != 0 {
		return nil
	}
	uid, gid := w.Outside()
	if inOuter() {
		gid = -1 // by which the user can still read its logs
	}
	err = f.Chown(uid, gid)
	if inOuter() && errors.Is(err, unix.EPERM) { // the caller has it from another user
		return nil
	}
	if err != nil && !errors.Is(err, unix.EINVAL) { // sockets have no owner to change
		return fmt.Errorf("give the command its %s: %w", f.Name(), err)
	}
	return nil
}

func (in *innerProcess) args(mode string, command []string) {
	in.process.Args = append([]string{insideSelf, "@" + mode, in.cwd}, command...)
}

// environ returns the environment of the command: what the supervisor set, and what the
// shim has added to this process' environment, NOTIFY_SOCKET and the secrets. Those that are
// files in memory are returned, too, for the command to inherit as descriptors from first on.
func environ(w container.Setup, first int) (env []string, files []*os.File, err error) {
	env = append(env, w.Env...)
	for _, e := range os.Environ() {
		name, value, _ := strings.Cut(e, "=")
		if slices.Contains(w.SecretFiles, name) {
			fd, err := strconv.Atoi(strings.TrimPrefix(value, shim.OpenFiles))
			if err != nil {
				return nil, nil, fmt.Errorf("find the secret %s: %w", name, err)
			}
			unix.CloseOnExec(fd) // for @hold
			f := os.NewFile(uintptr(fd), name)
			if err := chownToUser(f, w); err != nil {
				return nil, nil, err
			}
			e = name + "=" + shim.OpenFiles + strconv.Itoa(first+len(files))
			files = append(files, f)
		} else if name != "NOTIFY_SOCKET" && !slices.Contains(w.Secrets, name) {
			continue
		}
		env = append(env, e)
	}
	return env, files, nil
}

// start lets libcontainer create the process, up to the first instruction of the inner
// program.
func (in *innerProcess) start(box *libcontainer.Container) error {
	err := box.Run(in.process)
	in.theirs.Close()
	in.ends.Close()
	if err != nil {
		return in.explain(err)
	}
	if in.pid, err = in.process.Pid(); err != nil {
		return in.explain(err)
	}
	return nil
}

// explain adds the error messages of libcontainer's init to an error.
func (in *innerProcess) explain(err error) error {
	said, readErr := io.ReadAll(io.LimitReader(in.words, 2048))
	if text := strings.TrimSpace(string(said)); readErr == nil && text != "" {
		return fmt.Errorf("%w (%s)", err, text)
	}
	return err
}

// hold replaces this process by @hold. The execve closes all descriptors except the
// socket and the lock of the image.
func (in *innerProcess) hold(mode, dir, name string, limits []string) error {
	if _, err := unix.FcntlInt(uintptr(in.socket), unix.F_SETFD, 0); err != nil {
		return fmt.Errorf("keep the init's socket: %w", err)
	}
	if in.image != nil {
		if _, err := unix.FcntlInt(in.image.Fd(), unix.F_SETFD, 0); err != nil {
			return fmt.Errorf("keep the image locked: %w", err)
		}
	}
	argv := append([]string{"dewar-container", "@hold", strconv.Itoa(in.socket), strconv.Itoa(in.pid), mode, dir, name}, limits...)
	err := syscall.Exec("/proc/self/exe", argv, holdEnv())
	return fmt.Errorf("become the run's main process: %w", err)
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
