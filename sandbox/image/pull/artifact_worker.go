//go:build linux

package pull

import (
	"context"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"net/url"
	"os"
	"path/filepath"
	"strings"
	"syscall"

	"golang.org/x/sys/unix"

	"github.com/dewarhq/dewar/internal/filelock"
	"github.com/dewarhq/dewar/sandbox"
	"github.com/dewarhq/dewar/sandbox/image"
	"github.com/dewarhq/dewar/sandbox/unpack"
	"github.com/dewarhq/dewar/task"
	"github.com/dewarhq/dewar/task/sourceurl"
)

// workerParentEnv holds the pid of the process that called runWorker.
const workerParentEnv = "_DEWAR_ARTIFACT_PARENT"

// The directories that the worker inherits. It may be unable to reach them by their own paths.
const (
	workerStaging = "/proc/self/fd/3"
	workerCache   = "/proc/self/fd/4"
)

// workerDigestsFD is the inherited descriptor of task.Dir.Digests.
const workerDigestsFD = 5

// worker downloads and unpacks the artifacts of one task.
type worker struct {
	tree      unpack.Tree // the staging directory
	cacheDir  string      // empty if there is no cache
	endpoints []*endpoint // one for each artifact
	digests   *os.File    // nil if the task specifies all digests
}

// fetchArtifacts is the worker's main function. It reads the operator's settings, becomes the
// task's user, and only then contacts a server.
func fetchArtifacts(ctx context.Context, cached bool) error {
	l, err := readLaunch()
	if err != nil {
		return err
	}
	w := &worker{}
	if cached {
		w.cacheDir = workerCache
	}
	if hasUnknownDigest(&l) {
		w.digests = os.NewFile(workerDigestsFD, "the artifacts' digests")
	}
	w.tree.Limit = image.ArtifactLimit(&l.Task)
	if w.endpoints, err = artifactEndpoints(l.Task.Artifacts); err != nil {
		return err
	}
	if w.tree.Root, err = os.OpenRoot(workerStaging); err != nil {
		return err
	}
	defer w.tree.Root.Close()
	w.tree.Check = newMemoryGuard().check
	realPaths := inheritedPaths()
	if err := becomeUser(l.User); err != nil {
		return fmt.Errorf("download artifacts as user %s: %w", l.User, err)
	}
	if err := dieWithParent(workerParentEnv); err != nil { // changing the user has reset the signal
		return err
	}
	for i, a := range l.Task.Artifacts {
		err := w.fetch(ctx, a, w.endpoints[i])
		if errors.Is(err, unpack.ErrTooLarge) {
			err = diskLimitError(w.tree.Limit)
		}
		if err != nil {
			return fmt.Errorf("artifact %s failed: %w", a, rewordedError{realPaths.Replace(err.Error()), err})
		}
	}
	return nil
}

func diskLimitError(limit int64) error {
	return fmt.Errorf("the artifacts exceed the task's disk limit of %s; raise resources.disk", task.Size(limit))
}

// inheritedPaths replaces the paths of the inherited directories by those that people know.
func inheritedPaths() *strings.Replacer {
	var pairs []string
	for _, inherited := range []string{workerStaging, workerCache} {
		if path, err := os.Readlink(inherited); err == nil {
			pairs = append(pairs, inherited, path)
		}
	}
	return strings.NewReplacer(pairs...)
}

// readLaunch reads a task.Launch from stdin.
func readLaunch() (task.Launch, error) {
	data, err := io.ReadAll(os.Stdin)
	if err != nil {
		return task.Launch{}, fmt.Errorf("read the task: %w", err)
	}
	return task.ReadLaunch(data)
}

// artifactEndpoints returns the server of each artifact.
func artifactEndpoints(artifacts []task.Artifact) ([]*endpoint, error) {
	s, err := loadSettings()
	if err != nil {
		return nil, err
	}
	endpoints := make([]*endpoint, len(artifacts))
	for i, a := range artifacts {
		u, err := url.Parse(a.URL)
		if err != nil { // the error would quote credentials
			return nil, fmt.Errorf("artifact %d has an invalid URL", i+1)
		}
		if endpoints[i], err = newEndpoint(s, u.Host, ""); err != nil {
			return nil, err
		}
	}
	return endpoints, nil
}

// becomeUser gives up root permanently. The user's other processes cannot trace this one or use
// its descriptors.
func becomeUser(name string) error {
	u, err := sandbox.ResolveUser(name, nil)
	if err != nil || os.Geteuid() != 0 || u.UID == 0 {
		return err
	}
	if err := syscall.Setgroups(u.Groups); err != nil {
		return os.NewSyscallError("setgroups", err)
	}
	if err := syscall.Setgid(u.GID); err != nil {
		return os.NewSyscallError("setgid", err)
	}
	if err := syscall.Setuid(u.UID); err != nil {
		return os.NewSyscallError("setuid", err)
	}
	return os.NewSyscallError("prctl", unix.Prctl(unix.PR_SET_DUMPABLE, 0, 0, 0, 0))
}

// fetch adds one artifact to the staging directory.
func (w *worker) fetch(ctx context.Context, a task.Artifact, e *endpoint) error {
	p := newProgress(a.String())
	defer p.Close()
	cached := a.SHA256 != "" && w.cacheDir != ""
	f, err := w.download(ctx, a, e, p, cached)
	if cached && isDiskFull(err) { // the sandbox may be on another disk
		p.logf("the cache is full; downloading without it")
		f, err = w.download(ctx, a, e, p, false)
	}
	if err != nil {
		return err
	}
	defer f.Close()
	info, err := f.Stat()
	if err != nil {
		return err
	}
	p.finishDownload()
	if err := w.recordDigest(a, f); err != nil {
		return err
	}
	content := io.NewSectionReader(f, 0, info.Size())
	if !a.IsArchive() {
		if err := w.tree.AddFile(content, a.Target(), fs.FileMode(a.Mode.OrDefault())); err != nil {
			return fmt.Errorf("write %s: %w", a.Target(), err)
		}
		return nil
	}
	err = w.tree.AddArchive(content, a.Target())
	if errors.Is(err, unpack.ErrFormat) {
		return fmt.Errorf("the file is %w; set unpack: false to keep it as a file", err)
	}
	if unsupported, ok := errors.AsType[unpack.UnsupportedError](err); ok {
		return fmt.Errorf("%w; repack the archive as .tar.gz, or set unpack: false and unpack it in a process", unsupported)
	}
	if err != nil {
		return fmt.Errorf("unpack: %w", err)
	}
	return nil
}

// recordDigest appends the digest of a download to w.digests, if there is that file.
func (w *worker) recordDigest(a task.Artifact, f *os.File) (err error) {
	if w.digests == nil {
		return nil
	}
	digest := a.SHA256
	if digest == "" {
		digest, err = fileDigest(f)
	}
	if err == nil {
		_, err = fmt.Fprintln(w.digests, digest)
	}
	return err
}

// download returns a file with the artifact's verified content. A cached file is verified like a
// download, so a corrupt cache costs only time.
func (w *worker) download(ctx context.Context, a task.Artifact, e *endpoint, p *progress, cached bool) (*os.File, error) {
	d := &artifactDownload{url: a.URL, digest: strings.ToLower(a.SHA256), limit: w.tree.Limit, progress: p}
	var err error
	if cached {
		d.file, err = image.LockArtifact(w.cacheDir, image.ArtifactEntry(a))
	} else {
		d.file, err = w.createUnnamed()
	}
	if err != nil {
		return nil, fmt.Errorf("create a file for the download: %w", err)
	}
	var fallback *os.File
	if _, isLocal := sourceurl.Path(a.URL); isLocal {
		p.finishDownload()
		if d.verify() != nil {
			err = errors.New("its copy is no longer in the cache; deploy the task again")
		}
	} else if d.digest == "" || d.verify() != nil {
		fallback, err = w.request(ctx, d, e)
	}
	if err == nil && fallback == nil { // a verified file is never changed, so others can read it at the same time
		return d.file, filelock.Unlock(d.file)
	}
	// Running tasks need the space more than the next download needs a prefix.
	if cached && (!isTransient(err) || isDiskFull(err) || d.size() == 0) {
		_ = os.Remove(d.file.Name()) // otherwise it expires
	}
	d.file.Close()
	return fallback, err
}

// request completes a download, with retries. If the server does not deliver anything, it returns the file
// that a release up to 0.15 has cached, if there is one. The URL of such a file is unknown. A stored job may have
// a URL that has expired since, so only a server that has other content rules the file out.
func (w *worker) request(ctx context.Context, d *artifactDownload, e *endpoint) (fallback *os.File, err error) {
	e.fileServer = true
	err = (&failover{endpoints: []*endpoint{e}, logf: d.progress.logf}).do(ctx, func(e *endpoint) error {
		err := d.attempt(ctx, e)
		if err == nil || d.served {
			return err
		}
		if fallback = w.openByDigest(d.digest); fallback == nil {
			return err
		}
		d.progress.logf("%v; using the file with this sha256 that an earlier release of Dewar has cached", err)
		return nil
	})
	return fallback, err
}

// openByDigest returns the cache entry that is named after a digest alone, or nil unless it has that digest.
func (w *worker) openByDigest(digest string) *os.File {
	if digest == "" || w.cacheDir == "" {
		return nil
	}
	if _, err := os.Lstat(filepath.Join(w.cacheDir, digest)); err != nil {
		return nil
	}
	f, err := image.LockArtifact(w.cacheDir, digest)
	if err != nil {
		return nil
	}
	if got, err := fileDigest(f); err != nil || got != digest || filelock.Unlock(f) != nil {
		f.Close()
		return nil
	}
	return f
}

// createUnnamed creates a file in the staging directory that disappears when it is closed.
func (w *worker) createUnnamed() (*os.File, error) {
	f, err := os.CreateTemp(workerStaging, ".download")
	if err != nil {
		return nil, err
	}
	if err := os.Remove(f.Name()); err != nil {
		return nil, errors.Join(err, f.Close())
	}
	return f, nil
}
