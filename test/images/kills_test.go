package images

import (
	"errors"
	"fmt"
	"math/rand/v2"
	"os"
	"os/exec"
	"path/filepath"
	"strconv"
	"strings"
	"testing"
	"time"

	"golang.org/x/sys/unix"

	"github.com/dewarhq/dewar/test/programs"
	"github.com/dewarhq/dewar/test/registry"
	"github.com/dewarhq/dewar/test/soak"
)

// processes returns the processes whose command line names the home's tasks or images, and has a text.
func (h *home) processes(text string) (pids []int) {
	all, err := filepath.Glob("/proc/[0-9]*")
	h.must(err)
	for _, dir := range all {
		line, _ := os.ReadFile(dir + "/cmdline") // it may have ended
		if strings.Contains(string(line), h.dir+"/") && strings.Contains(string(line), text) {
			pid, err := strconv.Atoi(filepath.Base(dir))
			h.must(err)
			pids = append(pids, pid)
		}
	}
	return pids
}

// One of our programs is killed while a task gets its range, its namespaces and its copies of layers,
// or soon after. The task then runs once with the right owners, and leaves nothing.
func TestKills(t *testing.T) {
	image := small(t, "web")
	each(t, []way{asRoot, onOld, asOrdinary}, func(t *testing.T, h *home) {
		times := soak.Times(t, 3)
		soak.Note(t, "SIGKILL to dewar-container, supervisor or shim while private users are set up", times, "the task runs; no process or file is left")
		for n := range times {
			id, victim := fmt.Sprint("t", n), []string{"dewar-container", "dewar-executor", "dewar-shim"}[n%3]
			h.start(id, "name: t\nimage: "+image+`
processes:
  - {name: main, restart: always, min_duration: 10ms, argv: [sh, -c, 'exec sh -c "sleep 600; true" $HOME/payload']}`)
			h.until("the run is being set up", func() bool { return len(h.processes("dewar-container")) > 0 })
			time.Sleep(rand.N(100 * time.Millisecond))
			var pids []int // a process has no command line while it executes a program
			h.until(victim+" runs", func() bool { pids = h.processes(victim); return len(pids) > 0 })
			_ = unix.Kill(pids[0], unix.SIGKILL) // it may have been a child that has ended
			h.until("the process runs once, and its files have their owners", func() bool {
				out, _ := h.try("exec", id, "--", "stat", "-c", "%u:%a", "/bin/busybox", "/linked", h.dir+"/tasks/"+id+"/sandbox")
				return out == "0:755 12:4755 12:700" && len(h.processes("sandbox/payload")) == 1
			})
			h.dewar("kill", id)
			h.until("no process is left", func() bool { return len(h.processes("")) == 0 })
			h.same("half-made copies", len(h.glob("dewar/images/owned/*/*.part")), 0)
			h.clear(image)
		}
	})
}

// An ordinary user's pull runs in a child, which must not go on and hold its locks when an executor
// has killed the program that it started.
func TestKilledPullOfAnOrdinaryUser(t *testing.T) {
	needed(t)
	r, h := registry.Start(t), newHome(t, asOrdinary)
	r.Push("web", registry.Config{})
	r.Stall.Store(true)
	argv := append(h.prefix, programs.Path(t, "dewar-image"), "pull", r.Host+"/web")
	cmd := exec.Command(argv[0], argv[1:]...)
	cmd.Env = []string{"PATH=/usr/bin:/bin", "HOME=" + h.dir}
	h.must(cmd.Start())
	h.until("it waits for the registry", func() bool { return r.Stalled.Load() == 1 })
	children, err := filepath.Glob(fmt.Sprintf("/proc/%d/task/*/children", cmd.Process.Pid))
	h.must(err)
	child := 0
	for _, path := range children {
		text, _ := os.ReadFile(path) // the thread may have ended
		_, _ = fmt.Sscan(string(text), &child)
	}
	fd, err := unix.PidfdOpen(child, 0)
	h.must(errors.Join(err, cmd.Process.Kill()))
	defer unix.Close(fd)
	_ = cmd.Wait() // it was killed
	ended := []unix.PollFd{{Fd: int32(fd), Events: unix.POLLIN}}
	const within = 40_000 // ms; after a minute it would give up by itself
	for err = unix.EINTR; err == unix.EINTR; {
		_, err = unix.Poll(ended, within)
	}
	if ended[0].Revents == 0 {
		t.Error("its child goes on", err, unix.PidfdSendSignal(fd, unix.SIGKILL, nil, 0))
	}
}
