package disk

import (
	"context"
	"errors"
	"io/fs"
	"os"
	"os/exec"
	"path/filepath"
	"runtime"
	"strings"
	"syscall"
	"testing"
	"time"

	"golang.org/x/sys/unix"

	"github.com/dewarhq/dewar/test/support/needs"
)

// vmMountPrefix is where the test VMs (test/cmd/vm) mount file systems with project quotas.
const vmMountPrefix = "/vm/"

// withQuotas returns a directory on a file system of the given type with project quotas.
func withQuotas(t *testing.T, kind string) string {
	t.Helper()
	needs.Root(t)
	top := vmMountPrefix + kind
	if support, err := Detect(top); err != nil || !support.Project || support.Mount != top {
		top = mountNew(t, kind, "prjquota")
	}
	dir, err := os.MkdirTemp(top, "disk-test-")
	must(t, err)
	t.Cleanup(func() { must(t, os.RemoveAll(dir)) })
	must(t, os.Chmod(dir, 0o755))
	return dir
}

// mountNew creates a file system and mounts it for the duration of the test.
func mountNew(t *testing.T, kind, options string) string {
	t.Helper()
	image, top := filepath.Join(t.TempDir(), "image"), t.TempDir()
	must(t, os.Chmod(filepath.Dir(top), 0o711)) // for the user nobody
	must(t, os.WriteFile(image, nil, 0o600))
	must(t, os.Truncate(image, 320<<20)) // xfs needs 300 MB
	mkfs := exec.Command(needs.Program(t, "mkfs."+kind), "-q", image)
	if kind == "ext4" && options == "prjquota" {
		mkfs.Args = append(mkfs.Args, "-O", "quota,project", "-E", "quotatype=prjquota")
	}
	if out, err := mkfs.CombinedOutput(); err != nil {
		t.Fatalf("%v: %v\n%s", mkfs, err, out)
	}
	mount := exec.Command(needs.Program(t, "mount"), "-t", kind, "-o", "loop,"+options, image, top)
	if out, err := mount.CombinedOutput(); err != nil {
		t.Logf("%v: %s", mount, out)
		t.Skipf("%sa kernel that mounts %s from a file with %s", needs.Prefix, kind, options)
	}
	t.Cleanup(func() { must(t, unix.Unmount(top, 0)) })
	if support, err := Detect(top); err == nil && !support.Project && options == "prjquota" {
		t.Skipf("%sa kernel with project quotas on %s", needs.Prefix, kind)
	}
	return top
}

func forEachFS(t *testing.T, test func(t *testing.T, kind, dir string)) {
	for _, kind := range []string{"ext4", "xfs"} {
		t.Run(kind, func(t *testing.T) { test(t, kind, withQuotas(t, kind)) })
	}
}

func mustChoose(t *testing.T, dir, task string) Quota {
	t.Helper()
	q, err := ChooseProject(dir, task)
	must(t, err)
	t.Cleanup(func() { must(t, Release(q)) })
	return q
}

const nobody = 65534

// makeSandbox makes the same directories as sandbox.Make.
func makeSandbox(t *testing.T, dir string) string {
	t.Helper()
	for _, name := range []string{"", "/.tmp", "/.logs"} {
		must(t, os.Mkdir(dir+"/sandbox"+name, 0o700))
	}
	for _, name := range []string{"/.tmp", "/.logs", ""} {
		must(t, os.Chown(dir+"/sandbox"+name, nobody, nobody))
	}
	return dir + "/sandbox"
}

// fill writes to a file until that fails, and returns how much was written.
func fill(t *testing.T, path string, maxBytes int64) (int64, error) {
	t.Helper()
	f, err := os.OpenFile(path, os.O_CREATE|os.O_WRONLY|os.O_APPEND, 0o600)
	if err != nil {
		return 0, err
	}
	defer f.Close()
	block := make([]byte, 4096)
	for n := int64(0); n < maxBytes; n += 4096 {
		if _, err := f.Write(block); err != nil {
			return n, err
		}
	}
	return maxBytes, f.Sync()
}

// asUser runs fn on a thread with the identity of the user nobody and no capabilities.
func asUser(t *testing.T, fn func()) {
	t.Helper()
	done := make(chan struct{})
	go func() {
		defer close(done)
		runtime.LockOSThread() // never unlocked, so the thread exits with the goroutine
		if _, _, errno := syscall.RawSyscall(syscall.SYS_SETRESUID, nobody, nobody, nobody); errno != 0 {
			t.Errorf("become nobody: %v", errno)
			return
		}
		fn()
	}()
	<-done
}

// quotaErrors is the error of an over-quota write, by file system type.
var quotaErrors = map[string]error{"ext4": unix.EDQUOT, "xfs": unix.ENOSPC}

func TestWritesBeyondLimitFail(t *testing.T) {
	needs.Repeat(t, needs.InV2Guest)
	forEachFS(t, func(t *testing.T, kind, dir string) {
		sandbox := makeSandbox(t, dir)
		q := mustChoose(t, dir, "web")
		const limit = 1 << 20
		must(t, Limit(t.Context(), sandbox, q, limit))
		before, e := q.Usage()
		must(t, e)
		if before.Files != 3 {
			t.Errorf("got %+v, want 3 files", before)
		}
		var wrote int64
		var err error
		asUser(t, func() { wrote, err = fill(t, sandbox+"/.logs/big", 4<<20) })
		if !errors.Is(err, quotaErrors[kind]) {
			t.Errorf("write beyond the limit: got %v, want a quota error", err)
		}
		after, e := q.Usage()
		must(t, e)
		t.Logf("%s: %v after %d bytes, %d of %d in use", kind, err, wrote, after.Bytes, limit)
		if after.Bytes > limit || after.Bytes <= limit-2*4096 {
			t.Errorf("%d bytes are in use, want %d within a block", after.Bytes, limit)
		}
		walked := mustWalk(t, sandbox)
		if walked.Bytes > limit || walked.Bytes < wrote {
			t.Errorf("a walk finds %d bytes, the quota %d", walked.Bytes, after.Bytes)
		}
		must(t, q.Resize(2*limit))
		asUser(t, func() { wrote, err = fill(t, sandbox+"/.logs/more", limit/2) })
		must(t, err)
		must(t, q.Resize(limit))
		asUser(t, func() { _, err = fill(t, sandbox+"/.logs/yet more", limit) })
		if !errors.Is(err, quotaErrors[kind]) {
			t.Errorf("write with a limit below the usage: got %v, want a quota error", err)
		}
	})
}

// The quota stops all writers except those that doc.go lists.
func TestQuotaBypass(t *testing.T) {
	needs.Repeat(t, needs.InV2Guest)
	forEachFS(t, func(t *testing.T, kind, dir string) {
		support, err := Detect(dir)
		must(t, err)
		sandbox := makeSandbox(t, dir)
		q := mustChoose(t, dir, "root")
		must(t, Limit(t.Context(), sandbox, q, 1<<20))
		_, err = fill(t, sandbox+"/roots", 4<<20)
		if stopped := errors.Is(err, quotaErrors[kind]); stopped == support.Bypass {
			t.Errorf("root was stopped: %v (%v), but Bypass is %v", stopped, err, support.Bypass)
		}
		u, err := q.Usage()
		must(t, err)
		if !u.Exceeds(1<<20) == support.Bypass {
			t.Errorf("root's writes were not counted: %+v", u)
		}
		must(t, os.Remove(sandbox+"/roots"))
		asUser(t, func() {
			var f *os.File
			if f, err = os.Create(sandbox + "/evader"); err != nil {
				return
			}
			defer f.Close()
			if err = assignFD(int(f.Fd()), kindRegular, 0); err != nil {
				return
			}
			_, err = fill(t, sandbox+"/evader", 4<<20)
		})
		if err != nil {
			t.Errorf("an owner can no longer move a file out of its project; update doc.go: %v", err)
		}
		if u := mustWalk(t, sandbox); !u.Exceeds(1 << 20) {
			t.Errorf("the walk missed the file outside the project: %+v", u)
		}
	})
}

func TestLimitIncludesExistingFiles(t *testing.T) {
	needs.Repeat(t, needs.InV2Guest|needs.InOtherGuests)
	forEachFS(t, func(t *testing.T, kind, dir string) {
		sandbox := makeSandbox(t, dir)
		writeFile(t, dir+"/outside", 50_000)
		writeFile(t, sandbox+"/a/b/c", 100_000)
		writeFile(t, sandbox+"/linked", 10_000)
		must(t, os.Link(dir+"/outside", sandbox+"/planted"))
		must(t, os.Symlink(dir+"/outside", sandbox+"/link"))
		must(t, os.Symlink("/", sandbox+"/trap"))
		must(t, unix.Mkfifo(sandbox+"/pipe", 0o600)) // which would block a program that opens it
		q := mustChoose(t, dir, "takeover")
		for range 2 {
			must(t, Limit(t.Context(), sandbox, q, 1<<20))
		}
		u, err := q.Usage()
		must(t, err)
		if u.Files != 7 || u.Bytes < 110_000 || u.Bytes > 140_000 {
			t.Errorf("got %+v, want 5 directories and 2 files", u)
		}
		if again, err := ChooseProject(dir, "takeover"); err != nil || again.ID != q.ID+1 {
			t.Errorf("project %d is in use, another task gets %+v, %v", q.ID, again, err)
		}
		must(t, Release(q))
		if again, err := ChooseProject(dir, "takeover"); err != nil || again.ID != q.ID+1 {
			t.Errorf("project %d still has files, but another task gets %+v, %v", q.ID, again, err)
		}
		asUser(t, func() { _, err = fill(t, sandbox+"/big", 2<<20) })
		must(t, err)
	})
}

// The next Limit handles files that an interrupted one did not reach. After a complete Limit,
// no file is visited again.
func TestLimitResumes(t *testing.T) {
	needs.Repeat(t, needs.InV2Guest|needs.InOtherGuests)
	forEachFS(t, func(t *testing.T, kind, dir string) {
		sandbox := makeSandbox(t, dir)
		const files = 2000
		createFiles(t, sandbox, files)
		q := mustChoose(t, dir, "interrupted")
		ctx, cancel := context.WithCancelCause(t.Context())
		cause := errors.New("killed")
		cancel(cause)
		if err := Limit(ctx, sandbox, q, 1<<20); !errors.Is(err, cause) {
			t.Errorf("interrupted: %v", err)
		}
		held := func() int64 {
			u, err := q.Usage()
			must(t, err)
			return u.Files
		}
		if held() != 0 {
			t.Errorf("an interrupted Limit assigned %d files, want 0", held())
		}
		must(t, Limit(t.Context(), sandbox, q, 1<<20))
		if held() != files+3 {
			t.Errorf("%d files were assigned, want %d", held(), files+3)
		}
		// A Limit that visits this file assigns it to the project again.
		f, err := os.Open(sandbox + "/file0")
		must(t, err)
		defer f.Close()
		must(t, assignFD(int(f.Fd()), kindRegular, 0))
		must(t, Limit(t.Context(), sandbox, q, 2<<20))
		if got := held(); got != files+2 {
			t.Errorf("the second Limit visited the files again: %d are assigned, want %d", got, files+2)
		}
	})
}

func TestReleaseAfterRemoval(t *testing.T) {
	needs.Repeat(t, needs.InV2Guest)
	forEachFS(t, func(t *testing.T, kind, dir string) {
		sandbox := makeSandbox(t, dir)
		q := mustChoose(t, dir, "gone")
		must(t, Limit(t.Context(), sandbox, q, 1<<20))
		must(t, os.RemoveAll(sandbox))
		for range 2 {
			must(t, Release(q))
		}
		// xfs frees removed files in the background.
		for deadline := time.Now().Add(20 * time.Second); ; {
			again, err := ChooseProject(dir, "gone")
			if err == nil && again == q {
				return
			}
			if err != nil || time.Now().After(deadline) {
				t.Fatalf("the project is free again, but %+v was chosen, %v", again, err)
			}
		}
	})
}

// On kernels before 5.14 quotas are read through the name of the device.
func TestQuotactlByDevice(t *testing.T) {
	needs.Repeat(t, needs.InV2Guest)
	forEachFS(t, func(t *testing.T, kind, dir string) {
		support, err := Detect(dir)
		must(t, err)
		s, err := openQuotaFS(support.Mount)
		must(t, err)
		defer s.close()
		s.byDevice = true
		if state, err := s.state(); err != nil || state&quotaEnforced == 0 {
			t.Errorf("state %#x, %v", state, err)
		}
		must(t, s.setLimit(firstProjectID+7, 16))
		must(t, s.setLimit(firstProjectID+7, 0))
	})
}

func TestDetectReportsReason(t *testing.T) {
	needs.Repeat(t, needs.InV2Guest)
	needs.Root(t)
	t.Run("tmpfs", func(t *testing.T) {
		dir := t.TempDir()
		must(t, unix.Mount("tmpfs", dir, "tmpfs", 0, ""))
		defer unix.Unmount(dir, unix.MNT_DETACH)
		support, err := Detect(dir)
		if want := dir + " is on tmpfs, which does not support project quotas (ext4 and xfs do)"; err != nil || support.Reason != want {
			t.Errorf("got %+v, %v; want reason %q", support, err, want)
		}
		if _, err := ChooseProject(dir, "web"); err == nil || err.Error() != support.Reason {
			t.Errorf("ChooseProject: got %v, want the reason from Detect", err)
		}
		if err := Limit(t.Context(), dir, Quota{firstProjectID, dir}, 1<<20); err == nil || !strings.Contains(err.Error(), "project quotas are not enforced") {
			t.Errorf("Limit: got %v, want an error about enforcement", err)
		}
	})
	if _, err := Detect(t.TempDir() + "/none"); !errors.Is(err, fs.ErrNotExist) {
		t.Errorf("missing directory: got %v, want ErrNotExist", err)
	}
}

// The commands that Detect suggests work when run verbatim.
func TestDetectAdviceWorks(t *testing.T) {
	needs.Repeat(t, needs.InV2Guest)
	needs.Root(t)
	for _, kind := range []string{"ext4", "xfs"} {
		t.Run(kind, func(t *testing.T) {
			// A container that another test starts would keep a copy of the mount, and the kernel
			// ignores new options for a file system that is still mounted.
			runtime.LockOSThread() // never unlocked, so that the mount namespace ends with the test
			must(t, unix.Unshare(unix.CLONE_NEWNS))
			must(t, unix.Mount("", "/", "", unix.MS_REC|unix.MS_PRIVATE, ""))
			dir := mountNew(t, kind, "noquota")
			runAdvice(t, dir, kind)
			if kind == "xfs" {
				return
			}
			// From now on its quotas count however it is mounted.
			support, err := Detect(dir)
			must(t, err)
			hold, err := os.Open(support.Device)
			must(t, err)
			defer hold.Close()
			must(t, unix.Unmount(dir, 0))
			must(t, unix.Mount(support.Device, dir, kind, 0, ""))
			runAdvice(t, dir, kind)
		})
	}
}

// inQuotaVM reports whether this host is a VM prepared for quota tests.
func inQuotaVM() bool {
	support, err := Detect(vmMountPrefix + "ext4")
	return err == nil && support.Project
}

// runAdvice runs the commands that Detect suggests for a file system without quotas. They are
// harmless if the kernel lacks quota support.
func runAdvice(t *testing.T, dir, kind string) {
	t.Helper()
	support, err := Detect(dir)
	must(t, err)
	if support.Project {
		t.Fatal("Project = true, want false")
	}
	if support.Type != kind {
		t.Fatalf("Type = %q, want %q", support.Type, kind)
	}
	if support.Mount != dir {
		t.Fatalf("Mount = %q, want %q", support.Mount, dir)
	}
	if !strings.HasPrefix(support.Device, "/dev/loop") {
		t.Fatalf(`Device = %q, want prefix "/dev/loop"`, support.Device)
	}
	_, remedy, _ := strings.Cut(support.Reason, ": ")
	hold, err := os.Open(support.Device) // unlike a disk, a loop device would be freed by unmounting
	must(t, err)
	defer hold.Close()
	out, err := exec.Command("/bin/sh", "-c", remedy).CombinedOutput()
	succeeded := err == nil && len(out) == 0
	again, detectErr := Detect(dir)
	if detectErr != nil {
		t.Fatalf("after %s: Detect: %v\n%s", remedy, detectErr, out)
	}
	if again.Mount != dir {
		t.Errorf("after %s: Mount = %q, want %q\n%s", remedy, again.Mount, dir, out)
	}
	if again.Project != succeeded {
		t.Errorf("after %s: Project = %v, want %v\n%s", remedy, again.Project, succeeded, out)
	}
	if succeeded {
		return
	}
	rest, guarded := strings.CutPrefix(remedy, "modprobe quota_v2 && ")
	if !guarded || !inQuotaVM() {
		t.Logf("%s", out)
		t.Skipf("%sa kernel with project quotas on %s", needs.Prefix, kind)
	}
	// In a virtual machine the module is loaded, but modprobe does not find it.
	if out, err := exec.Command("/bin/sh", "-c", rest).CombinedOutput(); err != nil {
		t.Fatalf("%s: %v\n%s", rest, err, out)
	}
	if support, err := Detect(dir); err != nil || !support.Project {
		t.Errorf("after %s: %+v, %v", rest, support, err)
	}
}

func TestDetectWithoutPermission(t *testing.T) {
	needs.Repeat(t, needs.InV2Guest)
	forEachFS(t, func(t *testing.T, kind, dir string) {
		var support Support
		var err error
		asUser(t, func() { support, err = Detect(dir) })
		if err != nil || support.Project || !strings.Contains(support.Reason, "CAP_SYS_ADMIN") {
			t.Errorf("got %+v, %v; want a reason that names CAP_SYS_ADMIN", support, err)
		}
	})
}

func TestRenameIntoProjectFails(t *testing.T) {
	needs.Repeat(t, needs.InV2Guest)
	forEachFS(t, func(t *testing.T, kind, dir string) {
		sandbox := makeSandbox(t, dir)
		writeFile(t, dir+"/outside", 10)
		q := mustChoose(t, dir, "rename")
		must(t, Limit(t.Context(), sandbox, q, 1<<20))
		if err := os.Rename(dir+"/outside", sandbox+"/inside"); !errors.Is(err, unix.EXDEV) {
			t.Errorf("rename into a project: %v", err)
		}
		if err := os.Link(dir+"/outside", sandbox+"/inside"); !errors.Is(err, unix.EXDEV) {
			t.Errorf("link into a project: %v", err)
		}
	})
}
