package supervisor

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"net"
	"os"

	"github.com/dewarhq/dewar/sandbox/disk"
	"github.com/dewarhq/dewar/supervisor/control"
	"github.com/dewarhq/dewar/task"
)

// A socket cannot be bound to an existing file, so each supervisor recreates control.sock. A
// supervisor that starts on a full disk may be unable to, and must still accept a kill. It then
// listens on control.FallbackPath, and also on control.sock once there is space.

// listenControl binds control.sock, replacing a stale one.
func listenControl(dir task.Dir) (net.Listener, error) {
	if err := os.Remove(dir.ControlSock()); err != nil && !errors.Is(err, fs.ErrNotExist) {
		return nil, fmt.Errorf("remove the stale control socket: %w", err)
	}
	address, release, err := control.Address(dir)
	if err != nil {
		return nil, err
	}
	listener, err := listenPrivately(address)
	return listener, errors.Join(err, release())
}

// listenPrivately binds a socket that only its owner can use.
func listenPrivately(address string) (net.Listener, error) {
	listener, err := net.ListenUnix("unix", &net.UnixAddr{Name: address, Net: "unix"})
	if err != nil {
		return nil, fmt.Errorf("bind the control socket: %w", err)
	}
	listener.SetUnlinkOnClose(false) // the address may refer to something else by then; close removes the socket
	if err := os.Chmod(address, 0o600); err != nil {
		return nil, errors.Join(fmt.Errorf("restrict the control socket: %w", err), listener.Close())
	}
	return listener, nil
}

// listenElsewhere serves the fallback socket. Without that too, the task is still supervised, and a
// client stops it through the shim; see launch.Shutdown.
func (s *controlServer) listenElsewhere() {
	s.displaced = true
	removeFallbackSocket(s.dir)
	path, err := control.FallbackPath(s.dir)
	if err != nil {
		return
	}
	if listener, err := listenPrivately(path); err == nil {
		s.serve(listener)
	}
}

// restoreSocket binds control.sock for a displaced server.
func (s *controlServer) restoreSocket() error {
	listener, err := listenControl(s.dir)
	if err != nil {
		return err
	}
	s.displaced = false
	s.serve(listener)
	return nil
}

// removeFallbackSocket removes the fallback socket of this or an earlier supervisor.
func removeFallbackSocket(dir task.Dir) {
	if path, err := control.FallbackPath(dir); err == nil {
		_ = os.Remove(path) // there usually is none, and a stale one is harmless
	}
}

// openControl opens the control server, and restores its socket once the disk has space.
func (s *supervisor) openControl(ctx context.Context) error {
	if err := s.control.open(ctx); err != nil {
		return err
	}
	if !s.control.displaced || s.machine.DiskFull() {
		return nil
	}
	err := s.control.restoreSocket()
	if disk.IsFull(err) {
		s.starter.markDiskFull(err)
		return nil
	}
	return err
}
