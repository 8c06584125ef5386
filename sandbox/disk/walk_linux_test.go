package disk

import (
	"context"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"golang.org/x/sys/unix"

	"github.com/dewarhq/dewar/test/support/bubble"
	"github.com/dewarhq/dewar/test/support/needs"
)

// mustWalk walks a directory without pausing.
func mustWalk(t *testing.T, dir string) Usage {
	t.Helper()
	w := walk{start: time.Now()}
	if err := w.run(t.Context(), dir, func() error { return nil }); err != nil {
		t.Fatal(err)
	}
	return w.usage()
}

func writeFile(t *testing.T, path string, size int) {
	t.Helper()
	if err := os.MkdirAll(filepath.Dir(path), 0o755); err != nil {
		t.Fatal(err)
	}
	if err := os.WriteFile(path, make([]byte, size), 0o644); err != nil {
		t.Fatal(err)
	}
}

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

// du returns the result of du(1), which counts as we do.
func du(t *testing.T, dir string) (bytes int64) {
	t.Helper()
	out, err := exec.Command(needs.Program(t, "du"), "-s", "--block-size=1", dir).Output()
	must(t, err)
	if _, err := fmt.Sscan(string(out), &bytes); err != nil {
		t.Fatalf("du printed %q: %v", out, err)
	}
	return bytes
}

func TestMeasureMatchesDu(t *testing.T) {
	dir := t.TempDir()
	writeFile(t, dir+"/.logs/web/0/stdout", 100_000)
	writeFile(t, dir+"/a b/ä\n", 1)
	must(t, os.Link(dir+"/a b/ä\n", dir+"/linked"))
	must(t, os.Symlink("/usr", dir+"/trap"))
	must(t, os.Symlink(strings.Repeat("x/", 2000), dir+"/long"))
	must(t, unix.Mkfifo(dir+"/pipe", 0o600))
	must(t, os.WriteFile(dir+"/sparse", nil, 0o600))
	must(t, os.Truncate(dir+"/sparse", 1<<40))
	start := time.Now()
	u, err := Measure(t.Context(), dir)
	must(t, err)
	if want := du(t, dir); u.Bytes != want {
		t.Errorf("got %d bytes, du reports %d", u.Bytes, want)
	}
	if u.Files != 11 || u.Partial() || u.Mounts != 0 {
		t.Errorf("want 11 files and nothing left out: %+v", u)
	}
	if u.Started.Before(start) {
		t.Errorf("Started = %v, want %v or later", u.Started, start)
	}
	if u.Finished.Before(u.Started) {
		t.Errorf("Finished = %v, want %v or later", u.Finished, u.Started)
	}
	if u.CPU <= 0 {
		t.Errorf("CPU = %v, want more than 0", u.CPU)
	}
}

func TestMeasureWithoutStatx(t *testing.T) {
	dir := t.TempDir()
	writeFile(t, dir+"/x/y/z", 70_000)
	want := mustWalk(t, dir)
	statxUnavailable.Store(true)
	defer statxUnavailable.Store(false)
	got := mustWalk(t, dir)
	if got.Bytes != want.Bytes {
		t.Errorf("Bytes = %v, want %v as with statx", got.Bytes, want.Bytes)
	}
	if got.Files != want.Files {
		t.Errorf("Files = %v, want %v as with statx", got.Files, want.Files)
	}
	if got.Files != 4 {
		t.Errorf("Files = %v, want 4", got.Files)
	}
}

func TestMeasureRejectsSymlink(t *testing.T) {
	dir := t.TempDir()
	must(t, os.Symlink("/usr", dir+"/sandbox"))
	if u, err := Measure(t.Context(), dir+"/sandbox"); err == nil || u.Files != 0 {
		t.Errorf("a link was followed: %+v, %v", u, err)
	}
	if _, err := Measure(t.Context(), dir+"/none"); !errors.Is(err, os.ErrNotExist) {
		t.Errorf("missing directory: got %v, want ErrNotExist", err)
	}
}

// createDeepTree creates a chain of n directories, each with a file, whose path is far longer
// than PATH_MAX.
func createDeepTree(t *testing.T, top string, n int) {
	t.Helper()
	fd, err := unix.Open(top, dirFlags, 0)
	must(t, err)
	name := strings.Repeat("d", 200)
	for range n {
		must(t, unix.Mkdirat(fd, name, 0o755))
		f, err := unix.Openat(fd, "f", unix.O_CREAT|unix.O_WRONLY|unix.O_CLOEXEC, 0o644)
		must(t, err)
		must(t, unix.Close(f))
		next, err := unix.Openat(fd, name, dirFlags, 0)
		must(t, err)
		must(t, unix.Close(fd))
		fd = next
	}
	must(t, unix.Close(fd))
}

// openFiles returns the number of descriptors of this process.
func openFiles(t *testing.T) int {
	t.Helper()
	names, err := os.ReadDir("/proc/self/fd")
	must(t, err)
	return len(names)
}

func TestDeepNesting(t *testing.T) {
	dir := t.TempDir()
	const deep = 500 // 100,000 bytes of path
	createDeepTree(t, dir, deep)
	writeFile(t, dir+"/zz/after", 1)
	u, peak, leaked := walkCountingFDs(t, dir)
	if u.Files != 2*deep+3 || u.Partial() {
		t.Errorf("%d levels with a file in each: %+v", deep, u)
	}
	if peak > 32 || leaked != 0 {
		t.Errorf("%d extra descriptors were open during the walk, %d after it", peak, leaked)
	}
}

// walkCountingFDs walks a directory step by step. peak is the largest number of extra
// descriptors open during the walk, and leaked is the number afterward.
func walkCountingFDs(t *testing.T, dir string) (u Usage, peak, leaked int) {
	t.Helper()
	before := openFiles(t)
	tr, f, err := openTree(dir)
	must(t, err)
	var w walk
	for w.record(f) {
		if f = tr.step(); f.typ == entryDir {
			peak = max(peak, openFiles(t)-before)
		}
	}
	tr.close()
	return w.usage(), peak, openFiles(t) - before
}

// In a wide and deep tree, directories that were closed on the way down are continued at the right
// position.
func TestEvictedDirectoriesResume(t *testing.T) {
	dir := t.TempDir()
	path, files := dir, int64(1)
	for i := range maxOpenDirs * 3 {
		for k := range 5 {
			must(t, os.MkdirAll(fmt.Sprintf("%s/side%d/%d", path, k, i), 0o755))
			files += 2
		}
		path += "/m"
		must(t, os.Mkdir(path, 0o755))
		files++
	}
	if u := mustWalk(t, dir); u.Files != files || u.Partial() {
		t.Errorf("want %d files: %+v", files, u)
	}
}

func TestParentMovedDuringWalk(t *testing.T) {
	dir := t.TempDir()
	must(t, os.MkdirAll(dir+"/out", 0o755))
	top := dir + "/top"
	must(t, os.Mkdir(top, 0o755))
	createDeepTree(t, top, maxOpenDirs*2)
	tr, _, err := openTree(top)
	must(t, err)
	defer tr.close()
	for len(tr.levels) < maxOpenDirs*2 {
		if f := tr.step(); f.typ == entryEOF {
			t.Fatal("the walk ended before it reached the bottom")
		}
	}
	// The directory from which it would reopen a closed one is moved away.
	name := strings.Repeat("d", 200)
	fd, err := unix.Open(top, dirFlags, 0)
	must(t, err)
	defer unix.Close(fd)
	closed := len(tr.levels) - maxOpenDirs
	from, err := unix.Dup(fd)
	must(t, err)
	for range closed {
		next, err := unix.Openat(from, name, dirFlags, 0)
		must(t, err)
		must(t, unix.Close(from))
		from = next
	}
	must(t, unix.Renameat(from, name, unix.AT_FDCWD, dir+"/out/moved"))
	must(t, unix.Close(from))
	lost := 0
	for {
		f := tr.step()
		if f.typ == entryEOF {
			break
		}
		if f.typ == entryUnreadable {
			lost++
			if !errors.Is(f.err, errMoved) {
				t.Error(f.err)
			}
		}
	}
	if lost != 1 {
		t.Errorf("got %d unreadable entries, want 1", lost)
	}
}

func TestMeasureCanceled(t *testing.T) {
	dir := t.TempDir()
	const files = 10_000
	createFiles(t, dir, files)
	before := openFiles(t)
	bubble.Test(t, func(t *testing.T) { // in which only sleeps take time
		ctx, cancel := context.WithCancelCause(t.Context())
		cause := errors.New("the task is over")
		time.AfterFunc(100*time.Millisecond, func() { cancel(cause) })
		start := time.Now()
		u, err := Measure(ctx, dir)
		if !errors.Is(err, cause) {
			t.Errorf("interrupted: got error %v, want %v", err, cause)
		}
		if !u.Finished.IsZero() {
			t.Errorf("interrupted: Finished = %v, want the zero time", u.Finished)
		}
		if u.Files == 0 || u.Files > files {
			t.Errorf("interrupted: Files = %d, want 1 to %d", u.Files, files)
		}
		if elapsed := time.Since(start); elapsed != 100*time.Millisecond {
			t.Errorf("canceled after 100 ms, but returned after %v", elapsed)
		}
		if u, err := Measure(ctx, dir); !errors.Is(err, cause) || u.Files != 0 {
			t.Errorf("canceled before the start: %+v, %v", u, err)
		}
	})
	if after := openFiles(t); after != before {
		t.Errorf("%d descriptors before, %d after", before, after)
	}
}

func TestUnreadableDirectoriesAreReported(t *testing.T) {
	needs.User(t)
	dir := t.TempDir()
	writeFile(t, dir+"/closed/big", 1<<20)
	writeFile(t, dir+"/listed/big", 1<<20)
	must(t, os.Chmod(dir+"/closed", 0))
	must(t, os.Chmod(dir+"/listed", 0o400))
	defer os.Chmod(dir+"/closed", 0o700)
	defer os.Chmod(dir+"/listed", 0o700)
	u := mustWalk(t, dir)
	if u.Unreadable != 2 {
		t.Errorf("Unreadable = %d, want 2: one directory cannot be opened, and one cannot be searched", u.Unreadable)
	}
	if !u.Partial() {
		t.Error("Partial() = false, want true")
	}
	if u.Files != 3 {
		t.Errorf("Files = %v, want 3", u.Files)
	}
	if !strings.Contains(u.FirstError, "permission denied") {
		t.Errorf(`FirstError = %q, want it to contain "permission denied"`, u.FirstError)
	}
}
