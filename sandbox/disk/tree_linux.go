package disk

import (
	"errors"
	"fmt"
	"io"

	"golang.org/x/sys/unix"
)

const (
	maxOpenDirs = 24      // directories that are open at once
	maxDepth    = 1 << 16 // levels
	bufSize     = 4 << 10 // each walk allocates one per level; at 16 KB that was a seventh of an idle task's CPU time
)

// tree iterates over the files below a directory. It is safe against concurrent changes by the
// user: it opens only directories, each by a single name relative to an open directory, and
// never follows a symlink or enters another mount.
//
// Of the directories between the top and the current one, only the top and the deepest are kept
// open. To return to a closed one, tree opens "..", verifies its identity, and seeks to the
// saved offset.
type tree struct {
	top         node
	flags       int // for stat
	xfs         bool
	levels      []level
	opened      int // number of open levels
	freeReaders []*dirReader
}

// level is a directory between the top and the current position.
type level struct {
	id     fileID
	next   int64      // offset of the next record
	reader *dirReader // nil if the directory is closed
}

// dirReader is an open directory, with the records that were read but not yet processed.
type dirReader struct {
	fd      int
	buf     [bufSize]byte
	pending []byte
}

// entry is the result of one step.
type entry struct {
	node        // zero if unknown
	dir  int    // open directory that contains the file, valid until the next step
	name []byte // name in dir, with its NUL; empty for a directory, which is dir itself
	typ  entryType
	err  error // set for entryUnreadable
}

type entryType uint8

const (
	entryNone entryType = iota // nothing to report
	entryFile
	entryDir        // reported before its content
	entryMount      // a mount point
	entryUnreadable // could not be read; see err
	entryEOF
)

// openTree opens a directory, which must not be a symlink, and also returns the entry for the
// directory itself.
func openTree(path string) (*tree, entry, error) {
	fd, err := unix.Open(path, dirFlags, 0)
	if err != nil {
		return nil, entry{}, fmt.Errorf("open %s to measure its disk usage: %w", path, err)
	}
	flags := statxSyncFlags(fd)
	top, err := stat(fd, emptyName, flags)
	if err != nil {
		return nil, entry{}, errors.Join(fmt.Errorf("stat %s: %w", path, err), unix.Close(fd))
	}
	t := &tree{top: top, flags: flags, xfs: isXFS(fd)}
	t.push(fd, top.id)
	return t, entry{node: top, dir: fd, name: emptyName, typ: entryDir}, nil
}

const dirFlags = unix.O_RDONLY | unix.O_DIRECTORY | unix.O_NOFOLLOW | unix.O_NONBLOCK | unix.O_CLOEXEC

var emptyName = []byte{0}

// close closes all open directories. Errors are ignored, because they were only read.
func (t *tree) close() {
	for _, l := range t.levels {
		if l.reader != nil {
			_ = unix.Close(l.reader.fd)
		}
	}
	t.levels = nil
}

// step advances the iteration by at most a few system calls and returns the resulting entry.
func (t *tree) step() entry {
	if len(t.levels) == 0 {
		return entry{typ: entryEOF}
	}
	current := &t.levels[len(t.levels)-1]
	if len(current.reader.pending) == 0 {
		return t.fill(current)
	}
	d, left, ok := parseDirent(current.reader.pending)
	if !ok {
		current.reader.pending = nil
		return t.leave(fmt.Errorf("read directory: invalid entry from getdents"))
	}
	current.reader.pending, current.next = left, d.next
	if d.isDotOrDotDot() {
		return entry{}
	}
	return t.visit(current.reader.fd, d.name)
}

// fill reads more records, or leaves the directory if there are none.
func (t *tree) fill(current *level) entry {
	r := current.reader
	n, err := unix.Getdents(r.fd, r.buf[:])
	switch {
	case err == unix.EINTR:
		return entry{}
	case n > 0:
		r.pending = r.buf[:n]
		return entry{}
	case err == nil || err == unix.ENOENT: // ENOENT: it has been removed
		return t.leave(nil)
	}
	return t.leave(fmt.Errorf("read directory: %w", err))
}

func (t *tree) visit(dir int, name []byte) entry {
	n, err := t.statEntry(dir, name)
	if err == unix.ENOENT {
		return entry{}
	}
	if err != nil {
		return unreadableEntry("stat", name, err)
	}
	switch {
	case !onSameMount(t.top, n):
		return entry{node: n, typ: entryMount}
	case n.kind != kindDir:
		if t.xfs && n.mayHaveSpeculativeBlocks() {
			n.bytes = UsedBytes(dir, string(name[:len(name)-1]), n.bytes)
		}
		return entry{node: n, dir: dir, name: name, typ: entryFile}
	}
	return t.enter(dir, name, n)
}

// statEntry returns the metadata of a directory entry. Even in a tree on a network file system, it does
// not wait for the server of another mount.
func (t *tree) statEntry(dir int, name []byte) (node, error) {
	n, err := stat(dir, name, unix.AT_STATX_DONT_SYNC)
	if err != nil || t.flags == unix.AT_STATX_DONT_SYNC || !onSameMount(t.top, n) {
		return n, err
	}
	return stat(dir, name, t.flags)
}

// enter descends into a subdirectory. n is its stat result; it may have been replaced since.
func (t *tree) enter(dir int, name []byte, n node) entry {
	if len(t.levels) == maxDepth {
		e := unreadableEntry("enter", name, fmt.Errorf("more than %d levels deep", maxDepth))
		e.node = n
		return e
	}
	fd, err := unix.Openat(dir, string(name[:len(name)-1]), dirFlags, 0)
	switch err {
	case nil:
	case unix.ENOENT, unix.ENOTDIR, unix.ELOOP, unix.EINTR: // it was removed or replaced
		return entry{}
	default:
		e := unreadableEntry("open", name, err)
		e.node = n
		return e
	}
	n, err = stat(fd, emptyName, t.flags)
	if err != nil || !onSameMount(t.top, n) {
		_ = unix.Close(fd)
		if err != nil {
			return unreadableEntry("stat", name, err)
		}
		return entry{node: n, typ: entryMount}
	}
	t.push(fd, n.id)
	return entry{node: n, dir: fd, name: emptyName, typ: entryDir}
}

// unreadableEntry returns the entry for a file that could not be read. It copies name, which
// points into a reused buffer.
func unreadableEntry(verb string, name []byte, err error) entry {
	return entry{typ: entryUnreadable, err: fmt.Errorf("%s %q: %w", verb, name[:len(name)-1], err)}
}

// push makes an open directory the current one.
func (t *tree) push(fd int, id fileID) {
	if t.opened == maxOpenDirs {
		shallow := &t.levels[len(t.levels)-maxOpenDirs+1] // the first one below the top
		t.closeLevel(shallow)
	}
	t.levels = append(t.levels, level{id: id, reader: t.newReader(fd)})
	t.opened++
}

// leave returns to the parent directory. A non-nil err is the reason the directory was not read
// completely.
func (t *tree) leave(err error) entry {
	e := entry{}
	if err != nil {
		e = entry{typ: entryUnreadable, err: err}
	}
	last := len(t.levels) - 1
	current := &t.levels[last]
	if last > 0 && t.levels[last-1].reader == nil {
		if err := t.reopen(current.reader.fd, &t.levels[last-1]); err != nil {
			t.closeLevel(current)
			t.levels = t.levels[:1] // the levels between are all closed
			return entry{typ: entryUnreadable, err: fmt.Errorf("return to the parent directory: %w", err)}
		}
	}
	t.closeLevel(current)
	t.levels = t.levels[:last]
	return e
}

var errMoved = errors.New("the directory was moved")

// reopen reopens the parent of an open directory at its saved offset.
func (t *tree) reopen(childFD int, parent *level) error {
	fd, err := unix.Openat(childFD, "..", dirFlags, 0)
	if err != nil {
		return err
	}
	n, err := stat(fd, emptyName, t.flags)
	if err == nil && n.id != parent.id {
		err = errMoved
	}
	if err == nil {
		_, err = unix.Seek(fd, parent.next, io.SeekStart)
	}
	if err != nil {
		return errors.Join(err, unix.Close(fd))
	}
	parent.reader = t.newReader(fd)
	t.opened++
	return nil
}

func (t *tree) newReader(fd int) *dirReader {
	if n := len(t.freeReaders); n > 0 {
		r := t.freeReaders[n-1]
		t.freeReaders = t.freeReaders[:n-1]
		r.fd = fd
		return r
	}
	return &dirReader{fd: fd}
}

// closeLevel closes a level's directory. The records left in its buffer will be read again.
func (t *tree) closeLevel(l *level) {
	_ = unix.Close(l.reader.fd)
	l.reader.pending = nil
	t.freeReaders = append(t.freeReaders, l.reader)
	l.reader = nil
	t.opened--
}
