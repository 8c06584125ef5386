//go:build linux && cgo

package main

import (
	"cmp"
	"errors"
	"fmt"
	"net/netip"
	"os"
	"path/filepath"
	"strings"

	securejoin "github.com/cyphar/filepath-securejoin"
	"golang.org/x/sys/unix"

	"github.com/dewarhq/dewar/sandbox/container"
	"github.com/dewarhq/dewar/task"
)

// connectNetwork returns when a private network leads somewhere. The command has not started yet.
func (in *innerProcess) connectNetwork(w container.Setup) error {
	if w.Isolation.Network != task.NetworkPrivate {
		return nil
	}
	err := container.AwaitNetwork(w.TaskDir)
	if err != nil {
		return errors.Join(err, in.process.Signal(os.Kill))
	}
	return nil
}

// composeNames mounts the files by which names are resolved. Those in an image are empty, or are
// those of the machine that has built it. Volumes may cover them.
func (s *stage) composeNames() error {
	image, private := s.w.Image != "", s.w.Isolation.Network == task.NetworkPrivate
	if !image && !private {
		return nil
	}
	dir, err := s.newPlace(true)
	if err != nil {
		return err
	}
	if err := unix.Mount("tmpfs", dir, "tmpfs", closed, "mode=0700"); err != nil { // the stage itself cannot be bound
		return fmt.Errorf("mount a tmpfs for resolv.conf: %w", err)
	}
	err = s.mountChanged(dir, "/etc/resolv.conf", func(text string) string {
		if private {
			return withoutLoopback(text)
		}
		return text
	})
	if err != nil || !image {
		return err
	}
	machine, err := os.Hostname()
	if err != nil {
		return err
	}
	return s.mountChanged(dir, "/etc/hosts", func(text string) string {
		if name := cmp.Or(s.w.Isolation.Hostname, machine); private {
			return container.Address + " " + name + "\n" + text
		} else if name != machine {
			return "127.0.1.1 " + name + "\n" + text
		}
		return text
	})
}

// withoutLoopback replaces name servers on the machine's loopback, such as systemd-resolved.
func withoutLoopback(conf string) string {
	var out strings.Builder
	for line := range strings.Lines(conf) {
		if f := strings.Fields(line); len(f) > 1 && f[0] == "nameserver" {
			if a, err := netip.ParseAddr(f[1]); err == nil && a.IsLoopback() {
				line = "nameserver " + container.Gateway + "\n"
			}
		}
		out.WriteString(line)
	}
	return out.String()
}

// mountChanged shows a changed copy of a file of the machine, if that has one, at the same path. The
// copy is in dir.
func (s *stage) mountChanged(dir, path string, change func(string) string) error {
	text, err := os.ReadFile(path)
	if errors.Is(err, os.ErrNotExist) {
		return nil
	}
	place := filepath.Join(dir, filepath.Base(path))
	target, errTarget := securejoin.SecureJoin(s.root(), path) // it is often a link to something that a daemon would make
	if err = errors.Join(err, errTarget); err == nil {
		err = errors.Join(os.WriteFile(place, []byte(change(string(text))), 0), os.Chmod(place, 0o644))
	}
	var src *os.File
	if err == nil {
		src, err = os.Open(place)
	}
	if err == nil {
		err = s.mountAt(src, strings.TrimPrefix(target, s.root()), true, s.ownRoot())
	}
	if err != nil {
		return fmt.Errorf("give it the machine's %s: %w", path, err)
	}
	return nil
}
