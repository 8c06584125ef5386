package config

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"syscall"

	"github.com/dewarhq/dewar/internal/safefile"
)

// ErrUntrusted is returned for a settings file that other users can modify. They could control
// the program and, if it runs as root, what root's tasks execute.
var ErrUntrusted = errors.New("other users can modify the file")

// checkTrusted rejects a file that is writable by any user or group other than root's and the
// program's own.
func checkTrusted(path string, info fs.FileInfo) error {
	stat := info.Sys().(*syscall.Stat_t)
	trustedGroup := stat.Gid == 0 || int(stat.Gid) == os.Getegid()
	switch owner, mode := safefile.Owner(info), info.Mode(); {
	case mode&fs.ModeCharDevice != 0: // a terminal: what others write to it is not read back
		return nil
	case owner != 0 && owner != os.Geteuid():
		return fmt.Errorf("%w: it is owned by uid %d; run: chown %d %s", ErrUntrusted, owner, os.Geteuid(), path)
	case mode&0o002 != 0:
		return fmt.Errorf("%w: it is world-writable; run: chmod go-w %s", ErrUntrusted, path)
	case mode&0o020 != 0 && !trustedGroup:
		return fmt.Errorf("%w: it is writable by group %d; run: chmod g-w %s", ErrUntrusted, stat.Gid, path)
	}
	return nil
}
