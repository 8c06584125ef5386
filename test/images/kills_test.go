package images

import (
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strconv"
	"strings"
	"testing"
	"time"

	"golang.org/x/sys/unix"

	"github.com/dewarhq/dewar/test/support/needs"
	"github.com/dewarhq/dewar/test/support/programs"
	"github.com/dewarhq/dewar/test/support/registry"
	"github.com/dewarhq/dewar/test/support/soak"
)

// processes returns the processes whose command line contains the fixture's directory and text.
func (f *fixture) processes(text string) (pids []int) {
	all, err := filepath.Glob("/proc/[0-9]*")
	f.must(err)
	for _, dir := range all {
		line, _ := os.ReadFile(dir + "/cmdline") // it may have exited
		if strings.Contains(string(line), f.dir+"/") && strings.Contains(string(line), text) {
			pid, err := strconv.Atoi(filepath.Base(dir))
			f.must(err)
			pids = append(pids, pid)
		}
	}
	return pids
}

// One of Dewar's programs is killed while or soon after a task gets its ID range, its
// namespaces and its copies of layers. The task must then run once, with the right owners, and
// leak nothing.
func TestKillDuringSetup(t *testing.T) {
	needs.FullCheck(t)
	image := pushSmallImage(t, "web")
	forEachMode(t, []mode{asRoot, onOldKernel, asOrdinary}, func(t *testing.T, f *fixture) {
		times := soak.Times(t, 3)
		soak.Record(t, "SIGKILL to dewar-container, supervisor or shim while private users are set up", times, "the task runs; no process or file is left")
		rng := soak.NewRand(t)
		for n := range times {
			id, victim := fmt.Sprint("t", n), []string{"dewar-container", "dewar-executor", "dewar-shim"}[n%3]
			f.start(id, "name: t\nimage: "+image+`
processes:
  - {name: main, restart: always, min_duration: 10ms, argv: [sh, -c, 'exec sh -c "sleep 600; true" $HOME/payload']}`)
			f.waitUntil("dewar-container to start", func() bool { return len(f.processes("dewar-container")) > 0 })
			time.Sleep(rng.Duration(100 * time.Millisecond))
			var pids []int // a process has no command line while it executes a program
			f.waitUntil(victim+" to start", func() bool { pids = f.processes(victim); return len(pids) > 0 })
			_ = unix.Kill(pids[0], unix.SIGKILL) // it may have been a child that has exited
			f.waitUntil("one process, whose files have the right owners", func() bool {
				out, _ := f.try("exec", id, "--", "stat", "-c", "%u:%a", "/bin/busybox", "/linked", f.dir+"/tasks/"+id+"/sandbox")
				return out == "0:755 12:4755 12:700" && len(f.processes("sandbox/payload")) == 1
			})
			f.dewar("kill", id)
			f.waitUntil("all processes to exit", func() bool { return len(f.processes("")) == 0 })
			f.checkEqual("partial copies", len(f.glob("dewar/images/owned/*/*.part")), 0)
			f.removeAll(image)
		}
	})
}

// An ordinary user's pull runs in a child process, which must not keep running and hold its
// locks after an executor has killed the parent.
func TestKilledPullOfOrdinaryUser(t *testing.T) {
	requireImages(t)
	r, f := registry.Start(t), newFixture(t, asOrdinary)
	r.Push("web", registry.Config{})
	r.Stall.Store(true)
	argv := append(f.prefix, programs.Path(t, "dewar-image"), "pull", r.Host+"/web")
	cmd := exec.Command(argv[0], argv[1:]...)
	cmd.Env = []string{"PATH=/usr/bin:/bin", "HOME=" + f.dir}
	f.must(cmd.Start())
	f.waitUntil("the pull to block on the registry", func() bool { return r.Stalled.Load() == 1 })
	children, err := filepath.Glob(fmt.Sprintf("/proc/%d/task/*/children", cmd.Process.Pid))
	f.must(err)
	child := 0
	for _, path := range children {
		text, _ := os.ReadFile(path) // the thread may have exited
		_, _ = fmt.Sscan(string(text), &child)
	}
	fd, err := unix.PidfdOpen(child, 0)
	f.must(errors.Join(err, cmd.Process.Kill()))
	defer unix.Close(fd)
	_ = cmd.Wait() // it was killed
	exited := []unix.PollFd{{Fd: int32(fd), Events: unix.POLLIN}}
	const timeout = 40_000 // ms; the child would time out by itself after a minute
	for err = unix.EINTR; err == unix.EINTR; {
		_, err = unix.Poll(exited, timeout)
	}
	if exited[0].Revents == 0 {
		t.Error("the child is still running", err, unix.PidfdSendSignal(fd, unix.SIGKILL, nil, 0))
	}
}
