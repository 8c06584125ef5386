package shim

import (
	"bytes"
	"errors"
	"strconv"
	"strings"
	"syscall"

	"golang.org/x/sys/unix"

	"github.com/dewarhq/dewar/internal/proc"
	"github.com/dewarhq/dewar/internal/sys"
	"github.com/dewarhq/dewar/shim/logs"
	"github.com/dewarhq/dewar/shim/protocol"
)

// notifyDir is the directory that holds the runs' $NOTIFY_SOCKETs. Its path must be short,
// because a socket path is limited to 107 bytes. It is created when the first run needs a
// socket.
type notifyDir struct {
	name           string // empty until the directory is created
	next           int
	recvBuf        []byte // receive buffer, allocated with the first socket
	bindFailed     bool   // creating the last socket failed, and the error was logged
	watchdogFailed bool   // the last write of a watchdog file failed, and the error was logged
	pathBuf        []byte // backs the result of path
	address        syscall.SockaddrUnix
}

// sharedSubdir holds the sockets that any user may write to, so that a process in an image can
// switch users. Only the shim's user can enter it; dewar-container mounts each socket into its run.
const sharedSubdir = "/shared"

// path returns the path of a run's socket and leaves it NUL-terminated in pathBuf. The result is
// valid until the next call.
func (d *notifyDir) path(r *run) string {
	d.pathBuf = append(d.pathBuf[:0], d.name...)
	if r.sharesNotify {
		d.pathBuf = append(d.pathBuf, sharedSubdir...)
	}
	d.pathBuf = append(d.pathBuf, '/')
	d.pathBuf = append(sys.AppendDecimal(d.pathBuf, r.notifyID), 0)
	return sys.UnsafeString(d.pathBuf[:len(d.pathBuf)-1])
}

// remove removes a run's socket.
func (d *notifyDir) remove(r *run) error {
	d.path(r)
	return sys.UnlinkatZ(unix.AT_FDCWD, d.pathBuf, 0)
}

// maxNotifySize is the maximum number of bytes read from one datagram; the rest is ignored.
// systemd reads 4 KB.
const maxNotifySize = 8 << 10

// open creates the directory in the first location where that is safe.
func (d *notifyDir) open(dir string, uid int, xdg string) error {
	for _, candidate := range protocol.NotifyDirs(dir, uid, xdg) {
		if ensurePrivateDir(candidate[:strings.LastIndexByte(candidate, '/')], uid) == nil && ensurePrivateDir(candidate, uid) == nil {
			d.name = candidate
			return nil
		}
	}
	var random [8]byte
	if _, err := sys.ReadFile("/proc/sys/kernel/random/uuid", random[:]); err != nil {
		return sys.NewPathError("read", "/proc/sys/kernel/random/uuid", err)
	}
	candidate := protocol.NotifyFallbackPrefix(dir) + string(random[:])
	if err := syscall.Mkdir(candidate, 0o711); err != nil {
		return sys.NewPathError("create directory", candidate, err)
	}
	d.name = candidate
	return nil
}

// ensurePrivateDir creates a directory that other users can traverse but not read or write. It
// accepts an existing one if uid owns it and no other user can write to it.
func ensurePrivateDir(path string, uid int) error {
	if err := syscall.Mkdir(path, 0o711); err != nil && err != syscall.EEXIST {
		return sys.NewPathError("create directory", path, err)
	}
	var st syscall.Stat_t
	if err := syscall.Lstat(path, &st); err != nil {
		return sys.NewPathError("stat", path, err)
	}
	if st.Mode&syscall.S_IFMT != syscall.S_IFDIR || int(st.Uid) != uid || st.Mode&0o022 != 0 {
		return sys.NewPathError("use", path, errors.New("not a directory that is writable only by this user"))
	}
	return nil
}

// openNotify creates a run's socket, which only the run's user can use on the host. It re-creates the
// directory if that has been removed, as logind does with $XDG_RUNTIME_DIR at logout. If the
// socket cannot be created, the run starts without one, because the task is not to blame.
func (s *shim) openNotify(r *run) {
	err := s.bindNotify(r)
	if errors.Is(err, syscall.ENOENT) {
		s.closeWatched(&r.notifyFd)
		s.notify.name = ""
		err = s.bindNotify(r)
	}
	if err != nil {
		s.closeNotify(r)
		if !s.notify.bindFailed {
			logs.PrintError("starting runs without a notify socket, so they cannot report readiness: " + err.Error())
		}
	}
	s.notify.bindFailed = err != nil
}

func (s *shim) bindNotify(r *run) error {
	if s.notify.name == "" {
		if err := s.notify.open(s.dir, s.uid, s.settings.runtimeDir); err != nil {
			return err
		}
		if s.notify.recvBuf == nil {
			s.notify.recvBuf = make([]byte, maxNotifySize)
		}
	}
	r.notifyID = s.notify.next
	s.notify.next++
	fail := func(verb string, err error) error {
		return sys.NewPathError(verb+" the notify socket", string([]byte(s.notify.path(r))), err)
	}
	fd, err := syscall.Socket(syscall.AF_UNIX, syscall.SOCK_DGRAM|syscall.SOCK_CLOEXEC|syscall.SOCK_NONBLOCK, 0)
	if err != nil {
		return fail("create", err)
	}
	r.notifyFd = fd
	if err := s.notify.remove(r); err != nil && err != syscall.ENOENT {
		return fail("replace", err)
	}
	umask := 0o177
	if r.sharesNotify {
		if err := syscall.Mkdir(s.notify.name+sharedSubdir, 0o700); err != nil && err != syscall.EEXIST {
			return fail("create the directory of", err)
		}
		umask = 0o111
	}
	old := syscall.Umask(umask)
	// A reused address keeps the end of a longer path, which would become part of this one.
	s.notify.address = syscall.SockaddrUnix{Name: s.notify.path(r)}
	err = syscall.Bind(fd, &s.notify.address)
	syscall.Umask(old)
	if err != nil {
		return fail("bind", err)
	}
	if r.output.Config.UID != s.uid {
		if err := sys.ChownatZ(unix.AT_FDCWD, s.notify.pathBuf, r.output.Config.UID, r.output.Config.GID, unix.AT_SYMLINK_NOFOLLOW); err != nil {
			return fail("chown", err)
		}
	}
	if err := s.watchFd(fd, watchNotify, r, unix.EPOLLIN); err != nil {
		return fail("watch", err)
	}
	return nil
}

// closeNotify removes a run's socket.
func (s *shim) closeNotify(r *run) {
	if r.notifyFd < 0 {
		return
	}
	s.closeWatched(&r.notifyFd)
	if s.notify.name == "" { // the directory was removed
		return
	}
	if err := s.notify.remove(r); err != nil && err != syscall.ENOENT {
		logs.PrintError(sys.NewPathError("remove", s.notify.path(r), err).Error())
	}
}

// close removes the directory when the shim exits.
func (d *notifyDir) close() {
	if d.name == "" {
		return
	}
	_ = syscall.Rmdir(d.name + sharedSubdir) // if it remains, the next call fails
	if err := syscall.Rmdir(d.name); err != nil && err != syscall.ENOENT {
		logs.PrintError(sys.NewPathError("remove", d.name, err).Error())
	}
}

// handleNotify reads and applies the pending messages of a run.
func (s *shim) handleNotify(r *run) {
	if s.readNotify(r) && r.status.State == protocol.Running && !r.zombie {
		s.writeStatus(r, false)
		s.notifySupervisor(protocol.EventReady, r)
	}
}

// drainNotify reads the last messages of an exiting run and closes its socket.
func (s *shim) drainNotify(r *run) {
	if r.notifyFd >= 0 {
		s.readNotify(r)
		s.closeNotify(r)
	}
}

// maxNotifyBatch is the maximum number of datagrams read per event, so that a run that floods
// its socket cannot starve the others.
const maxNotifyBatch = 64

// extendTimeout records that a run has requested usec more microseconds. It ignores extensions
// of less than 100 ms, so that a run cannot keep the shim busy writing its status.
//
// An extension never shortens an earlier one.
func (r *run) extendTimeout(usec []byte) {
	n, err := strconv.ParseInt(string(usec), 10, 64)
	if err != nil || n <= 0 {
		return
	}
	deadline := proc.BootTime() + min(n, maxExtensionUsec)*1000
	switch {
	case r.stopSignal != 0 && !r.stopExtended:
		// The supervisor acts only on a later deadline, and one from the start may still be ahead.
		r.stopExtended = true
		r.status.Extended = max(deadline, r.status.Extended+1)
	case deadline >= r.status.Extended+100_000_000:
		r.status.Extended = deadline
	}
}

// maxExtensionUsec is 100 years in microseconds.
const maxExtensionUsec = 100 * 365 * 24 * 3600 * 1_000_000

// readNotify reads pending messages and reports whether the run has become ready or extended
// its timeout.
func (s *shim) readNotify(r *run) bool {
	wasReady, extended := r.status.Ready, r.status.Extended
	buf := s.notify.recvBuf
	for range maxNotifyBatch {
		n, err := sys.Read(r.notifyFd, buf)
		if err != nil {
			break
		}
		pinged := false
		for rest := buf[:n]; len(rest) > 0; {
			line, more, _ := bytes.Cut(rest, []byte{'\n'})
			switch string(line) {
			case "READY=1":
				r.status.Ready = true
			case "WATCHDOG=1":
				pinged = r.wantsWatchdog
			default:
				if usec, ok := bytes.CutPrefix(line, []byte("EXTEND_TIMEOUT_USEC=")); ok {
					r.extendTimeout(usec)
				}
			}
			rest = more
		}
		if pinged {
			s.feedWatchdog(r)
		}
	}
	return r.status.Ready && !wasReady || r.status.Extended != extended
}
