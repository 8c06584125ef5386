package socket

import (
	"context"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"syscall"
	"time"

	"golang.org/x/sys/unix"
)

// borrows reports whether sockets in the target's network have to be made by dewar-container. Only
// root can let a thread enter a network.
func (p Place) borrows() bool { return p.OwnNetwork && os.Geteuid() != 0 }

// relocate replaces a new TCP socket by one in the target's network, unless it was made there. It is
// a Control function of package net.
func (p Place) relocate(network, _ string, c syscall.RawConn) error {
	if !p.borrows() {
		return nil
	}
	there, err := p.borrow(network)
	if err == nil {
		defer unix.Close(there)
		errControl := c.Control(func(fd uintptr) { err = unix.Dup3(there, int(fd), unix.O_CLOEXEC) })
		err = errors.Join(err, errControl)
	}
	if err != nil && !errors.Is(err, errAway) {
		return fmt.Errorf("%w: make a socket in its network: %w", errAway, err)
	}
	return err
}

// borrow returns a socket from dewar-container; its socket.c describes how.
func (p Place) borrow(network string) (int, error) {
	ns, err := p.openInside("ns/net", unix.O_RDONLY)
	if err != nil {
		return -1, err
	}
	defer ns.Close()
	pair, err := unix.Socketpair(unix.AF_UNIX, unix.SOCK_DGRAM|unix.SOCK_CLOEXEC, 0)
	if err != nil {
		return -1, err
	}
	defer unix.Close(pair[0])
	theirs := os.NewFile(uintptr(pair[1]), "socket")
	defer theirs.Close()
	ctx, cancel := context.WithTimeout(context.Background(), 5*time.Second)
	defer cancel()
	cmd := exec.CommandContext(ctx, p.Container, "@socket", network)
	cmd.Stdin, cmd.Stdout = ns, theirs
	if err := cmd.Run(); cmd.ProcessState.ExitCode() > 0 {
		return -1, syscall.Errno(cmd.ProcessState.ExitCode())
	} else if err != nil {
		return -1, err
	}
	rights := make([]byte, unix.CmsgSpace(4))
	_, n, _, _, err := unix.Recvmsg(pair[0], nil, rights, unix.MSG_DONTWAIT|unix.MSG_CMSG_CLOEXEC)
	if err != nil {
		return -1, err
	}
	if messages, err := unix.ParseSocketControlMessage(rights[:n]); err == nil && len(messages) == 1 {
		if fds, err := unix.ParseUnixRights(&messages[0]); err == nil && len(fds) == 1 {
			return fds[0], nil
		}
	}
	return -1, syscall.EMFILE // then the kernel drops it
}
