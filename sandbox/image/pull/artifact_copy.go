//go:build linux

package pull

import (
	"bufio"
	"context"
	"crypto/rand"
	"crypto/sha256"
	"encoding/hex"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"os"
	"os/signal"
	"path/filepath"
	"syscall"

	"github.com/dewarhq/dewar/internal/text"
	"github.com/dewarhq/dewar/sandbox"
	"github.com/dewarhq/dewar/sandbox/image"
)

// copySource copies a local artifact into the cache as the image.CopyRequest on stdin specifies,
// and prints its digest. It reads with the caller's rights, because the task's user may have no
// access to the source.
func copySource(ctx context.Context, path string) error {
	var request image.CopyRequest
	if err := json.NewDecoder(os.Stdin).Decode(&request); err != nil {
		return fmt.Errorf("read the request: %w", err)
	}
	ctx, stop := signal.NotifyContext(ctx, syscall.SIGINT, syscall.SIGTERM) // to remove a partial copy
	defer stop()

	p := &packer{limit: request.Limit, progress: newProgress(text.Printable(path))}
	defer p.progress.Close()
	p.progress.copying.Store(true)
	owner, err := sandbox.LookupUser(request.User)
	if err != nil {
		return err
	}
	store := image.DefaultStore()
	cache, err := store.OpenArtifactCache("", owner.UID, owner.GID)
	if err != nil {
		return fmt.Errorf("%w; set DEWAR_IMAGES to a writable directory", err)
	}
	defer cache.Close()
	for _, dir := range append(request.Exclude, string(store)) {
		if info, err := os.Stat(dir); err == nil { // otherwise it cannot be in the copy
			p.excluded = append(p.excluded, info)
		}
	}
	digest, err := addToCache(cache.Name(), owner, request.SHA256, func(w io.Writer) error { return p.pack(ctx, w, path) })
	if err != nil {
		return err
	}
	p.progress.logf("copied %s", text.Count(p.files, "file"))
	_, err = fmt.Println(digest)
	return err
}

// addToCache stores the output of write in an artifact cache, and returns its digest, which must
// equal want unless that is empty.
func addToCache(cacheDir string, owner sandbox.User, want string, write func(io.Writer) error) (digest string, err error) {
	// Until its digest is known, the file has a random one. To "dewar gc" it is thus a partial
	// download, which is kept while it is locked, and expires if this process is killed.
	var random [sha256.Size]byte
	rand.Read(random[:]) // documented never to fail
	f, err := image.LockArtifact(cacheDir, hex.EncodeToString(random[:]))
	if err != nil {
		return "", err
	}
	defer f.Close()
	defer func() {
		if err != nil {
			err = errors.Join(err, os.Remove(f.Name()))
		}
	}()

	hash := sha256.New()
	w := bufio.NewWriterSize(io.MultiWriter(f, hash), 64<<10)
	if err := write(w); err != nil {
		return "", err
	}
	if err := w.Flush(); err != nil {
		return "", err
	}
	digest = hex.EncodeToString(hash.Sum(nil))
	if want != "" && digest != want {
		return "", checksumError{want: want, got: digest}
	}
	if os.Geteuid() == 0 {
		if err := f.Chown(owner.UID, owner.GID); err != nil {
			return "", err
		}
	}
	return digest, os.Rename(f.Name(), filepath.Join(cacheDir, digest))
}
