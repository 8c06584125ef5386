package test

import (
	"errors"
	"os"
	"os/exec"
	"path/filepath"
	"strconv"
	"strings"
	"syscall"
	"testing"

	"github.com/dewarhq/dewar/internal/proc"
	"github.com/dewarhq/dewar/test/support/programs"
	"github.com/dewarhq/dewar/test/support/wait"
)

// onPrivateHost runs test as the first process of new user, mount and PID namespaces, with its own /run.
// It can exhaust a user's limits and kill every process there, and no process outlives it. It requires root.
func onPrivateHost(t *testing.T, test func(t *testing.T)) {
	const insideEnv = "DEWAR_TEST_PRIVATE_HOST"
	if os.Getenv(insideEnv) != "" && os.Getpid() == 1 {
		must(t, syscall.Mount("", "/", "", syscall.MS_REC|syscall.MS_PRIVATE, ""))
		must(t, syscall.Mount("proc", "/proc", "proc", 0, ""))
		mountSmallDisk(t, "/run")
		defer crashPrivateHost(t) // before the test's directories are removed
		test(t)
		return
	}
	ids := []syscall.SysProcIDMap{{Size: 1 << 16}}
	cmd := exec.Command("/proc/self/exe", "-test.run=^"+strings.ReplaceAll(t.Name(), "/", "$/^")+"$", "-test.v", "-test.timeout=10m")
	cmd.Env = append(os.Environ(), insideEnv+"=1", "DEWAR_BIN="+programs.Dir(t), "TMPDIR="+t.TempDir())
	cmd.SysProcAttr = &syscall.SysProcAttr{
		Cloneflags:                 syscall.CLONE_NEWUSER | syscall.CLONE_NEWNS | syscall.CLONE_NEWPID,
		UidMappings:                ids,
		GidMappings:                ids,
		GidMappingsEnableSetgroups: true,
	}
	out, err := cmd.CombinedOutput()
	if _, exited := errors.AsType[*exec.ExitError](err); err != nil && !exited {
		t.Skipf("needs user namespaces: %v", err)
	}
	if err != nil || !strings.Contains(string(out), "--- PASS: "+t.Name()) {
		t.Fatalf("%v\n%s", err, out)
	}
}

// crashPrivateHost kills all other processes of a private host at once.
func crashPrivateHost(t *testing.T) {
	if os.Getpid() != 1 {
		t.Fatal("the test is not on a private host")
	}
	must(t, syscall.Kill(-1, syscall.SIGSTOP))
	must(t, syscall.Kill(-1, syscall.SIGKILL))
	wait.Until(t, "all processes to exit", func() bool {
		dirs, _ := filepath.Glob("/proc/[0-9]*")
		for _, dir := range dirs {
			if pid, _ := strconv.Atoi(filepath.Base(dir)); pid != 1 && isRunning(pid) {
				return false
			}
		}
		return true
	})
}

// isRunning reports whether a process exists and is not a zombie, which nothing reaps on a private host.
func isRunning(pid int) bool {
	stat, err := proc.ReadStat(pid)
	return err == nil && !stat.Dead()
}

// The size of a disk from mountSmallDisk.
const (
	smallDiskBytes  = 8 << 20
	smallDiskInodes = 400
)

// mountSmallDisk mounts a file system that the test may fill.
func mountSmallDisk(t *testing.T, dir string) {
	must(t, os.MkdirAll(dir, 0o755))
	options := "mode=755,size=" + strconv.Itoa(smallDiskBytes) + ",nr_inodes=" + strconv.Itoa(smallDiskInodes)
	must(t, syscall.Mount("small", dir, "tmpfs", 0, options))
	t.Cleanup(func() { must(t, syscall.Unmount(dir, syscall.MNT_DETACH)) })
}

// fillBlocks takes the free blocks of a small disk.
func fillBlocks(t *testing.T, dir string) {
	f, err := os.OpenFile(filepath.Join(dir, ".filler"), os.O_WRONLY|os.O_CREATE|os.O_APPEND, 0o600)
	must(t, err)
	defer f.Close()
	if _, err := f.Write(make([]byte, smallDiskBytes)); !errors.Is(err, syscall.ENOSPC) {
		t.Fatalf("fill %s: %v", dir, err)
	}
}

// fillBlocksExcept is fillBlocks, but leaves some bytes free.
func fillBlocksExcept(t *testing.T, dir string, free int64) {
	fillBlocks(t, dir)
	filler := filepath.Join(dir, ".filler")
	info, err := os.Stat(filler)
	must(t, err)
	must(t, os.Truncate(filler, info.Size()-free))
}

// fillInodes takes the free inodes of a small disk.
func fillInodes(t *testing.T, dir string) {
	for i := range smallDiskInodes {
		err := os.WriteFile(filepath.Join(dir, ".filler"+strconv.Itoa(i)), nil, 0o600)
		if errors.Is(err, syscall.ENOSPC) {
			return
		}
		must(t, err)
	}
	t.Fatalf("%s has more than %d inodes", dir, smallDiskInodes)
}

// removeFillers undoes fillBlocks and fillInodes.
func removeFillers(t *testing.T, dir string) {
	fillers, _ := filepath.Glob(filepath.Join(dir, ".filler*"))
	for _, filler := range fillers {
		must(t, os.Remove(filler))
	}
}
