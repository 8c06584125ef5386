package test

import (
	"fmt"
	"io"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/dewarhq/dewar/host/cmdio"
	"github.com/dewarhq/dewar/host/resume"
	"github.com/dewarhq/dewar/host/taskctl"
	"github.com/dewarhq/dewar/task"
	"github.com/dewarhq/dewar/test/support/needs"
	"github.com/dewarhq/dewar/test/support/programs"
	"github.com/dewarhq/dewar/test/support/wait"
)

// newSmallShopWithoutVolume returns a shop of which two versions can run at once. A volume would prevent that.
func newSmallShopWithoutVolume(t *testing.T) *shop {
	s := newSmallShop(t)
	s.fields = "rlimits: {nofile: 1024}\n"
	return s
}

// findWaitingResumes returns the processes on this host that wait for space to resume a task.
func (s *shop) findWaitingResumes() (pids []int) {
	dirs, _ := filepath.Glob("/proc/[0-9]*")
	for _, dir := range dirs {
		if cmdline, _ := os.ReadFile(dir + "/cmdline"); strings.Contains(string(cmdline), resume.DeferredOperation) {
			pid, _ := strconv.Atoi(filepath.Base(dir))
			pids = append(pids, pid)
		}
	}
	return pids
}

func (s *shop) awaitWaitingResumes(want int) {
	s.t.Helper()
	wait.Until(s.t, fmt.Sprint(want, " waiting resumes"), func() bool { return len(s.findWaitingResumes()) == want })
}

// overtakeWaitingResume frees space, and calls start before the resume can act. Only that version may run afterward.
func (s *shop) overtakeWaitingResume(version string, start func()) {
	s.t.Helper()
	s.awaitWaitingResumes(1)
	resumer := s.findWaitingResumes()[0]
	must(s.t, syscall.Kill(resumer, syscall.SIGSTOP))
	removeFillers(s.t, s.root)
	start()
	wait.UntilWithin(s.t, stepTimeout, "version "+version, func() bool { return slices.Contains(s.events(), version+" serves") })
	must(s.t, syscall.Kill(resumer, syscall.SIGCONT))
	s.awaitWaitingResumes(0)
	s.expect(true, version+" starts", version+" serves")
}

// shutDownOld deploys version "old", and stops it as a shutdown does.
func (s *shop) shutDownOld() {
	s.deploy("old")
	s.shutDown()
}

// shutDown stops the active task as a shutdown does.
func (s *shop) shutDown() {
	controller := &taskctl.Controller{IO: &cmdio.IOStreams{Out: io.Discard, ErrOut: io.Discard}, Getenv: os.Getenv}
	must(s.t, controller.Kill(s.t.Context(), []task.Dir{s.active()}, taskctl.KillOptions{Grace: time.Minute, Shutdown: true}))
	s.clearEvents()
}

// crashAt deploys version "old", and crashes the host at a step of another deployment.
func (s *shop) crashAt(version, step string, flags ...string) {
	s.deploy("old", flags...)
	d := s.pauseDeployment(version, step, flags...)
	crashPrivateHost(s.t)
	d.release()
	s.clearEvents()
}

func TestServiceReturnsWhenThereIsSpace(t *testing.T) {
	needs.Time(t)
	needs.Root(t)
	t.Parallel()
	for _, tc := range []struct {
		name   string
		outage func(*shop)
		fill   func(*testing.T, string)
	}{
		{"shutdown without blocks", (*shop).shutDownOld, fillBlocks},
		{"shutdown without inodes", (*shop).shutDownOld, fillInodes},
		{"crash in a stop", func(s *shop) { s.crashAt("new", "old stops") }, fillBlocks},
		{"crash in an undo with an ID", func(s *shop) { s.crashAt("bad", "bad stops", "--task-id", "shop") }, fillBlocks},
	} {
		t.Run(tc.name, func(t *testing.T) {
			t.Parallel()
			onPrivateHost(t, func(t *testing.T) {
				s := newSmallShop(t)
				tc.outage(s)
				for range 2 { // the second resume takes over from the first
					tc.fill(t, s.root)
					s.dewar(111, "resume", "--all")
				}
				s.awaitWaitingResumes(1)
				s.expect(false)
				removeFillers(t, s.root)
				s.awaitWaitingResumes(0)
				s.expect(true, "old starts", "old serves")
			})
		})
	}
}

func TestCommandsCancelWaitingResume(t *testing.T) {
	needs.Time(t)
	needs.Root(t)
	t.Parallel()
	// startAnother frees space, and runs version "new" with only these flags.
	startAnother := func(flags ...string) func(*shop) {
		return func(s *shop) {
			s.overtakeWaitingResume("new", func() {
				isDefault := func(arg string) bool { return arg == "--detach" || arg == "--replace" }
				s.startJob(append(slices.DeleteFunc(s.deployArgs("new"), isDefault), flags...)...)
			})
		}
	}
	for name, cancel := range map[string]func(*shop){
		"stop": func(s *shop) {
			s.dewar(111, "stop", "shop") // the stop cannot be recorded for the next boot
			s.awaitWaitingResumes(0)
			removeFillers(s.t, s.root)
			s.expect(false)
		},
		"rm": func(s *shop) {
			s.dewar(0, "rm", "shop")
			s.awaitWaitingResumes(0)
			s.expect(false)
		},
		"new task":                   startAnother("--detach"),
		"new task with an ID":        startAnother("--detach", "--task-id", "other"),
		"replacement with a new ID":  startAnother("--detach", "--replace", "--task-id", "other"),
		"new task in the foreground": startAnother(),
		"replacement": func(s *shop) {
			lock := s.lock() // so that the deployment competes with the resume
			removeFillers(s.t, s.root)
			job := s.startJob(s.deployArgs("new", "--atomic")...)
			job.awaitOutput("waiting for another")
			lock.Close()
			job.finish(0)
			s.awaitWaitingResumes(0)
			checkEqual(s.t, "the running versions", "new", strings.Join(s.runningVersions(), " "))
		},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			onPrivateHost(t, func(t *testing.T) {
				s := newSmallShopWithoutVolume(t)
				s.shutDownOld()
				fillBlocks(t, s.root)
				s.dewar(111, "resume", "shop")
				s.awaitWaitingResumes(1)
				cancel(s)
			})
		})
	}
}

func TestEarlierReleaseCancelsWaitingResume(t *testing.T) {
	needs.Time(t)
	needs.Root(t)
	t.Parallel()
	onPrivateHost(t, func(t *testing.T) {
		s := newSmallShopWithoutVolume(t)
		s.deploy("first")
		earlier := filepath.Base(string(s.active()))
		s.shutDownOld()
		fillBlocks(t, s.root)
		s.dewar(111, "resume", "shop")
		s.overtakeWaitingResume("first", func() { s.dewar(0, "start", earlier) })
	})
}

// The resume may not notice the earlier release before that has been stopped again.
func TestStoppedEarlierReleaseCancelsWaitingResume(t *testing.T) {
	needs.Time(t)
	needs.Root(t)
	t.Parallel()
	onPrivateHost(t, func(t *testing.T) {
		s := newSmallShopWithoutVolume(t)
		s.deploy("first")
		earlier := filepath.Base(string(s.active()))
		s.shutDownOld()
		fillBlocks(t, s.root)
		s.dewar(111, "resume", "shop")
		s.awaitWaitingResumes(1)
		resumer := s.findWaitingResumes()[0]
		must(t, syscall.Kill(resumer, syscall.SIGSTOP))
		removeFillers(t, s.root)
		s.dewar(0, "start", earlier)
		s.dewar(0, "stop", "shop")
		s.clearEvents()
		must(t, syscall.Kill(resumer, syscall.SIGCONT))
		s.awaitWaitingResumes(0)
		s.expect(false)
	})
}

// shutDownSideBySide leaves a task of each version waiting to be resumed, and returns their IDs.
func (s *shop) shutDownSideBySide(versions ...string) (ids []string) {
	for _, version := range versions {
		s.dewar(0, "run", slices.DeleteFunc(s.deployArgs(version, "--wait")[1:], func(arg string) bool { return arg == "--replace" })...)
		ids = append(ids, s.activeID())
		s.shutDown()
	}
	return ids
}

// One process waits for all tasks, and a stop cancels only the resume of its own.
func TestWaitingResumesShareOneWorker(t *testing.T) {
	needs.Time(t)
	needs.Root(t)
	t.Parallel()
	onPrivateHost(t, func(t *testing.T) {
		s := newSmallShopWithoutVolume(t)
		ids := s.shutDownSideBySide("first", "second", "third")
		fillBlocks(t, s.root)
		s.dewar(111, "resume", "--all")
		s.awaitWaitingResumes(1)
		s.dewar(111, "stop", ids[1])
		removeFillers(t, s.root)
		s.awaitWaitingResumes(0)
		wait.UntilWithin(t, stepTimeout, "two versions", func() bool { return len(s.runningVersions()) >= 2 })
		checkEqual(t, "the running versions", "first third", strings.Join(slices.Sorted(slices.Values(s.runningVersions())), " "))
		checkContains(t, "the stopped task", s.dewar(0, "status", ids[1]), "KILLED")
	})
}

// The operator makes space with gc, which must remove the earlier release and keep the service.
func TestGCKeepsWaitingResume(t *testing.T) {
	needs.Time(t)
	needs.Root(t)
	t.Parallel()
	onPrivateHost(t, func(t *testing.T) {
		s := newSmallShop(t)
		s.deploy("first")
		earlier := s.active()
		s.shutDownOld()
		fillBlocks(t, s.root)
		s.dewar(111, "resume", "--all")
		wait.Until(t, "gc to remove the earlier release", func() bool {
			s.dewar(0, "gc", "--max-size", "1", "--max-age", "1ms")
			return !exists(string(earlier))
		})
		removeFillers(t, s.root)
		s.awaitWaitingResumes(0)
		s.expect(true, "old starts", "old serves")
	})
}

// Both tasks wait, and the resume of one must not cancel that of the other.
func TestNamesakesReturnWhenThereIsSpace(t *testing.T) {
	needs.Time(t)
	needs.Root(t)
	t.Parallel()
	onPrivateHost(t, func(t *testing.T) {
		s := newSmallShopWithoutVolume(t)
		ids := s.shutDownSideBySide("old", "new")
		fillBlocks(t, s.root)
		s.dewar(111, "resume", "--all")
		s.awaitWaitingResumes(1)
		resumer := s.findWaitingResumes()[0]
		must(t, syscall.Kill(resumer, syscall.SIGSTOP))
		removeFillers(t, s.root)
		s.dewar(0, "resume", ids[0])
		must(t, syscall.Kill(resumer, syscall.SIGCONT))
		s.awaitWaitingResumes(0)
		wait.UntilWithin(t, stepTimeout, "both versions", func() bool { return len(s.runningVersions()) == 2 })
	})
}

func TestFailedRunKeepsWaitingResume(t *testing.T) {
	needs.Time(t)
	needs.Root(t)
	t.Parallel()
	onPrivateHost(t, func(t *testing.T) {
		s := newSmallShop(t)
		s.shutDownOld()
		fillBlocks(t, s.root)
		s.dewar(111, "resume", "shop")
		s.startJob(slices.DeleteFunc(s.deployArgs("new"), func(arg string) bool { return arg == "--replace" })...).finish(111)
		removeFillers(t, s.root)
		s.awaitWaitingResumes(0)
		s.expect(true, "old starts", "old serves")
	})
}

// A script may hold a lock or a pipe while it resumes.
func TestWaitingResumeKeepsNoDescriptor(t *testing.T) {
	needs.Time(t)
	needs.Root(t)
	t.Parallel()
	onPrivateHost(t, func(t *testing.T) {
		s := newSmallShop(t)
		s.shutDownOld()
		fillBlocks(t, s.root)
		r, w, err := os.Pipe()
		must(t, err)
		cmd := exec.Command(programs.Path(t, "dewar"), "resume", "--all", "--root", s.root)
		cmd.Env = s.env
		cmd.ExtraFiles = slices.Repeat([]*os.File{w}, 7)
		if cmd.Run() == nil {
			t.Fatal("the resume has succeeded")
		}
		must(t, w.Close())
		must(t, r.SetReadDeadline(time.Now().Add(wait.DefaultTimeout)))
		if _, err := io.ReadAll(r); err != nil {
			t.Errorf("the pipe is still open: %v", err)
		}
		s.awaitWaitingResumes(1)
	})
}

// A worker that retries must not use up the time for which a shutdown waits for workers.
func TestSystemdShutdownDuringFault(t *testing.T) {
	needs.FullCheck(t)
	needs.Systemd(t)
	needs.Root(t)
	s := newStatefulShop(t)
	s.isolation = "cgroup"
	s.inScope = true
	m := manager{t: t, dir: "/run/systemd/system"}
	m.install("system", s.root)
	tr := newSwitchTrial(s, undoOperation)
	tr.start(tr.command(s))
	tr.findPerformer()
	tr.stopUnder(descriptorFault)
	tr.signal(syscall.SIGCONT)
	tr.job.awaitOutput("retrying")
	m.systemctl("stop", "dewar-tasks.service")
	checkContains(t, "the output", tr.job.finish(111), "the host is shutting down")
	m.systemctl("start", "dewar-tasks.service", "dewar-resume.service")
	s.expectOnly("old")
}

func TestSystemdResumeOnFullDisk(t *testing.T) {
	needs.FullCheck(t)
	needs.Systemd(t)
	needs.Root(t)
	s := newSmallShop(t)
	t.Cleanup(s.killAll) // before its disk is unmounted
	s.isolation = "cgroup"
	s.inScope = true
	m := manager{t: t, dir: "/run/systemd/system"}
	m.install("system", s.root)
	s.deploy("old")
	bootOnFullDisk := func() {
		m.systemctl("start", "dewar-tasks.service")
		m.systemctl("start", "--no-block", "dewar-resume.service")
		wait.UntilWithin(t, stepTimeout, "the unit to fail", func() bool { return m.property("dewar-resume.service", "ActiveState") == "failed" })
		m.systemctl("reset-failed", "dewar-resume.service")
		s.awaitWaitingResumes(1)
	}
	m.systemctl("stop", "dewar-tasks.service", "dewar-*.scope")
	s.clearEvents()
	fillBlocks(t, s.root)

	bootOnFullDisk()
	m.systemctl("stop", "dewar-tasks.service")
	if len(s.findWaitingResumes()) != 0 {
		t.Fatal("the resume still waits after a shutdown")
	}

	bootOnFullDisk()
	removeFillers(t, s.root)
	s.awaitWaitingResumes(0)
	s.expect(true, "old starts", "old serves")
	if cgroup := filepath.Dir(cgroupOf(t, s.active())); !strings.HasSuffix(cgroup, ".scope") {
		t.Errorf("the task is in %s, want a scope", cgroup)
	}
}
