package socket

import (
	"context"
	"fmt"
	"net"
	"os"
	"os/exec"
	"slices"
	"strconv"
	"syscall"
	"time"

	"golang.org/x/sys/unix"
)

// Credentials are the IDs and capabilities with which an isolated process starts.
type Credentials struct {
	IDs                   // as the process sees them
	PrivateUsers bool     // it has its own user namespace
	Capabilities []string // such as CAP_SETUID
}

// fileCapabilities returns the mask of the capabilities that decide which sockets the process can
// reach. A process that can become any owner can reach what the owners can.
func (c *Credentials) fileCapabilities() int {
	switch {
	case slices.Contains(c.Capabilities, "CAP_DAC_OVERRIDE"), slices.Contains(c.Capabilities, "CAP_SETUID"):
		return 1 << unix.CAP_DAC_OVERRIDE
	case slices.Contains(c.Capabilities, "CAP_DAC_READ_SEARCH"):
		return 1 << unix.CAP_DAC_READ_SEARCH
	}
	return 0
}

// connectsByHelper reports whether Unix sockets must be connected by dewar-container, because
// runAs would give a thread more or less access than the process has. Such a thread has all
// capabilities as the host's root, and otherwise none. Without root, it keeps its IDs.
func (p ProcessContext) connectsByHelper() bool {
	c := p.Credentials
	switch {
	case c == nil:
		return false
	case os.Geteuid() != 0:
		return true
	case c.UID == 0 && !c.PrivateUsers:
		return c.fileCapabilities() != 1<<unix.CAP_DAC_OVERRIDE
	}
	return c.fileCapabilities() != 0
}

// connectByHelper connects to an absolute path through dewar-container; its connect.c describes the
// protocol.
func (p ProcessContext) connectByHelper(ctx context.Context, path string, deadline time.Time) (net.Conn, error) {
	const exitNoAttempt = 100
	root, _, err := p.openBase()
	if err != nil {
		return nil, err
	}
	defer root.Close()
	fd, err := unix.Socket(unix.AF_UNIX, unix.SOCK_STREAM|unix.SOCK_CLOEXEC|unix.SOCK_NONBLOCK, 0)
	if err != nil {
		return nil, os.NewSyscallError("socket", err)
	}
	socket := os.NewFile(uintptr(fd), path)
	defer socket.Close()

	ctx, cancel := context.WithDeadline(ctx, deadline)
	defer cancel()
	cmd := exec.CommandContext(ctx, p.Container, "@connect", path)
	cmd.Env = []string{}
	cmd.Stdin, cmd.Stdout = root, socket
	c, users := p.Credentials, "host"
	if c.PrivateUsers {
		ns, err := p.openInside("ns/user", unix.O_RDONLY)
		if err != nil {
			return nil, err
		}
		defer ns.Close()
		cmd.ExtraFiles = []*os.File{ns}
		users = "private"
	}
	cmd.Args = append(cmd.Args, users)
	for _, n := range append([]int{c.fileCapabilities(), c.UID, c.GID}, c.Groups...) {
		cmd.Args = append(cmd.Args, strconv.Itoa(n))
	}
	err = cmd.Run()
	if code := cmd.ProcessState.ExitCode(); code > 0 && code != exitNoAttempt {
		return nil, &net.OpError{Op: "dial", Net: "unix", Err: os.NewSyscallError("connect", syscall.Errno(code))}
	}
	if err != nil {
		return nil, fmt.Errorf("%w: connect with its credentials: %w", errCannotEnter, err)
	}
	return net.FileConn(socket)
}
