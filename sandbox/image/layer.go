//go:build linux

package image

import (
	"crypto/sha256"
	"encoding/hex"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"strings"

	"github.com/cyphar/filepath-securejoin/pathrs-lite"
	"golang.org/x/sys/unix"

	"github.com/dewarhq/dewar/internal/untar"
	"github.com/dewarhq/dewar/sandbox/userns"
)

// Pull adds layers to the store. Close it when the image was recorded: until then none of its layers
// is removed.
type Pull struct {
	store Store
	lock  *os.File
	stack []string // layers that are there, the topmost first
	chain string
}

// Pull begins with an image that has no layer yet.
func (s Store) Pull() (*Pull, error) {
	if os.Geteuid() != 0 {
		return nil, errors.New("pull an image: it takes root, if only in a user namespace, because its files belong to many users")
	}
	if err := s.make(); err != nil {
		return nil, err
	}
	lock, err := flock(s.layers(), unix.LOCK_SH)
	if err != nil {
		return nil, err
	}
	return &Pull{store: s, lock: lock}, nil
}

// Close lets go of the layers.
func (p *Pull) Close() error { return p.lock.Close() }

// Layers returns the directories of all layers so far, the topmost first.
func (p *Pull) Layers() []string { return p.stack }

// Layer is a layer that is to be on top of those before it. If it was there, it is ready. If not,
// nobody else fetches it until it is unpacked or closed.
type Layer struct {
	pull    *Pull
	name    string
	content string   // digest of the uncompressed tar
	part    *os.File // locked; nil: the layer is there
}

// Next names the next layer by the digest of its uncompressed tar, "sha256:…". If another program
// fetches the same, it waits.
func (p *Pull) Next(content string) (*Layer, error) {
	sum := sha256.Sum256([]byte(p.chain + " " + content))
	p.chain = hex.EncodeToString(sum[:])
	const length = 24 // mount(2) takes 4095 bytes for the names of all layers, of which there may be 127
	l := &Layer{pull: p, name: p.chain[:length], content: content}
	if l.there() { // the program that made it may have been killed before it removed the rest
		return l, os.RemoveAll(l.partDir())
	}
	part, err := lockNew(l.partDir(), func() error { return os.Mkdir(l.partDir(), 0o700) })
	if err != nil {
		return nil, fmt.Errorf("make a place for a layer: %w", err)
	}
	if l.there() { // another program has unpacked it meanwhile
		return l, errors.Join(os.RemoveAll(l.partDir()), part.Close())
	}
	l.part = part
	return l, nil
}

// Ready reports whether the layer is there.
func (l *Layer) Ready() bool { return l.part == nil }

// Download returns a path for the compressed layer. What an interrupted program has left there is a
// beginning of it.
func (l *Layer) Download() string { return filepath.Join(l.partDir(), "download") }

// Close gives up a layer that was not unpacked. What was downloaded stays for the next try.
func (l *Layer) Close() error {
	if l.part == nil {
		return nil
	}
	err := l.part.Close()
	l.part = nil
	return err
}

// Discard is Close, and also removes what was downloaded.
func (l *Layer) Discard() error {
	if l.part == nil {
		return nil
	}
	return errors.Join(os.RemoveAll(l.partDir()), l.Close())
}

func (l *Layer) partDir() string   { return filepath.Join(l.pull.store.layers(), l.name+partEnd) }
func (l *Layer) dir(w bool) string { return filepath.Join(l.pull.store.layers(), l.dirName(w)) }
func (l *Layer) dirName(whole bool) string {
	if whole {
		return l.name + wholeEnd
	}
	return l.name
}

const (
	partEnd  = ".part"  // ends the name of what is no layer yet, or no longer
	wholeEnd = ".whole" // ends the name of a layer that has all files of the layers below it, too
)

func (l *Layer) there() bool {
	for _, whole := range []bool{false, true} {
		if _, err := os.Lstat(l.dir(whole)); err == nil {
			return true
		}
	}
	return false
}

// Add puts the layer on top of those before it. It unpacks a layer that is not ready, from an
// uncompressed tar whose digest has to be right.
func (l *Layer) Add(open func() (io.ReadCloser, error)) error {
	if !l.Ready() {
		if err := l.unpack(open); err != nil {
			return err
		}
	}
	if _, err := os.Lstat(l.dir(true)); err == nil {
		l.pull.stack = []string{l.dirName(true)}
	} else {
		l.pull.stack = append([]string{l.name}, l.pull.stack...)
	}
	return nil
}

func (l *Layer) unpack(open func() (io.ReadCloser, error)) error {
	files, work := filepath.Join(l.partDir(), "files"), filepath.Join(l.partDir(), "work")
	if err := errors.Join(os.RemoveAll(files), os.RemoveAll(work), os.Mkdir(files, 0o755), os.Mkdir(work, 0o700)); err != nil {
		return fmt.Errorf("make a place for a layer: %w", err)
	}
	at, whole, err := l.view(files, work)
	if err != nil {
		return err
	}
	in, err := open()
	if err != nil {
		return errors.Join(err, at.Close())
	}
	err = l.check(in, fmt.Sprintf("/proc/self/fd/%d", at.Fd()))
	if err := errors.Join(err, in.Close(), at.Close()); err != nil {
		return errors.Join(fmt.Errorf("unpack the layer %s: %w", l.content, err), os.RemoveAll(files))
	}
	// After a crash of the machine, what has the name of a layer has to be all of it.
	if err := unix.Syncfs(int(l.part.Fd())); err != nil {
		return fmt.Errorf("write the layer %s to the disk: %w", l.content, err)
	}
	if err := os.Rename(files, l.dir(whole)); err != nil {
		return fmt.Errorf("name a layer: %w", err)
	}
	return errors.Join(os.RemoveAll(l.partDir()), l.Close())
}

// view opens a directory that shows the layers below, and whose changes get into files.
func (l *Layer) view(files, work string) (at *os.File, whole bool, err error) {
	below := l.pull.stack
	if len(below) == 0 {
		at, err = os.Open(files)
		return at, false, err
	}
	at, err = openJoined(l.pull.store.layers(), below, files, work)
	if err == nil || !noOverlay(err) || len(below) > 1 {
		return at, false, err
	}
	if err := copyTree(filepath.Join(l.pull.store.layers(), below[0]), files); err != nil {
		return nil, false, err
	}
	at, err = os.Open(files)
	return at, true, err
}

// check unpacks a tar and compares its digest, which includes what follows the tar's end.
func (l *Layer) check(in io.Reader, to string) error {
	sum := sha256.New()
	ahead := untar.ReadAhead(in)
	defer ahead.Close()
	all := io.TeeReader(ahead, sum)
	if err := untar.Layer(all, to); err != nil {
		return err
	}
	if _, err := io.Copy(io.Discard, all); err != nil {
		return err
	}
	if got := "sha256:" + hex.EncodeToString(sum.Sum(nil)); got != l.content {
		return fmt.Errorf("%w: its digest is %s", ErrDigest, got)
	}
	return nil
}

// ErrDigest means that a layer has another content than the image says.
var ErrDigest = errors.New("it is not what the image names")

// Open opens a file of the layers so far for reading, by its path in the image. The error is
// fs.ErrNotExist if there is none.
func (p *Pull) Open(path string) (*os.File, error) {
	found, err := p.find(path, 0)
	if err != nil {
		return nil, err
	}
	defer found.Close()
	return os.Open(fmt.Sprintf("/proc/self/fd/%d", found.Fd()))
}

// HasDir reports whether the layers so far have a directory.
func (p *Pull) HasDir(path string) bool {
	found, err := p.find(path, fs.ModeDir)
	return err == nil && found.Close() == nil
}

// find returns what the topmost layer with a path has there, if it is of this type.
func (p *Pull) find(path string, kind fs.FileMode) (*os.File, error) {
	for _, name := range p.stack {
		found, err := pathrs.OpenInRoot(filepath.Join(p.store.layers(), name), path)
		if errors.Is(err, fs.ErrNotExist) {
			continue
		}
		if err != nil {
			return nil, err
		}
		info, err := found.Stat()
		if err != nil || info.Mode().Type() != kind { // overlayfs marks a removed file by a device
			return nil, errors.Join(err, found.Close(), fs.ErrNotExist)
		}
		return found, nil
	}
	return nil, fs.ErrNotExist
}

// Collect removes images that no run uses and that keep does not want, and then all layers that no
// image has. While images are pulled it removes none.
func (s Store) Collect(dry bool, keep func(Image) bool) (removed []Image, err error) {
	if _, err := os.Lstat(s.layers()); errors.Is(err, fs.ErrNotExist) {
		return nil, nil
	}
	pulls, err := flock(s.layers(), unix.LOCK_EX|unix.LOCK_NB)
	if errors.Is(err, unix.EWOULDBLOCK) {
		return nil, ErrPulling
	}
	if err != nil {
		return nil, err
	}
	defer pulls.Close()
	all, err := s.List()
	if err != nil {
		return nil, err
	}
	used := map[string]bool{}
	for _, i := range all {
		gone := !keep(i)
		if gone {
			gone, err = i.remove(dry)
		}
		if err != nil {
			return removed, err
		}
		if gone {
			removed = append(removed, i)
			continue
		}
		for _, name := range i.Layers {
			used[name] = true
		}
	}
	if dry {
		return removed, nil
	}
	return removed, errors.Join(s.forgetNames(removed), s.removeCopies(used), removeLayers(s.layers(), used))
}

// ErrPulling means that layers cannot be removed, because some may be those of an image that is not
// there yet.
var ErrPulling = errors.New("an image is being pulled: try again when that is done")

// remove removes the description of an image, unless a run uses it.
func (i *Image) remove(dry bool) (bool, error) {
	lock, err := flock(i.path, unix.LOCK_EX|unix.LOCK_NB)
	if errors.Is(err, unix.EWOULDBLOCK) {
		return false, nil
	}
	if err != nil {
		return false, err
	}
	defer lock.Close()
	if dry {
		return true, nil
	}
	return true, os.Remove(i.path)
}

func (s Store) forgetNames(removed []Image) error {
	if len(removed) == 0 {
		return nil
	}
	lock, err := flock(s.images(), unix.LOCK_EX)
	if err != nil {
		return err
	}
	defer lock.Close()
	names, err := s.names()
	if err != nil {
		return err
	}
	for _, i := range removed {
		for _, name := range i.Names {
			delete(names, name)
		}
	}
	return writeJSON(s.namesFile(), names)
}

// removeLayers also removes what interrupted pulls have left.
func removeLayers(dir string, used map[string]bool) error {
	entries, err := os.ReadDir(dir)
	errs := []error{err}
	for _, e := range entries {
		if used[e.Name()] {
			continue
		}
		// It gets another name first: half a layer must not look like a layer.
		path := filepath.Join(dir, e.Name())
		gone := strings.TrimSuffix(path, partEnd) + partEnd
		if gone != path {
			if err := errors.Join(userns.RemoveAll(gone), os.Rename(path, gone)); err != nil {
				errs = append(errs, err)
				continue
			}
		}
		errs = append(errs, userns.RemoveAll(gone))
	}
	return errors.Join(errs...)
}
