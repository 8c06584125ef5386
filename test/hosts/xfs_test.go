package hosts

import (
	"bytes"
	"os"
	"os/exec"
	"path/filepath"
	"testing"

	"golang.org/x/sys/unix"

	"github.com/dewarhq/dewar/sandbox/disk"
	"github.com/dewarhq/dewar/test/support/needs"
)

func TestXFSChargesOnlyRequestedBlocks(t *testing.T) {
	needs.Root(t)
	mkfs := needs.Program(t, "mkfs.xfs")
	mount := needs.Program(t, "mount")
	const megabyte = 1 << 20
	h := newHost(t)
	h.privateMounts()
	image := h.write("image", "")
	h.must(os.Truncate(image, 2048*megabyte))
	h.must(exec.Command(mkfs, "-q", image).Run())
	h.must(os.MkdirAll(h.root, 0o755))
	// With allocsize, XFS reserves a predictable amount beyond the end of each file.
	if out, err := exec.Command(mount, "-o", "loop,allocsize=64m", image, h.root).CombinedOutput(); err != nil {
		t.Skipf("%sXFS on a loop device: %v: %s", needs.ReasonKernel, err, out)
	}
	t.Cleanup(func() { h.must(unix.Unmount(h.root, unix.MNT_DETACH)) })

	for _, c := range []struct {
		name               string
		hole, preallocated int64
		sync               bool
		want               int64
	}{
		{name: "growing", want: 5 * megabyte},
		{name: "synced", sync: true, want: 5 * megabyte},
		{name: "sparse", hole: 1024 * megabyte, want: 5 * megabyte},
		{name: "preallocated", preallocated: 20 * megabyte, want: 20 * megabyte},
	} {
		dir := filepath.Join(h.root, c.name)
		h.must(os.Mkdir(dir, 0o755))
		f, err := os.Create(filepath.Join(dir, "file"))
		h.must(err)
		defer f.Close() // closing it frees the reserved blocks
		if c.preallocated > 0 {
			h.must(unix.Fallocate(int(f.Fd()), unix.FALLOC_FL_KEEP_SIZE, 0, c.preallocated))
		}
		_, err = f.WriteAt(bytes.Repeat([]byte("x"), 5*megabyte), c.hole)
		h.must(err)
		if c.sync {
			h.must(f.Sync())
		}
		var st unix.Stat_t
		h.must(unix.Fstat(int(f.Fd()), &st))
		if c.preallocated == 0 && st.Blocks*512 <= c.want+megabyte {
			t.Errorf("%s file: XFS has reserved no blocks, so the test shows nothing", c.name)
		}
		usage, err := disk.Count(t.Context(), dir)
		if err != nil || usage.Bytes < c.want || usage.Bytes > c.want+megabyte {
			t.Errorf("%s file: got %d bytes, %v; want %d", c.name, usage.Bytes, err, c.want)
		}
	}
}
