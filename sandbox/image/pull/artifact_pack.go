//go:build linux

package pull

import (
	"archive/tar"
	"context"
	"crypto/sha256"
	"encoding/hex"
	"errors"
	"fmt"
	"hash"
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"syscall"
	"time"
)

// sourceOpenFlags do not block if a file has just been replaced by a named pipe.
const sourceOpenFlags = os.O_RDONLY | syscall.O_NONBLOCK

// packer turns a local artifact into the equivalent of a download: a file stays as it is, and a
// directory becomes a tar file. An unchanged source gives the same bytes, so it is cached once.
//
// Each hard link becomes a separate copy, and a sparse file takes its full size.
type packer struct {
	limit    int64         // maximum of size; 0: no limit
	excluded []fs.FileInfo // Dewar's own directories
	quiet    bool          // print no notes or warnings
	progress *progress

	// contents receives the headers and files of a directory, without times. It is nil for a single file.
	contents hash.Hash

	files           int   // regular files so far
	size            int64 // their total size in bytes
	warnedAboutLink bool
}

// pack writes the source at path to w. Only path itself may be a symlink that is followed.
func (p *packer) pack(ctx context.Context, w io.Writer, path string) error {
	f, err := os.OpenFile(path, sourceOpenFlags, 0)
	if err != nil {
		return err
	}
	defer f.Close()
	info, err := f.Stat()
	if err != nil {
		return err
	}
	if !info.IsDir() {
		return p.copyContent(ctx, w, f, info)
	}
	if p.isExcluded(info) {
		return errors.New("the directory contains Dewar's own data; keep the code in another one")
	}
	root, err := os.OpenRoot(path)
	if err != nil {
		return err
	}
	defer root.Close()
	p.contents = sha256.New()
	archive := tar.NewWriter(w)
	if err := p.addChildren(ctx, archive, root, "."); err != nil {
		return err
	}
	return archive.Close()
}

// directoryDigest returns the digest of p.contents, or "" if the source is a file.
func (p *packer) directoryDigest() string {
	if p.contents == nil {
		return ""
	}
	return hex.EncodeToString(p.contents.Sum(nil))
}

// writeHeader begins an entry of the archive. Launched tasks store the digest of p.contents, so a change
// of this format would deploy them again.
func (p *packer) writeHeader(w *tar.Writer, h *tar.Header) error {
	fmt.Fprintf(p.contents, "%c %o %d %s\x00%s\x00", h.Typeflag, h.Mode, h.Size, h.Name, h.Linkname)
	return w.WriteHeader(h)
}

func (p *packer) logf(format string, args ...any) {
	if !p.quiet {
		p.progress.logf(format, args...)
	}
}

// exclude leaves directories out of the copy.
func (p *packer) exclude(dirs []string) {
	for _, dir := range dirs {
		if info, err := os.Stat(dir); err == nil { // otherwise it cannot be in the copy
			p.excluded = append(p.excluded, info)
		}
	}
}

func (p *packer) isExcluded(dir fs.FileInfo) bool {
	return slices.ContainsFunc(p.excluded, func(other fs.FileInfo) bool { return os.SameFile(dir, other) })
}

// addChildren adds the entries of a directory in sorted order. fs.WalkDir would reject names that
// are not UTF-8.
func (p *packer) addChildren(ctx context.Context, w *tar.Writer, root *os.Root, dir string) error {
	f, err := root.OpenFile(dir, sourceOpenFlags, 0)
	if err != nil {
		return err
	}
	names, err := f.Readdirnames(0)
	f.Close()
	if err != nil {
		return err
	}
	slices.Sort(names)
	for _, name := range names {
		if err := p.addEntry(ctx, w, root, filepath.Join(dir, name)); err != nil {
			return err
		}
	}
	return nil
}

// addEntry adds a file, a symlink or a whole directory. It skips sockets, named pipes and devices.
func (p *packer) addEntry(ctx context.Context, w *tar.Writer, root *os.Root, name string) error {
	if name == ".git" {
		return nil
	}
	info, err := root.Lstat(name)
	if err != nil {
		return err
	}
	switch {
	case info.Mode().IsRegular():
		return p.addFile(ctx, w, root, name, info)
	case info.Mode().Type() == fs.ModeSymlink:
		return p.addSymlink(w, root, name)
	case p.isExcluded(info):
		p.logf("skipping %s, which contains Dewar's own data", name)
	case info.IsDir():
		if err := p.writeHeader(w, &tar.Header{Typeflag: tar.TypeDir, Name: name, Mode: int64(info.Mode().Perm())}); err != nil {
			return err
		}
		return p.addChildren(ctx, w, root, name)
	}
	return nil
}

func (p *packer) addFile(ctx context.Context, w *tar.Writer, root *os.Root, name string, info fs.FileInfo) error {
	if filepath.Base(name) == "pyvenv.cfg" {
		p.logf("warning: %s belongs to a virtualenv, whose scripts keep using the original directory; create the virtualenv in a step of the task", name)
	}
	f, err := root.OpenFile(name, sourceOpenFlags, 0)
	if err != nil {
		return err
	}
	defer f.Close()
	err = p.writeHeader(w, &tar.Header{
		Typeflag: tar.TypeReg,
		Name:     name,
		Mode:     int64(info.Mode().Perm()),
		Size:     info.Size(),
		ModTime:  info.ModTime().Truncate(time.Second), // package tar would round it, which invalidates .pyc files
	})
	if err != nil {
		return err
	}
	return p.copyContent(ctx, io.MultiWriter(w, p.contents), f, info)
}

// addSymlink adds a symlink unchanged. It warns about the first one that does not survive copying:
// an absolute link into the source, or a relative link out of it.
func (p *packer) addSymlink(w *tar.Writer, root *os.Root, name string) error {
	target, err := root.Readlink(name)
	if err != nil {
		return err
	}
	usesOriginal := strings.HasPrefix(target, root.Name()+"/")
	leavesSource := !filepath.IsAbs(target) && !filepath.IsLocal(filepath.Join(filepath.Dir(name), target))
	if (usesOriginal || leavesSource) && !p.warnedAboutLink {
		p.warnedAboutLink = true
		p.logf("warning: %s is a symbolic link to %s, which is outside the task's copy", name, target)
	}
	return p.writeHeader(w, &tar.Header{Typeflag: tar.TypeSymlink, Name: name, Linkname: target})
}

// copyContent copies a regular file to w. It fails if the file no longer matches info, because
// the copy could mix two versions.
func (p *packer) copyContent(ctx context.Context, w io.Writer, f *os.File, info fs.FileInfo) error {
	p.files++
	p.size += info.Size()
	if p.limit > 0 && p.size > p.limit {
		return diskLimitError(p.limit)
	}
	stop := context.AfterFunc(ctx, func() { f.Close() }) // interrupts the copy
	defer stop()
	copied, err := io.Copy(io.MultiWriter(w, p.progress), io.LimitReader(f, info.Size()))
	if ctx.Err() != nil {
		return context.Cause(ctx)
	}
	if err != nil {
		return err
	}
	current, err := f.Stat()
	if err != nil {
		return err
	}
	if copied != current.Size() || !current.ModTime().Equal(info.ModTime()) {
		return fmt.Errorf("%s changed while it was copied; try again when nothing writes to it", f.Name())
	}
	return nil
}
