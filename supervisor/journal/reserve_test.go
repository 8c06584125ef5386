package journal

import (
	"bytes"
	"errors"
	"io"
	"os"
	"os/exec"
	"path/filepath"
	"runtime"
	"syscall"
	"testing"

	"golang.org/x/sys/unix"

	"github.com/dewarhq/dewar/test/support/load"
	"github.com/dewarhq/dewar/test/support/needs"
)

// onSmallDisks runs f on small file systems of 8 MB each, with journals in dir. f's
// goroutine runs in a mount namespace of its own, so the file systems disappear with it.
func onSmallDisks(t *testing.T, f func(t *testing.T, dir string)) {
	needs.Root(t)
	for _, kind := range []string{"tmpfs", "ext4"} {
		t.Run(kind, func(t *testing.T) {
			runtime.LockOSThread() // never unlocked, so that the thread ends with the test
			if err := unix.Unshare(unix.CLONE_NEWNS); err != nil {
				t.Skipf("needs: a new mount namespace: %v", err)
			}
			if err := unix.Mount("", "/", "", unix.MS_REC|unix.MS_PRIVATE, ""); err != nil {
				t.Skipf("needs: a private mount namespace: %v", err)
			}
			dir := t.TempDir()
			mount(t, kind, dir)
			t.Cleanup(func() {
				if err := unix.Unmount(dir, unix.MNT_DETACH); err != nil {
					t.Error(err)
				}
			})
			f(t, dir)
		})
	}
}

func mount(t *testing.T, kind, dir string) {
	if kind == "tmpfs" {
		if err := unix.Mount("none", dir, kind, 0, "size=8m"); err != nil {
			t.Skipf("needs: a tmpfs: %v", err)
		}
		return
	}
	image := filepath.Join(t.TempDir(), "image")
	for _, command := range [][]string{
		{"truncate", "-s", "8M", image},
		{"mkfs." + kind, "-q", "-m", "0", image},
		{"mount", "-o", "loop", image, dir},
	} {
		out, err := exec.Command(command[0], command[1:]...).CombinedOutput()
		if err != nil {
			t.Skipf("needs: a separate %s: %q: %v: %s", kind, command, err, out)
		}
	}
}

// fillDisk fills the disk with a file at path. The returned function frees the space again.
func fillDisk(t *testing.T, path string) (free func()) {
	t.Helper()
	load.FillDisk(t, path)
	return func() {
		if err := os.Remove(path); err != nil {
			t.Error(err)
		}
		unix.Sync()
	}
}

// appendUntilFull appends in the given space until that is full, and returns how many
// records fitted.
func appendUntilFull(t *testing.T, j *Journal, space Space, payload []byte) (n int) {
	t.Helper()
	load.RequireSmallDisk(t, filepath.Dir(j.path))
	for {
		size := j.Size()
		err := j.Append(space, payload)
		info, statErr := os.Stat(j.path)
		if statErr != nil || info.Size() != j.Size() {
			t.Fatalf("got %d bytes, want %d: %v", info.Size(), j.Size(), statErr)
		}
		if errors.Is(err, ErrFull) && j.Size() == size {
			return n
		}
		if err != nil {
			t.Fatal(err)
		}
		n++
	}
}

func TestFullDisk(t *testing.T) {
	needs.Time(t)
	const reserve = 100_000
	p := payloads(1)[0]
	onSmallDisks(t, func(t *testing.T, dir string) {
		path := filepath.Join(dir, "journal")
		j, _ := mustOpen(t, path, Options{Reserve: reserve, Sync: true})
		if j.reserveErr != nil {
			t.Fatal(j.reserveErr)
		}
		mustAppend(t, j, p)
		free := fillDisk(t, filepath.Join(dir, "filler"))
		count := 1 + appendUntilFull(t, j, Ordinary, p)
		if count > 2*preallocSize/len(p) {
			t.Errorf("%d appends on a full disk", count)
		}
		if hasSpace, err := j.HasSpace(); hasSpace || err != nil {
			t.Errorf("HasSpace on a full disk = %v, %v", hasSpace, err)
		}
		// Another supervisor opens the same journal on the full disk. It has the reserve
		// that the first one took.
		if err := j.Close(); err != nil {
			t.Fatal(err)
		}
		j, got := mustOpen(t, path, Options{Reserve: reserve, Sync: true})
		if len(got) != count {
			t.Fatalf("got %d records, want %d", len(got), count)
		}
		appendUntilFull(t, j, Ordinary, make([]byte, 200_000))
		if err := j.Compact(bytes.Repeat([]byte("s"), 50_000)); !errors.Is(err, ErrFull) {
			t.Errorf("compacted on a full disk: %v", err)
		}
		k := appendUntilFull(t, j, Reserve, p)
		if k < reserve/(len(p)+FrameSize) {
			t.Errorf("only %d appends of %d bytes out of a reserve of %d", k, len(p), reserve)
		}
		count += k
		if k := appendUntilFull(t, j, Ordinary, p); k != 0 {
			t.Errorf("%d ordinary appends after the reserve was exhausted", k)
		}
		free()
		if hasSpace, err := j.HasSpace(); !hasSpace || err != nil {
			t.Errorf("HasSpace after freeing space = %v, %v", hasSpace, err)
		}
		mustAppend(t, j, p)
		if _, got = mustOpen(t, path, Options{Reserve: -1}); len(got) != count+1 {
			t.Errorf("got %d records, want %d", len(got), count+1)
		}
		defer fillDisk(t, filepath.Join(dir, "filler"))()
		if k := appendUntilFull(t, j, Reserve, p); k < reserve/(len(p)+FrameSize) {
			t.Errorf("only %d appends out of the new reserve", k)
		}
	})
}

// TestShortAppendIsUndone fills the disk under a journal without a reserve. The append
// that no longer fits leaves nothing behind.
func TestShortAppendIsUndone(t *testing.T) {
	onSmallDisks(t, func(t *testing.T, dir string) {
		path := filepath.Join(dir, "journal")
		j, _ := mustOpen(t, path, Options{Reserve: -1})
		p := bytes.Repeat([]byte("p"), 3000)
		mustAppend(t, j, p)
		r := mustReader(t, path)
		free := fillDisk(t, filepath.Join(dir, "filler"))
		if hasSpace, err := j.HasSpace(); hasSpace || err != nil {
			t.Errorf("HasSpace on a full disk = %v, %v", hasSpace, err)
		}
		batch := make([][]byte, 9)
		for i := range batch {
			batch[i] = p
		}
		if err := j.Append(Ordinary, batch...); !errors.Is(err, ErrFull) {
			t.Fatalf("appended to a full disk: %v", err)
		}
		count := 1 + appendUntilFull(t, j, Ordinary, p)
		if got, err := drain(r); len(got) != count || err != io.EOF {
			t.Errorf("a reader sees %d of %d records: %v", len(got), count, err)
		}
		free()
		if hasSpace, err := j.HasSpace(); !hasSpace || err != nil {
			t.Errorf("HasSpace = %v, %v", hasSpace, err)
		}
		if err := j.Append(Ordinary, batch...); err != nil {
			t.Error(err)
		}
		if _, got := mustOpen(t, path, Options{}); len(got) != count+len(batch) {
			t.Errorf("got %d records, want %d", len(got), count+len(batch))
		}
	})
}

// TestFullDiskAtEveryCompaction compacts on a full disk, with a little more free space each
// time, until it succeeds. In either case the reserve is complete afterwards.
func TestFullDiskAtEveryCompaction(t *testing.T) {
	needs.Time(t)
	onSmallDisks(t, func(t *testing.T, dir string) {
		path, filler := filepath.Join(dir, "journal"), filepath.Join(dir, "filler")
		j, _ := mustOpen(t, path, Options{Reserve: 40_000})
		want := payloads(50)
		mustAppend(t, j, want...)
		snapshot := bytes.Repeat([]byte("s"), 20_000)
		done := false
		for n := 0; !done && n < 200; n++ {
			free := fillDisk(t, filler)
			if err := os.Truncate(filler, size(t, filler)-int64(n)*4096); err != nil {
				t.Fatal(err)
			}
			unix.Sync()
			err := j.Compact(snapshot)
			if done = err == nil; done {
				want = [][]byte{snapshot}
			} else if !errors.Is(err, ErrFull) {
				t.Fatal(err)
			}
			if left, err := filepath.Glob(path + ".*"); len(left) != 0 || err != nil {
				t.Errorf("leftover files: %q %v", left, err)
			}
			freeRest := fillDisk(t, filepath.Join(dir, "rest"))
			last := bytes.Repeat([]byte{'a' + byte(n%26)}, 39_000)
			if err := j.Append(Reserve, last); err != nil {
				t.Fatalf("after a compaction with %d pages: %v", n, err)
			}
			want = append(want, last)
			free()
			freeRest()
			if hasSpace, err := j.HasSpace(); !hasSpace || err != nil {
				t.Fatalf("HasSpace = %v, %v", hasSpace, err)
			}
			_, got := mustOpen(t, path, Options{})
			checkPayloads(t, got, want)
		}
		if !done {
			t.Error("never compacted")
		}
	})
}

func size(t *testing.T, path string) int64 {
	info, err := os.Stat(path)
	if err != nil {
		t.Fatal(err)
	}
	return info.Size()
}

func TestRelease(t *testing.T) {
	path := filepath.Join(t.TempDir(), "journal")
	j, _ := mustOpen(t, path, Options{Reserve: 1 << 20})
	if j.reserveErr != nil {
		t.Skipf("needs: fallocate: %v", j.reserveErr)
	}
	mustAppend(t, j, []byte("last"))
	if blocks(t, path) < 1<<20 {
		t.Errorf("a reserve of 1 MiB allocated %d bytes", blocks(t, path))
	}
	if err := j.Release(); err != nil {
		t.Fatal(err)
	}
	if blocks(t, path) > 64<<10 {
		t.Errorf("a released journal still has %d bytes allocated", blocks(t, path))
	}
	mustAppend(t, j, []byte("after all"))
	_, got := mustOpen(t, path, Options{})
	checkPayloads(t, got, [][]byte{[]byte("last"), []byte("after all")})
}

func blocks(t *testing.T, path string) int64 {
	info, err := os.Stat(path)
	if err != nil {
		t.Fatal(err)
	}
	return info.Sys().(*syscall.Stat_t).Blocks * 512
}
