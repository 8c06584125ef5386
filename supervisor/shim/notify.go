package shim

import (
	"bytes"
	"encoding/hex"
	"errors"
	"hash/fnv"
	"strconv"
	"strings"
	"syscall"

	"golang.org/x/sys/unix"
)

// notifyDir is the directory of the runs' $NOTIFY_SOCKETs. It needs a short name, because a
// socket's path is limited to 107 bytes. It is made when the first run needs a socket.
type notifyDir struct {
	name    string // "" until it is made
	next    int
	heard   []byte // buffer for messages from runs, allocated with the first socket
	failing bool   // the last socket could not be made, which has been reported
	deaf    bool   // the last file watchdog could not be written, which has been reported
	text    []byte // buffer of path
	address syscall.SockaddrUnix
}

// path returns the path of the n-th socket, followed by a NUL in text. It is valid until
// the next call.
func (d *notifyDir) path(n int) string {
	d.text = append(append(d.text[:0], d.name...), '/')
	d.text = append(appendDecimal(d.text, n), 0)
	return view(d.text[:len(d.text)-1])
}

// remove removes the n-th socket.
func (d *notifyDir) remove(n int) error {
	d.path(n)
	return unlinkatZ(unix.AT_FDCWD, d.text, 0)
}

// longestNotice is the longest datagram that is read from a run, in bytes; the rest is
// ignored. systemd reads 4 KB.
const longestNotice = 8 << 10

// NotifyPlaces returns the directories in which the shim of a task may make its notify
// sockets, in the order in which it tries them: below /run or the user's $XDG_RUNTIME_DIR,
// and below /tmp. The last component is a hash of dir, the task's directory.
func NotifyPlaces(dir string, uid int, xdg string) []string {
	leaf := "/" + hashOf(dir)
	var places []string
	switch {
	case uid == 0:
		places = append(places, "/run/dewar"+leaf)
	case len(xdg) > 0 && len(xdg) < 60 && xdg[0] == '/':
		places = append(places, xdg+"/dewar"+leaf)
	}
	return append(places, "/tmp/dewar-"+strconv.Itoa(uid)+leaf)
}

// hashOf returns the 64-bit FNV-1a hash in hexadecimal.
func hashOf(text string) string {
	h := fnv.New64a()
	_, _ = h.Write([]byte(text)) // it never fails
	return hex.EncodeToString(h.Sum(nil))
}

// NotifyLastResort returns the beginning of the name of the directory that the shim makes
// if it can use none of NotifyPlaces, because another user may have taken their names. The
// rest of the name is random.
func NotifyLastResort(dir string) string { return "/tmp/dewar-" + hashOf(dir) + "-" }

// open makes the directory, in the first place where that can be done safely.
func (d *notifyDir) open(dir string, uid int, xdg string) error {
	for _, place := range NotifyPlaces(dir, uid, xdg) {
		if ownDir(place[:strings.LastIndexByte(place, '/')], uid) == nil && ownDir(place, uid) == nil {
			d.name = place
			return nil
		}
	}
	var random [8]byte
	if _, err := readFile("/proc/sys/kernel/random/uuid", random[:]); err != nil {
		return &PathError{"read", "/proc/sys/kernel/random/uuid", err}
	}
	place := NotifyLastResort(dir) + string(random[:])
	if err := syscall.Mkdir(place, 0o711); err != nil {
		return &PathError{"make the directory", place, err}
	}
	d.name = place
	return nil
}

// ownDir makes a directory that other users may pass through but not read or write. An
// existing one is accepted if it belongs to us and no other user can write to it.
func ownDir(path string, uid int) error {
	if err := syscall.Mkdir(path, 0o711); err != nil && err != syscall.EEXIST {
		return &PathError{"make the directory", path, err}
	}
	var st syscall.Stat_t
	if err := syscall.Lstat(path, &st); err != nil {
		return &PathError{"look at", path, err}
	}
	if st.Mode&syscall.S_IFMT != syscall.S_IFDIR || int(st.Uid) != uid || st.Mode&0o022 != 0 {
		return &PathError{"use", path, errors.New("it is not a directory that only this user can write")}
	}
	return nil
}

// openNotify makes a run's socket, to which only the run's user can write. If the directory
// has been removed, as logind does with $XDG_RUNTIME_DIR at logout, it is made again. If no
// socket can be made, the run starts without one, because the problem is ours and not the
// task's.
func (s *shim) openNotify(r *run) {
	err := s.bindNotify(r)
	if errors.Is(err, syscall.ENOENT) {
		s.drop(&r.notify)
		s.notify.name = ""
		err = s.bindNotify(r)
	}
	if err != nil {
		s.closeNotify(r)
		if !s.notify.failing {
			complain("runs start without a notify socket, and cannot report that they are ready: " + err.Error())
		}
	}
	s.notify.failing = err != nil
}

func (s *shim) bindNotify(r *run) error {
	if s.notify.name == "" {
		if err := s.notify.open(s.dir, s.uid, s.settings.runtimeDir); err != nil {
			return err
		}
		if s.notify.heard == nil {
			s.notify.heard = make([]byte, longestNotice)
		}
	}
	r.notifyNo = s.notify.next
	s.notify.next++
	fail := func(verb string, err error) error {
		return &PathError{verb + " the notify socket", string([]byte(s.notify.path(r.notifyNo))), err}
	}
	fd, err := syscall.Socket(syscall.AF_UNIX, syscall.SOCK_DGRAM|syscall.SOCK_CLOEXEC|syscall.SOCK_NONBLOCK, 0)
	if err != nil {
		return fail("make", err)
	}
	r.notify = fd
	if err := s.notify.remove(r.notifyNo); err != nil && err != syscall.ENOENT {
		return fail("remove an old one in place of", err)
	}
	old := syscall.Umask(0o177)
	s.notify.address.Name = s.notify.path(r.notifyNo)
	err = syscall.Bind(fd, &s.notify.address)
	syscall.Umask(old)
	if err != nil {
		return fail("bind", err)
	}
	if r.spec.uid != s.uid {
		if err := chownatZ(unix.AT_FDCWD, s.notify.text, r.spec.uid, r.spec.gid, unix.AT_SYMLINK_NOFOLLOW); err != nil {
			return fail("give away", err)
		}
	}
	if err := s.watchFd(fd, watchNotify, r, unix.EPOLLIN); err != nil {
		return fail("watch", err)
	}
	return nil
}

// closeNotify removes a run's socket.
func (s *shim) closeNotify(r *run) {
	if r.notify < 0 {
		return
	}
	s.drop(&r.notify)
	if s.notify.name == "" { // the directory was removed
		return
	}
	if err := s.notify.remove(r.notifyNo); err != nil && err != syscall.ENOENT {
		complain((&PathError{"remove", s.notify.path(r.notifyNo), err}).Error())
	}
}

// close removes the directory when the shim ends.
func (d *notifyDir) close() {
	if d.name == "" {
		return
	}
	if err := syscall.Rmdir(d.name); err != nil && err != syscall.ENOENT {
		complain((&PathError{"remove", d.name, err}).Error())
	}
}

// notified reads the messages of a run.
func (s *shim) notified(r *run) {
	if s.readNotify(r) && r.st.State == Running && !r.zombie {
		s.writeStatus(r, false)
		s.notifySupervisor(EventReady, r)
	}
}

// drainNotify reads the last messages of a run that ends.
func (s *shim) drainNotify(r *run) {
	if r.notify >= 0 {
		s.readNotify(r)
		s.closeNotify(r)
	}
}

// mostNotices limits how many datagrams are read in one turn, so that a run that sends
// without end does not delay the others.
const mostNotices = 64

// extend records that a run asks for usec more microseconds. It ignores an extension by
// less than a tenth of a second, so that no run can keep the shim busy with writing.
func (r *run) extend(usec []byte) {
	n, err := parseNumber(nil, usec)
	if err != nil || n <= 0 {
		return
	}
	if by := BootTime() + min(n, longestExtension)*1000; by >= r.st.Extended+100_000_000 {
		r.st.Extended = by
	}
}

// longestExtension is a hundred years in microseconds.
const longestExtension = 100 * 365 * 24 * 3600 * 1_000_000

// readNotify reports whether the run has become ready or has asked for more time.
func (s *shim) readNotify(r *run) bool {
	was, extended := r.st.Ready, r.st.Extended
	buf := s.notify.heard
	for range mostNotices {
		n, err := readFd(r.notify, buf)
		if err != nil {
			break
		}
		fed := false
		for rest := buf[:n]; len(rest) > 0; {
			line, more, _ := bytes.Cut(rest, []byte{'\n'})
			switch string(line) {
			case "READY=1":
				r.st.Ready = true
			case "WATCHDOG=1":
				fed = r.spec.watchdog
			default:
				if usec, ok := bytes.CutPrefix(line, []byte("EXTEND_TIMEOUT_USEC=")); ok {
					r.extend(usec)
				}
			}
			rest = more
		}
		if fed {
			s.feedWatchdog(r)
		}
	}
	return r.st.Ready && !was || r.st.Extended != extended
}
