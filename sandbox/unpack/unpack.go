package unpack

import (
	"bytes"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path"
	"path/filepath"
	"strings"
	"syscall"
	"time"

	"github.com/dewarhq/dewar/internal/safefile"
)

var (
	// ErrTooLarge means that the files exceed Tree.Limit.
	ErrTooLarge = errors.New("size limit exceeded")

	// ErrFormat means that a file is not an archive in a known format.
	ErrFormat = errors.New("not a tar or zip archive")

	errOutside = errors.New("the path leaves the destination directory")
)

const (
	maxPathSize = 4095 // PATH_MAX less its final NUL

	// Besides its content, an entry counts toward the limit with the unused part of its blocks,
	// within these bounds. The lower one limits the number of inodes. The upper one ignores
	// what a file system preallocates temporarily.
	minOverhead = 512
	maxOverhead = 4096

	// holeRatio is how many bytes of a hole count as one. Holes use no space, but take time.
	holeRatio = 1024

	// checkInterval is the number of bytes between calls of Tree.Check.
	checkInterval = 256 << 10
)

// Tree is a directory into which archives and files are unpacked.
type Tree struct {
	Root  *os.Root
	Limit int64        // maximum total size of everything that is added, in bytes; 0: no limit
	Check func() error // if not nil, it is called regularly, and an error ends the unpacking

	used      int64
	unchecked int // bytes since the last call of Check
}

// entry is a member of an archive.
type entry struct {
	name     string
	mode     fs.FileMode // type and permissions
	modTime  time.Time
	link     string // target of a symlink or a hard link
	hardLink bool
	sparse   bool // zeros in data become holes
	skip     bool // data is read and counted, but nothing is created
	data     io.Reader
}

// AddArchive unpacks an archive into the directory dest, which is created if necessary.
func (t *Tree) AddArchive(in *io.SectionReader, dest string) error {
	root, err := t.openDir(t.Root, dest)
	if err != nil {
		return err
	}
	defer root.Close()
	add := func(e entry) error {
		e.mode &^= 0o022
		err := t.add(root, e)
		if err != nil && e.name != "" {
			return fmt.Errorf("entry %.200q: %w", e.name, err)
		}
		return err
	}
	err = readCompressed(in, func(stream io.Reader) error { return readTar(stream, add) })
	if errors.As(err, new(truncatedTrailerError)) && t.isCompleteWithoutNewline(in) {
		return nil
	}
	if errors.Is(err, ErrFormat) { // a zip file has no reliable prefix: it may start with a script
		err = readZip(in, add)
	}
	return nameUnsupported(err)
}

// isCompleteWithoutNewline reports whether in is a complete compressed file followed by a line
// break. Decompressors report a few extra bytes just like a truncated checksum, and only
// decompressing the file again without them distinguishes the two.
func (t *Tree) isCompleteWithoutNewline(in *io.SectionReader) bool {
	verify := func(stream io.Reader) error {
		_, err := io.Copy(limitedWriter{tree: &Tree{Check: t.Check}}, stream)
		return err
	}
	for _, newline := range []string{"\n", "\r\n"} {
		size := in.Size() - int64(len(newline))
		end := make([]byte, len(newline))
		_, _ = in.ReadAt(end, size) // after an error, end does not match
		if string(end) == newline && readCompressed(io.NewSectionReader(in, 0, size), verify) == nil {
			return true
		}
	}
	return false
}

// AddFile copies in to a file with exactly the given permissions.
func (t *Tree) AddFile(in io.Reader, name string, perm fs.FileMode) error {
	return t.add(t.Root, entry{name: name, mode: perm, data: in})
}

func (t *Tree) add(root *os.Root, e entry) error {
	name := path.Clean(e.name)
	switch {
	case e.skip:
		_, err := io.Copy(limitedWriter{tree: t}, e.data)
		return errors.Join(err, t.spend(minOverhead))
	case !filepath.IsLocal(name):
		return errOutside
	case len(name) > maxPathSize:
		return errors.New("the path is too long")
	case name == "." && e.mode.IsDir():
		return t.spend(minOverhead)
	}
	dir, err := t.openDir(root, path.Dir(name))
	if err != nil {
		return err
	}
	defer dir.Close()
	base := path.Base(name)
	if info, err := dir.Lstat(base); err == nil {
		switch {
		case info.IsDir() && e.mode.IsDir():
			return errors.Join(safefile.ChmodDir(dir, base, dirPerm(e.mode)), t.spend(minOverhead))
		case info.IsDir():
			return errors.New("a directory with that name exists")
		case e.hardLink && path.Clean(e.link) == name: // tar writes this for a file that is listed twice
			return t.spend(minOverhead)
		}
		if err := dir.Remove(base); err != nil {
			return err
		}
	}
	if !e.hardLink {
		return t.create(dir, base, e)
	}
	if !filepath.IsLocal(e.link) {
		return fmt.Errorf("hard link to %q: %w", e.link, errOutside)
	}
	return errors.Join(root.Link(e.link, name), t.spend(minOverhead))
}

// dirPerm keeps a directory accessible to its owner, who must be able to fill and remove it.
func dirPerm(mode fs.FileMode) fs.FileMode { return mode.Perm() | 0o700 }

// create creates a directory, a symlink or a file in dir, and counts it toward the limit.
func (t *Tree) create(dir *os.Root, base string, e entry) (err error) {
	before := t.used
	switch {
	case e.mode.IsDir():
		err = dir.Mkdir(base, dirPerm(e.mode))
	case e.mode.Type() == fs.ModeSymlink:
		err = dir.Symlink(e.link, base)
	default:
		err = t.writeFile(dir, base, e)
	}
	if err != nil {
		return err
	}
	info, err := dir.Lstat(base)
	if err != nil {
		return err
	}
	const blockUnit = 512 // of st_blocks
	unused := info.Sys().(*syscall.Stat_t).Blocks*blockUnit - (t.used - before)
	return t.spend(min(max(unused, minOverhead), maxOverhead))
}

func (t *Tree) writeFile(dir *os.Root, base string, e entry) error {
	f, err := dir.OpenFile(base, os.O_WRONLY|os.O_CREATE|os.O_EXCL, 0o600)
	if err != nil {
		return err
	}
	size, err := io.Copy(limitedWriter{tree: t, file: f, sparse: e.sparse}, e.data)
	if err == nil && e.sparse { // it may end in a hole
		err = f.Truncate(size)
	}
	if err := errors.Join(err, f.Chmod(e.mode.Perm()), f.Close()); err != nil {
		return err
	}
	return dir.Chtimes(base, time.Time{}, e.modTime)
}

// openDir opens a directory, after creating it and its parents if necessary. They may be symlinks
// to directories in root. Each step starts from the previous one, so the time is linear in the
// depth.
func (t *Tree) openDir(root *os.Root, name string) (*os.Root, error) {
	if dir, err := root.OpenRoot(name); err == nil {
		return dir, nil
	}
	dir, err := root.OpenRoot(".")
	for start := 0; err == nil && start < len(name); {
		base, _, _ := strings.Cut(name[start:], "/")
		parent := dir
		dir, err = t.openChild(root, parent, name[:start+len(base)])
		parent.Close()
		start += len(base) + 1
	}
	return dir, err
}

// openChild opens or creates the directory name of root, whose parent is already open.
func (t *Tree) openChild(root, parent *os.Root, name string) (*os.Root, error) {
	base := path.Base(name)
	info, err := parent.Lstat(base)
	switch {
	case errors.Is(err, fs.ErrNotExist):
		err = t.create(parent, base, entry{mode: fs.ModeDir | 0o755})
	case err != nil, info.IsDir():
	case info.Mode().Type() == fs.ModeSymlink: // it may leave parent, but not root
		if dir, err := root.OpenRoot(name); err == nil {
			return dir, nil
		}
		target, _ := parent.Readlink(base)
		err = fmt.Errorf("%s is a symbolic link to %s, which is not a directory inside the destination", name, target)
	default:
		err = fmt.Errorf("%s is not a directory", name)
	}
	if err != nil {
		return nil, err
	}
	return parent.OpenRoot(base)
}

func (t *Tree) spend(size int64) error {
	t.used += size
	if t.Limit > 0 && t.used > t.Limit {
		return ErrTooLarge
	}
	return nil
}

// limitedWriter counts what it writes toward the limit of a tree. The sizes that an archive
// declares cannot be trusted.
type limitedWriter struct {
	tree   *Tree
	file   *os.File // nil: the data is discarded
	sparse bool
}

func (w limitedWriter) Write(b []byte) (int, error) {
	t := w.tree
	t.unchecked += len(b)
	if t.Check != nil && t.unchecked >= checkInterval {
		t.unchecked = 0
		if err := t.Check(); err != nil {
			return 0, err
		}
	}
	size := int64(len(b))
	if w.sparse && bytes.Count(b, []byte{0}) == len(b) {
		_, err := w.file.Seek(size, io.SeekCurrent)
		return len(b), errors.Join(err, t.spend(size/holeRatio))
	}
	if err := t.spend(size); err != nil || w.file == nil {
		return len(b), err
	}
	return w.file.Write(b)
}
