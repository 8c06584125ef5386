package disk

import (
	"errors"
	"fmt"
	"os"
	"runtime"
	"unsafe"

	"golang.org/x/sys/unix"
)

// From linux/quota.h and linux/dqblk_xfs.h, missing in x/sys.
const (
	projectQuota = 2 // PRJQUOTA

	cmdGetQuota = 0x800007 // Q_GETQUOTA
	cmdSetQuota = 0x800008 // Q_SETQUOTA
	cmdGetState = 'X'<<8 + 8

	validLimits = 1 | 4 // QIF_BLIMITS | QIF_ILIMITS
)

// dqblk is struct if_dqblk.
type dqblk struct {
	hardSpace, softSpace uint64 // in quotaUnit; 0: no limit
	bytes                uint64 // in use
	hardFiles, softFiles uint64
	files                uint64 // in use
	_, _                 uint64 // grace times
	valid                uint32
	_                    uint32
}

// statv is struct fs_quota_statv.
type statv struct {
	version int8
	_       uint8
	flags   uint16
	_       [164]byte
}

// quotaFS is an open file system whose quotas can be read and set.
type quotaFS struct {
	mount    string
	file     *os.File
	byDevice bool // use quotactl(2) only
}

func openQuotaFS(mount string) (quotaFS, error) {
	f, err := os.Open(mount)
	if err != nil {
		return quotaFS{}, fmt.Errorf("open the file system for quota operations: %w", err)
	}
	return quotaFS{mount: mount, file: f}, nil
}

// close ignores errors: the file was never written to.
func (f quotaFS) close() { _ = f.file.Close() }

// quotactl calls quotactl_fd(2), available since kernel 5.14, and falls back to quotactl(2),
// which requires the path of a block device.
func (f quotaFS) quotactl(cmd int, id uint32, arg unsafe.Pointer) error {
	cmd = cmd<<8 | projectQuota
	if f.byDevice {
		return f.quotactlByDevice(cmd, id, arg)
	}
	_, _, errno := unix.Syscall6(unix.SYS_QUOTACTL_FD, f.file.Fd(), uintptr(cmd), uintptr(id), uintptr(arg), 0, 0)
	runtime.KeepAlive(f.file)
	switch errno {
	case 0:
		return nil
	case unix.ENOSYS:
		return f.quotactlByDevice(cmd, id, arg)
	case unix.EPERM:
		if isQuotactlFDFiltered() {
			return f.quotactlByDevice(cmd, id, arg)
		}
	}
	return errno
}

// isQuotactlFDFiltered reports whether a seccomp profile rejects quotactl_fd(2) with EPERM. The
// kernel itself rejects an invalid descriptor before it checks any permission.
func isQuotactlFDFiltered() bool {
	const invalidFD = ^uintptr(0)
	_, _, errno := unix.Syscall6(unix.SYS_QUOTACTL_FD, invalidFD, 0, 0, 0, 0, 0)
	return errno == unix.EPERM
}

func (f quotaFS) quotactlByDevice(cmd int, id uint32, arg unsafe.Pointer) error {
	support, err := findMount(f.mount)
	if err != nil {
		return err
	}
	device, err := unix.BytePtrFromString(support.Device)
	if err != nil {
		return err
	}
	_, _, errno := unix.Syscall6(unix.SYS_QUOTACTL, uintptr(cmd), uintptr(unsafe.Pointer(device)), uintptr(id), uintptr(arg), 0, 0)
	if errno != 0 {
		return errno
	}
	return nil
}

// state returns the flags that show whether project quotas are accounted and enforced. It
// returns 0 for errors that mean quotas are unsupported. The query requires no privilege, so EPERM
// comes from a seccomp profile that allows no quota calls.
func (f quotaFS) state() (uint16, error) {
	v := statv{version: 1}
	err := f.quotactl(cmdGetState, 0, unsafe.Pointer(&v))
	for _, unsupported := range []error{unix.ENOSYS, unix.EPERM, unix.ESRCH, unix.EINVAL, unix.ENOTBLK, unix.ENOENT, unix.ENODEV, unix.EOPNOTSUPP, unix.ENXIO} {
		if errors.Is(err, unsupported) {
			return 0, nil
		}
	}
	if err != nil {
		return 0, fmt.Errorf("get the state of project quotas on %s: %w", f.mount, err)
	}
	return v.flags, nil
}

// getQuota returns a project's limit and usage. On xfs a project does not exist until it has a
// file; both are then 0.
func (f quotaFS) getQuota(id uint32) (dqblk, error) {
	var q dqblk
	err := f.quotactl(cmdGetQuota, id, unsafe.Pointer(&q))
	if errors.Is(err, unix.ENOENT) {
		return dqblk{}, nil
	}
	if err != nil {
		return dqblk{}, fmt.Errorf("get the quota of project %d on %s: %w", id, f.mount, err)
	}
	return q, nil
}

// blockSize returns the file system's block size in bytes.
func (f quotaFS) blockSize() (int64, error) {
	var fs unix.Statfs_t
	if err := unix.Fstatfs(int(f.file.Fd()), &fs); err != nil {
		return 0, fmt.Errorf("get the block size of %s: %w", f.mount, err)
	}
	return fs.Bsize, nil
}

// setLimit limits a project to hard units of quotaUnit (0 for no limit), with no inode limit.
// It verifies that the kernel accepted the value.
func (f quotaFS) setLimit(id uint32, hard uint64) error {
	q := dqblk{hardSpace: hard, valid: validLimits}
	if err := f.quotactl(cmdSetQuota, id, unsafe.Pointer(&q)); err != nil {
		return fmt.Errorf("limit project %d on %s to %d bytes: %w", id, f.mount, hard*quotaUnit, err)
	}
	applied, err := f.getQuota(id)
	if err != nil {
		return err
	}
	if applied.hardSpace != hard {
		return fmt.Errorf("limit project %d on %s to %d bytes: the kernel set %d bytes instead", id, f.mount, hard*quotaUnit, applied.hardSpace*quotaUnit)
	}
	return nil
}
