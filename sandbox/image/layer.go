//go:build linux

package image

import (
	"crypto/sha256"
	"encoding/hex"
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"

	"golang.org/x/sys/unix"

	"github.com/dewarhq/dewar/sandbox/untar"
)

// Layer is one layer of a Pull. It is ready if it was already in the store. Otherwise it is
// locked against other pulls until it is unpacked or closed.
type Layer struct {
	pull     *Pull
	name     string
	diffID   string   // digest of the uncompressed tar
	partLock *os.File // locked; nil if the layer is in the store
}

// Ready reports whether the layer is in the store.
func (l *Layer) Ready() bool { return l.partLock == nil }

// Download returns the path for the compressed layer. An existing file there is a prefix left
// by an interrupted pull.
func (l *Layer) Download() string { return filepath.Join(l.partDir(), "download") }

// Close releases a layer that was not unpacked. The partial download is kept for the next
// attempt.
func (l *Layer) Close() error {
	if l.partLock == nil {
		return nil
	}
	err := l.partLock.Close()
	l.partLock = nil
	return err
}

// Discard is Close, and also removes what was downloaded.
func (l *Layer) Discard() error {
	if l.partLock == nil {
		return nil
	}
	return errors.Join(os.RemoveAll(l.partDir()), l.Close())
}

func (l *Layer) partDir() string {
	return filepath.Join(l.pull.store.layersDir(), l.name+partialSuffix)
}
func (l *Layer) dir(flattened bool) string {
	return filepath.Join(l.pull.store.layersDir(), l.dirName(flattened))
}
func (l *Layer) dirName(flattened bool) string {
	if flattened {
		return l.name + flattenedSuffix
	}
	return l.name
}

const (
	partialSuffix   = ".part"  // marks a layer that is incomplete or being removed
	flattenedSuffix = ".whole" // marks a layer that includes all files of the lower layers
)

func (l *Layer) exists() bool {
	for _, flattened := range []bool{false, true} {
		if _, err := os.Lstat(l.dir(flattened)); err == nil {
			return true
		}
	}
	return false
}

// Add stacks the layer on the previous ones. If it is not ready, Add unpacks it from the
// uncompressed tar that open returns, and verifies the digest.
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
		return fmt.Errorf("create layer directory: %w", err)
	}
	viewDir, flattened, err := l.openView(files, work)
	if err != nil {
		return err
	}
	in, err := open()
	if err != nil {
		return errors.Join(err, viewDir.Close())
	}
	err = l.unpackAndVerify(in, fmt.Sprintf("/proc/self/fd/%d", viewDir.Fd()))
	if err := errors.Join(err, in.Close(), viewDir.Close()); err != nil {
		return errors.Join(fmt.Errorf("unpack layer %s: %w", l.diffID, err), os.RemoveAll(files))
	}
	// Sync before the rename, so that a layer under its final name is complete even after a
	// host crash.
	if err := unix.Syncfs(int(l.partLock.Fd())); err != nil {
		return fmt.Errorf("sync layer %s: %w", l.diffID, err)
	}
	if err := os.Rename(files, l.dir(flattened)); err != nil {
		return fmt.Errorf("commit layer: %w", err)
	}
	return errors.Join(os.RemoveAll(l.partDir()), l.Close())
}

// openView opens a directory that shows the lower layers and whose changes go to files.
func (l *Layer) openView(files, work string) (viewDir *os.File, flattened bool, err error) {
	lower := l.pull.stack
	if len(lower) == 0 {
		viewDir, err = os.Open(files)
		return viewDir, false, err
	}
	viewDir, err = openOverlay(work, l.pull.store.layersDir(), lower, files, work)
	if err == nil || !isOverlayUnsupported(err) || len(lower) > 1 {
		return viewDir, false, err
	}
	if err := copyTree(filepath.Join(l.pull.store.layersDir(), lower[0]), files); err != nil {
		return nil, false, err
	}
	viewDir, err = os.Open(files)
	return viewDir, true, err
}

// unpackAndVerify unpacks a tar and verifies its digest, which covers any data after the end of
// the archive.
func (l *Layer) unpackAndVerify(in io.Reader, dst string) error {
	sum := sha256.New()
	ahead := untar.ReadAhead(in)
	defer ahead.Close()
	tee := io.TeeReader(ahead, sum)
	if err := untar.Layer(tee, dst, l.pull.isValidOwner); err != nil {
		return err
	}
	if _, err := io.Copy(io.Discard, tee); err != nil {
		return err
	}
	if got := "sha256:" + hex.EncodeToString(sum.Sum(nil)); got != l.diffID {
		return fmt.Errorf("%w: got %s", ErrDigest, got)
	}
	return nil
}

// ErrDigest means that a layer's content does not match the digest in the image.
var ErrDigest = errors.New("layer digest does not match the image")
