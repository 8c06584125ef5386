//go:build linux && cgo

package runtime

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"

	"golang.org/x/sys/unix"

	"github.com/dewarhq/dewar/sandbox/container"
)

// runFilesName is the entry of the stage that is mounted at container.RunFiles.
const runFilesName = "files"

func (s *stage) runFiles() string { return filepath.Join(s.dir, runFilesName) }

// composeRunFiles mounts container.RunFiles in an image.
func (s *stage) composeRunFiles() error {
	if s.setup.Image == "" {
		return nil
	}
	err := os.Mkdir(s.runFiles(), 0o700)
	if err == nil {
		err = unix.Mount("tmpfs", s.runFiles(), "tmpfs", restrictedMountFlags, "mode=0755")
	}
	if err != nil {
		return fmt.Errorf("create %s: %w", container.RunFiles, err)
	}
	files, err := openBelow(s.runFiles())
	if err != nil {
		return err
	}
	return s.mountAt(files, container.RunFiles, false, true)
}

// linkTmpDir repeats the host's link to the sandbox in the image's writable layer, so that paths in
// TMPDIR are valid in all processes of the task. It must precede the mounts of the host's directories,
// in which nothing may be created. Errors are ignored: payload.c checks the result.
func (s *stage) linkTmpDir() {
	if s.setup.ShortTmpDir == "" {
		return
	}
	link := filepath.Dir(s.setup.ShortTmpDir)
	if s.setup.Users != nil {
		defer s.createAsRootInside()()
	}
	dir, err := openTarget(s.root(), filepath.Dir(link), true, true)
	if err != nil {
		return
	}
	defer dir.Close()
	_ = unix.Symlinkat(s.sandbox(), int(dir.Fd()), filepath.Base(link))
}

// composeNotifySocket makes the notify socket available at the path in NOTIFY_SOCKET.
//
// The socket of an image is writable by all users, unless an older shim has created it. Its
// directory on the host is then closed to them, so it gets another path.
func (s *stage) composeNotifySocket() error {
	const variable = "NOTIFY_SOCKET"
	path := os.Getenv(variable)
	if !filepath.IsAbs(path) { // there is none, or it is an abstract socket
		return nil
	}
	socket, err := os.OpenFile(path, unix.O_PATH|unix.O_NOFOLLOW, 0)
	if err != nil {
		return fmt.Errorf("open the notify socket: %w", err)
	}
	if info, err := socket.Stat(); err != nil || s.setup.Image == "" || info.Mode()&0o002 == 0 {
		return s.mountAtOwnPath(socket, false)
	}
	return errors.Join(s.mountAt(socket, container.NotifySocket, false, true), os.Setenv(variable, container.NotifySocket))
}
