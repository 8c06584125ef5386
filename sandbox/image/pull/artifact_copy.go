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
// and prints an image.CopyResult. It reads with the caller's rights, because the task's user may have no
// access to the source.
func copySource(ctx context.Context, path string) error {
	var request image.CopyRequest
	if err := json.NewDecoder(os.Stdin).Decode(&request); err != nil {
		return fmt.Errorf("read the request: %w", err)
	}
	ctx, stop := signal.NotifyContext(ctx, syscall.SIGINT, syscall.SIGTERM) // to remove a partial copy
	defer stop()

	p := &packer{limit: request.Limit, quiet: request.DigestOnly, progress: newProgress(text.Printable(path))}
	defer p.progress.Close()
	p.progress.copying.Store(true)
	pack := func(w io.Writer) error {
		p.exclude(append(request.Exclude, string(image.DefaultStore()))) // addToCache may just have created the store
		return p.pack(ctx, w, path)
	}
	var digest string
	var err error
	if request.DigestOnly {
		digest, err = writeVerified(io.Discard, request.SHA256, pack)
	} else {
		digest, err = addToCache(request, pack)
	}
	if err != nil {
		return err
	}
	p.logf("copied %s", text.Count(p.files, "file"))
	return json.NewEncoder(os.Stdout).Encode(image.CopyResult{SHA256: digest, DirectoryDigest: p.directoryDigest()})
}

// addToCache stores the output of write in the artifact cache of a request's user, and returns its digest.
func addToCache(request image.CopyRequest, write func(io.Writer) error) (digest string, err error) {
	owner, err := sandbox.LookupUser(request.User)
	if err != nil {
		return "", err
	}
	cache, err := image.DefaultStore().OpenArtifactCache("", owner.UID, owner.GID)
	if err != nil {
		return "", fmt.Errorf("%w; set DEWAR_IMAGES to a writable directory", err)
	}
	defer cache.Close()

	// Until its digest is known, the file has a random one. To "dewar gc" it is thus a partial
	// download, which is kept while it is locked, and expires if this process is killed.
	var random [sha256.Size]byte
	rand.Read(random[:]) // documented never to fail
	f, err := image.LockArtifact(cache.Name(), hex.EncodeToString(random[:]))
	if err != nil {
		return "", err
	}
	defer f.Close()
	defer func() {
		if err != nil {
			err = errors.Join(err, os.Remove(f.Name()))
		}
	}()

	digest, err = writeVerified(f, request.SHA256, write)
	if err != nil {
		return "", err
	}
	if os.Geteuid() == 0 {
		if err := f.Chown(owner.UID, owner.GID); err != nil {
			return "", err
		}
	}
	return digest, os.Rename(f.Name(), filepath.Join(cache.Name(), digest))
}

// writeVerified passes the output of write on to dest, and returns its digest, which must equal want unless
// that is empty.
func writeVerified(dest io.Writer, want string, write func(io.Writer) error) (string, error) {
	hash := sha256.New()
	w := bufio.NewWriterSize(io.MultiWriter(dest, hash), 64<<10)
	if err := write(w); err != nil {
		return "", err
	}
	if err := w.Flush(); err != nil {
		return "", err
	}
	digest := hex.EncodeToString(hash.Sum(nil))
	if want != "" && digest != want {
		return "", checksumError{want: want, got: digest}
	}
	return digest, nil
}
