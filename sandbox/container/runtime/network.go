//go:build linux && cgo

package runtime

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strings"

	securejoin "github.com/cyphar/filepath-securejoin"
	"golang.org/x/sys/unix"

	"github.com/dewarhq/dewar/sandbox/container"
	"github.com/dewarhq/dewar/task"
)

// connectNetwork waits, before the command starts, until a private network is connected.
func (p *innerProcess) connectNetwork(setup container.Setup) error {
	if setup.Isolation.Network != task.NetworkPrivate {
		return nil
	}
	err := container.AwaitNetwork(setup.TaskDir)
	if err != nil {
		return errors.Join(err, p.process.Signal(os.Kill))
	}
	return nil
}

// composeResolverFiles mounts resolv.conf and hosts. An image's own copies are empty or come
// from the build host. Volumes may override them.
func (s *stage) composeResolverFiles() error {
	image, private := s.setup.Image != "", s.setup.Isolation.Network == task.NetworkPrivate
	if !image && !private {
		return nil
	}
	dir, err := s.newMountPoint(true)
	if err != nil {
		return err
	}
	if err := unix.Mount("tmpfs", dir, "tmpfs", restrictedMountFlags, "mode=0700"); err != nil { // the stage itself cannot be bound
		return fmt.Errorf("mount a tmpfs for resolv.conf: %w", err)
	}
	err = s.mountEditedCopy(dir, container.ResolvConf, func(text string) string {
		if private {
			return container.PrivateResolvConf(text)
		}
		return text
	})
	if err != nil || !image {
		return err
	}
	hostname, err := os.Hostname()
	if err != nil {
		return err
	}
	return s.mountEditedCopy(dir, "/etc/hosts", func(text string) string { return editHosts(text, hostname, s.setup.Isolation) })
}

// mountEditedCopy writes an edited copy of the host's file at path to dir, and mounts it at the
// same path in the tree. It does nothing if the host has no such file.
func (s *stage) mountEditedCopy(dir, path string, edit func(string) string) error {
	text, err := os.ReadFile(path)
	if errors.Is(err, os.ErrNotExist) {
		return nil
	}
	copyPath := filepath.Join(dir, filepath.Base(path))
	target, targetErr := securejoin.SecureJoin(s.root(), path) // often a symlink to a file that a daemon would create
	if err = errors.Join(err, targetErr); err == nil {
		err = errors.Join(os.WriteFile(copyPath, []byte(edit(string(text))), 0), os.Chmod(copyPath, 0o644))
	}
	var src *os.File
	if err == nil {
		src, err = os.Open(copyPath)
	}
	if err == nil {
		err = s.mountAt(src, strings.TrimPrefix(target, s.root()), true, s.hasOwnRoot())
	}
	if err != nil {
		return fmt.Errorf("mount the host's %s: %w", path, err)
	}
	return nil
}
