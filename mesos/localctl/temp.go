package localctl

import (
	"os"

	"golang.org/x/sys/unix"
)

// TempRoot returns the parent of temporary clusters: TMPDIR if that is set, and otherwise the better of
// /tmp and /var/tmp. Tasks cannot run their files on a noexec mount, and in memory their files and logs
// would count toward their ram.
func TempRoot() string {
	var tmp, varTmp unix.Statfs_t
	if os.Getenv("TMPDIR") != "" || unix.Statfs("/tmp", &tmp) != nil || unix.Statfs("/var/tmp", &varTmp) != nil {
		return os.TempDir()
	}
	isBetter := tmp.Type == unix.TMPFS_MAGIC
	if tmp.Flags&unix.ST_NOEXEC != varTmp.Flags&unix.ST_NOEXEC {
		isBetter = tmp.Flags&unix.ST_NOEXEC != 0
	}
	if isBetter && unix.Access("/var/tmp", unix.W_OK) == nil {
		return "/var/tmp"
	}
	return "/tmp"
}
