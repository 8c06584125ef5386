package shares

import (
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"golang.org/x/sys/unix"

	"github.com/dewarhq/dewar/sandbox/cgroup"
	"github.com/dewarhq/dewar/test/support/needs"
)

// nullBlkModule exists if the kernel can create slow disks, as in the guests of test/cmd/vm.
const nullBlkModule = "/sys/module/null_blk"

// requireController skips the test unless it runs as root and tasks can use a controller. It
// returns the hierarchy that has the controller.
func requireController(t *testing.T, name string) cgroup.Mode {
	t.Helper()
	needs.Root(t)
	host, err := cgroup.Detect()
	if err != nil {
		t.Fatal(err)
	}
	status := host.Controllers[name]
	if !status.Usable {
		t.Skip(needs.Prefix + "the controller " + name + ": " + status.Reason)
	}
	requireCPUController(t)
	return status.Hierarchy
}

// useAnyDisk puts the task root on a block device.
func (f *fixture) useAnyDisk() {
	f.t.Helper()
	if _, err := os.Stat(nullBlkModule); err == nil {
		f.useNewDisk(0)
		return
	}
	var st unix.Stat_t
	if err := unix.Stat(filepath.Dir(f.root), &st); err != nil || unix.Major(st.Dev) == 0 {
		f.t.Skip(needs.Prefix + "a temporary directory on a disk")
	}
}

// slowDisk is a latency at which even an emulated guest keeps a disk busy.
const slowDisk = 15 * time.Millisecond

// useNewDisk puts the task root on a new disk that serves one request at a time, with the given
// latency. It returns the disk's name.
func (f *fixture) useNewDisk(latency time.Duration) string {
	t := f.t
	t.Helper()
	needs.Root(t)
	if _, err := os.Stat(nullBlkModule); err != nil {
		t.Skip(needs.ReasonKernel + "the module null_blk")
	}
	mkfs := needs.Program(t, "mkfs.ext4")
	name := fmt.Sprintf("dewartest%d", os.Getpid())
	config := filepath.Join(mountTemp(t, "none", "configfs"), "nullb", name)
	if err := os.Mkdir(config, 0o755); err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() {
		if err := os.Remove(config); err != nil {
			t.Error(err)
		}
	})
	for _, setting := range []string{"size=128", "memory_backed=1", "irqmode=2", fmt.Sprint("completion_nsec=", latency.Nanoseconds()), "hw_queue_depth=1", "power=1"} {
		file, value, _ := strings.Cut(setting, "=")
		writeKernelFile(t, filepath.Join(config, file), value)
	}
	if out, err := exec.Command(mkfs, "-q", "-b", "4096", "-N", "500", "-E", "nodiscard,lazy_journal_init", "/dev/"+name).CombinedOutput(); err != nil {
		t.Fatalf("mkfs.ext4: %v: %s", err, out)
	}
	f.root = filepath.Join(mountTemp(t, "/dev/"+name, "ext4"), "tasks")
	return name
}

// mountTemp mounts a file system on a temporary directory until the test finishes.
func mountTemp(t *testing.T, source, kind string) string {
	t.Helper()
	dir := t.TempDir()
	if err := unix.Mount(source, dir, kind, 0, ""); err != nil {
		t.Fatalf("mount %s: %v", kind, err)
	}
	t.Cleanup(func() {
		if err := unix.Unmount(dir, unix.MNT_DETACH); err != nil {
			t.Error(err)
		}
	})
	return dir
}

func writeKernelFile(t *testing.T, path, value string) {
	t.Helper()
	if err := os.WriteFile(path, []byte(value), 0); err != nil {
		t.Fatal(err)
	}
}

func useBFQ(t *testing.T, disk string) {
	t.Helper()
	writeKernelFile(t, "/sys/block/"+disk+"/queue/scheduler", "bfq")
	writeKernelFile(t, "/sys/block/"+disk+"/queue/nr_requests", "64") // with the default of 2, it has nothing to choose from
}

// useIOCost makes iocost divide a disk as if it served 40 reads per second.
func useIOCost(t *testing.T, disk string) {
	t.Helper()
	needs.CgroupV2(t, "io")
	number, err := os.ReadFile("/sys/block/" + disk + "/dev")
	if err != nil {
		t.Fatal(err)
	}
	device := strings.TrimSpace(string(number))
	writeKernelFile(t, "/sys/fs/cgroup/io.cost.model", device+" ctrl=user model=linear rbps=1000000000 rseqiops=40 rrandiops=40 wbps=100000000 wseqiops=5000 wrandiops=5000")
	writeKernelFile(t, "/sys/fs/cgroup/io.cost.qos", device+" enable=1 ctrl=user min=100 max=100")
}
