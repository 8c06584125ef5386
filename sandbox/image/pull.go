//go:build linux

package image

import (
	"crypto/sha256"
	"encoding/hex"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"slices"

	"github.com/cyphar/filepath-securejoin/pathrs-lite"
	"golang.org/x/sys/unix"

	"github.com/dewarhq/dewar/internal/filelock"
	"github.com/dewarhq/dewar/sandbox/userns"
)

// Pull adds layers to the store. Close it after recording the image; until then, its layers
// cannot be removed.
type Pull struct {
	store   Store
	lock    *os.File
	stack   []string // layers added so far, topmost first
	chainID string
	keep    []int // see Restart
}

// Pull starts a pull with no layers.
func (s Store) Pull() (*Pull, error) {
	if os.Geteuid() != 0 {
		return nil, errors.New("pulling an image requires root, at least in a user namespace, because its files have many owners")
	}
	if err := s.createDirs(); err != nil {
		return nil, err
	}
	lock, err := filelock.Open(s.layersDir(), filelock.Shared)
	if err != nil {
		return nil, err
	}
	return &Pull{store: s, lock: lock}, nil
}

// Close releases the lock on the layers.
func (p *Pull) Close() error { return p.lock.Close() }

// Restart starts again with no layers. Files whose owner or group is outside a task's ID range
// are given to root, except for the IDs in keep, which are those of the image's user. Layers are
// shared only between pulls that keep the same IDs.
func (p *Pull) Restart(keep []int) {
	p.stack = nil
	p.keep = keep
	p.chainID = ""
	if len(keep) > 0 {
		p.chainID = fmt.Sprint(keep)
	}
}

// isValidOwner reports whether files keep a user or group ID when they are unpacked.
//
// A task has only the IDs below userns.Size, and the ID of its image's user. A file with another ID
// goes to root, and loses its setuid or setgid bit. Images share layers, so the first pull of a
// layer decides, until all images that have it are removed.
func (p *Pull) isValidOwner(id int) bool {
	return id >= 0 && id < userns.Size || slices.Contains(p.keep, id)
}

// Layers returns the directories of all layers so far, the topmost first.
func (p *Pull) Layers() []string { return p.stack }

// Next returns the next layer, identified by the digest of its uncompressed tar ("sha256:…").
// It blocks while another process is fetching the same layer.
func (p *Pull) Next(diffID string) (*Layer, error) {
	sum := sha256.Sum256([]byte(p.chainID + " " + diffID))
	p.chainID = hex.EncodeToString(sum[:])
	l := &Layer{pull: p, name: p.chainID[:layerNameLen], diffID: diffID}
	if l.exists() { // its creator may have been killed before cleaning up
		return l, os.RemoveAll(l.partDir())
	}
	part, err := createAndLock(l.partDir(), func() error { return os.Mkdir(l.partDir(), 0o700) })
	if err != nil {
		return nil, fmt.Errorf("create layer directory: %w", err)
	}
	if l.exists() { // another process unpacked it in the meantime
		return l, errors.Join(os.RemoveAll(l.partDir()), part.Close())
	}
	l.partLock = part
	return l, nil
}

// Open opens a file of the layers so far for reading, by its path in the image. The error is
// fs.ErrNotExist if there is none.
func (p *Pull) Open(path string) (*os.File, error) {
	f, err := p.find(path, 0)
	if err != nil {
		return nil, err
	}
	defer f.Close()
	return os.Open(fmt.Sprintf("/proc/self/fd/%d", f.Fd()))
}

// HasDir reports whether the layers so far have a directory.
func (p *Pull) HasDir(path string) bool {
	f, err := p.find(path, fs.ModeDir)
	return err == nil && f.Close() == nil
}

// find opens path in the merged layers, provided that it has the given type.
func (p *Pull) find(path string, kind fs.FileMode) (*os.File, error) {
	root, err := p.openMerged()
	if err != nil {
		return nil, err
	}
	defer root.Close()
	f, err := pathrs.OpenatInRoot(root, path)
	if errors.Is(err, unix.ENOTDIR) {
		err = fs.ErrNotExist
	}
	if err != nil {
		return nil, err
	}
	info, err := f.Stat()
	if err != nil || info.Mode().Type() != kind {
		return nil, errors.Join(err, f.Close(), fs.ErrNotExist)
	}
	return f, nil
}

// openMerged opens the root directory of the layers so far.
func (p *Pull) openMerged() (*os.File, error) {
	switch len(p.stack) {
	case 0:
		return nil, fs.ErrNotExist
	case 1:
		return os.Open(filepath.Join(p.store.layersDir(), p.stack[0]))
	}
	return openOverlay(p.store.imagesDir(), p.store.layersDir(), p.stack, "", "")
}
