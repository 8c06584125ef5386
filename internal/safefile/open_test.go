package safefile

import (
	"errors"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"syscall"
	"testing"

	"golang.org/x/sys/unix"

	"github.com/dewarhq/dewar/test/support/needs"
)

func must(t *testing.T, errs ...error) {
	t.Helper()
	if err := errors.Join(errs...); err != nil {
		t.Fatal(err)
	}
}

// TestRead replaces a file, and the directories above it, with other file types. Read returns
// only the content of regular files of limited size, and never blocks.
func TestRead(t *testing.T) {
	secret := filepath.Join(t.TempDir(), "secret")
	must(t, os.WriteFile(secret, []byte("secret"), 0o600))
	regular := func(path string) error { return os.WriteFile(path, []byte("said"), 0o600) }
	for name, c := range map[string]struct {
		plant func(path string) error // at a/b/file; a exists
		want  string                  // part of the error
	}{
		"file": {plant: func(path string) error {
			return errors.Join(os.Mkdir(filepath.Dir(path), 0o700), regular(path))
		}},
		"nothing": {func(string) error { return nil }, "no such file"},
		"link": {func(path string) error {
			return errors.Join(os.Mkdir(filepath.Dir(path), 0o700), os.Symlink(secret, path))
		}, "b/file: is a symbolic link, which is not followed"},
		"link on the way": {func(path string) error {
			return errors.Join(os.Rename(secret, filepath.Dir(secret)+"/file"), os.Symlink(filepath.Dir(secret), filepath.Dir(path)))
		}, "a/b: is a symbolic link, which is not followed"},
		"FIFO": {func(path string) error {
			return errors.Join(os.Mkdir(filepath.Dir(path), 0o700), syscall.Mkfifo(path, 0o600))
		}, "is a named pipe, not a regular file"},
		"directory": {func(path string) error { return os.MkdirAll(path, 0o700) }, "is a directory, not a regular file"},
		"device": {func(path string) error {
			return errors.Join(os.Mkdir(filepath.Dir(path), 0o700), unix.Mknod(path, unix.S_IFCHR|0o600, int(unix.Mkdev(1, 3))))
		}, "is a device, not a regular file"},
		"file of some length": {func(path string) error {
			return errors.Join(os.Mkdir(filepath.Dir(path), 0o700), regular(path), os.Truncate(path, 1<<40))
		}, "file is too large"},
	} {
		t.Run(name, func(t *testing.T) {
			if name == "device" {
				needs.Root(t) // only root can create one
			}
			dir := t.TempDir()
			path := filepath.Join(dir, "a/b/file")
			must(t, os.Mkdir(dir+"/a", 0o700), c.plant(path))
			data, owner, err := Read(dir, path, 100)
			if c.want == "" && (err != nil || string(data) != "said" || owner != os.Geteuid()) {
				t.Errorf("%q of uid %d, %v", data, owner, err)
			}
			if c.want != "" && (err == nil || !strings.Contains(err.Error(), c.want) || len(data) != 0) {
				t.Errorf("%q, %v; want %q", data, err, c.want)
			}
			if name == "nothing" && !errors.Is(err, fs.ErrNotExist) {
				t.Errorf("%v is not fs.ErrNotExist", err)
			}
		})
	}
}

func TestOnlyBelowDirectory(t *testing.T) {
	dir := t.TempDir()
	must(t, os.Mkdir(dir+"/a", 0o700), os.WriteFile(dir+"/file", []byte("above"), 0o600))
	for _, path := range []string{dir + "/file", dir + "/a/../file", "/etc/hostname", "file"} {
		if data, _, err := Read(dir+"/a", path, 100); err == nil {
			t.Errorf("%s: got %q, want an error", path, data)
		}
	}
}

// TestOwner: the returned owner is that of the directory, whoever has made the file.
func TestOwner(t *testing.T) {
	needs.Root(t)
	dir := t.TempDir()
	must(t, os.WriteFile(dir+"/file", []byte("said"), 0o600), os.Chown(dir, 65534, 65534))
	if data, owner, err := Read(dir, dir+"/file", 4); err != nil || owner != 65534 || string(data) != "said" {
		t.Errorf("%q of uid %d, %v", data, owner, err)
	}
}

// TestTraverseOnlyDirectory checks that Read works in a directory that can be traversed but not listed.
func TestTraverseOnlyDirectory(t *testing.T) {
	dir := t.TempDir()
	must(t, os.WriteFile(dir+"/file", []byte("the end"), 0o600), os.Chmod(dir, 0o100))
	t.Cleanup(func() { must(t, os.Chmod(dir, 0o700)) })
	f, err := Open(dir, dir+"/file")
	must(t, err)
	defer f.Close()
	if end, err := End(f, 3); err != nil || string(end) != "end" {
		t.Errorf("got %q, %v; want \"end\"", end, err)
	}
	must(t, os.Chmod(dir, 0o700))
	d, err := OpenDir(dir, dir)
	must(t, err)
	defer d.Close()
	if names, err := Names(d); err != nil || !slices.Equal(names, []string{"file"}) {
		t.Errorf("got %q, %v; want only \"file\"", names, err)
	}
}

// TestHardLink: the owner of a directory cannot have a file of another user read by linking it there.
func TestHardLink(t *testing.T) {
	needs.Root(t)
	dir, secret := t.TempDir(), filepath.Join(t.TempDir(), "secret")
	must(t, os.WriteFile(secret, []byte("secret"), 0o600), os.Link(secret, dir+"/file"))
	if data, _, err := Read(dir, dir+"/file", 100); err != nil || string(data) != "secret" {
		t.Errorf("in a directory of root: %q, %v", data, err)
	}
	must(t, os.Chown(dir, 65534, 65534))
	if data, _, err := Read(dir, dir+"/file", 100); err == nil || !strings.Contains(err.Error(), "hard-linked") {
		t.Errorf("in a directory of a user: %q, %v", data, err)
	}
	must(t, os.Remove(secret))
	if _, _, err := Read(dir, dir+"/file", 100); err != nil {
		t.Errorf("what root has made there: %v", err)
	}
}
