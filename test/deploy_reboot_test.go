package test

import (
	"context"
	"fmt"
	"io"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/dewarhq/dewar/host/cmdio"
	"github.com/dewarhq/dewar/host/launch"
	"github.com/dewarhq/dewar/host/taskctl"
	"github.com/dewarhq/dewar/internal/filelock"
	"github.com/dewarhq/dewar/shim/client"
	"github.com/dewarhq/dewar/task"
	"github.com/dewarhq/dewar/taskdir"
	"github.com/dewarhq/dewar/test/support/needs"
	"github.com/dewarhq/dewar/test/support/wait"
)

// A deployment can be paused at each event of the shop's servers, and at these two points, at which no
// task is active.
const (
	beforeCreation = "before the new task is created"
	beforeRestore  = "before the old task is restored"
	afterSuccess   = "after the success"
)

// deploymentSteps lists the steps of a deployment of version, and what must run after a reboot there.
var deploymentSteps = []struct{ version, step, want string }{
	{"new", "old stops", "old"},
	{"new", beforeCreation, "old"},
	{"new", "new starts", "old"},
	{"new", afterSuccess, "new"},
	{"bad", "bad stops", "old"},
	{"bad", beforeRestore, "old"},
	{"bad", "old starts", "old"},
}

// pausedDeployment is an --atomic deployment that has reached a step.
type pausedDeployment struct {
	*shop
	job     *ciJob // nil if it has finished
	release func()
	between bool // no task is active
}

func (s *shop) pauseDeployment(version, step string, flags ...string) *pausedDeployment {
	return s.pauseCommand(step, s.deployArgs(version, append(flags, "--atomic")...))
}

// pauseCommand starts the command of an atomic deployment, and holds it at a step.
func (s *shop) pauseCommand(step string, args []string) *pausedDeployment {
	d := &pausedDeployment{shop: s, release: func() {}}
	if step == afterSuccess {
		s.startJob(args...).finish(0)
		return d
	}
	event := map[string]string{beforeCreation: "old stops", beforeRestore: "bad stops"}[step]
	if event == "" {
		event = step
	}
	await, release := s.hold(event)
	d.job = s.startJob(args...)
	await()
	d.release = release
	if event == step {
		return d
	}
	// The worker requires this lock to make a task with a volume active.
	volumes, err := filelock.Open(filepath.Join(s.root, ".storage"), filelock.Exclusive)
	must(s.t, err)
	release()
	d.release = func() { volumes.Close() }
	d.between = true
	waiter := fmt.Sprintf("-> FLOCK ADVISORY WRITE %d ", d.worker())
	wait.Until(s.t, step, func() bool {
		return strings.Contains(strings.Join(strings.Fields(read(s.t, "/proc/locks")), " "), waiter)
	})
	return d
}

// worker returns the PID of the worker, or 0.
func (s *shop) worker() int {
	marks, err := filepath.Glob(filepath.Join(s.root, "*", ".pending-start"))
	must(s.t, err)
	for _, mark := range marks {
		if pid, _ := filelock.Holder(mark); pid != 0 {
			return pid
		}
	}
	return 0
}

func (d *pausedDeployment) killWorker() {
	if pid := d.worker(); pid != 0 {
		d.job.kill(pid)
		must(d.t, client.WaitForExit(d.t.Context(), pid))
	}
}

// stopAll stops the tasks that have a shim, lets the deployment continue, and waits for both.
func (d *pausedDeployment) stopAll(opts taskctl.KillOptions) {
	if d.between {
		d.killWorker() // as the end of its scope would
	}
	ctx, cancel := context.WithTimeout(d.t.Context(), stepTimeout)
	defer cancel()
	views, err := taskdir.Locations{Root: d.root}.List()
	must(d.t, err)
	var dirs []task.Dir
	for _, v := range views {
		if v.Shim != 0 {
			dirs = append(dirs, v.Dir)
		}
	}
	controller := &taskctl.Controller{IO: &cmdio.IOStreams{Out: io.Discard, ErrOut: io.Discard}, Getenv: os.Getenv}
	opts.NoWait = true
	must(d.t, controller.Kill(ctx, dirs, opts))
	d.release()
	for _, dir := range dirs {
		_, err := controller.Wait(ctx, dir)
		must(d.t, err)
	}
	if d.job != nil && d.job.cmd.Wait() == nil {
		d.t.Fatal("the interrupted deployment has reported success")
	}
	d.clearEvents()
}

// shutDown does what "dewar kill --shutdown" does, which would stop the tasks of other tests too.
func (d *pausedDeployment) shutDown() {
	d.stopAll(taskctl.KillOptions{Grace: time.Minute, Shutdown: true})
}

// mountImage mounts a file system image on the task root.
func (s *shop) mountImage(image string) {
	must(s.t, os.MkdirAll(s.root, 0o755))
	s.runProgram("mount", "-o", "loop,commit=600", image, s.root)
}

func (s *shop) runProgram(name string, args ...string) {
	if out, err := exec.Command(name, args...).CombinedOutput(); err != nil {
		s.t.Fatalf("%s: %v: %s", name, err, out)
	}
}

// cutPower replaces the task root with what its disk has received so far, and ends all processes.
func (d *pausedDeployment) cutPower(image string) {
	d.runProgram("cp", "--sparse=always", image, image+".cut")
	d.killWorker()
	d.stopAll(taskctl.KillOptions{Now: true})
	must(d.t, syscall.Unmount(d.root, syscall.MNT_DETACH))
	d.mountImage(image + ".cut")
}

// expectOnly resumes the tasks, and checks that exactly one version starts.
func (s *shop) expectOnly(version string) {
	s.t.Helper()
	s.dewar(0, "resume", "--all")
	s.awaitEvents(version+" starts", version+" serves")
	s.expect(true, version+" starts", version+" serves")
}

func newStatefulShop(t *testing.T) *shop {
	s := newShop(t, "none")
	s.fields = "storage: [{name: data, size: 1MB}]\n"
	s.env = append(s.env, "DEWAR_IMAGES="+t.TempDir(), "DEWAR_MESOS_ROOT="+t.TempDir())
	return s
}

// forEachStep calls test for each step of a deployment by name, and of one that reuses a task ID.
func forEachStep(t *testing.T, test func(t *testing.T, version, step, want string, flags ...string)) {
	for name, flags := range map[string][]string{"name": nil, "ID": {"--task-id", "shop"}} {
		for _, tc := range deploymentSteps {
			t.Run(name+"/"+tc.step, func(t *testing.T) {
				t.Parallel()
				test(t, tc.version, tc.step, tc.want, flags...)
			})
		}
	}
}

func TestShutdownAtEveryStepOfDeployment(t *testing.T) {
	needs.FullCheck(t)
	needs.Time(t)
	needs.AnyUser(t)
	t.Parallel()
	forEachStep(t, func(t *testing.T, version, step, want string, flags ...string) {
		s := newStatefulShop(t)
		s.deploy("old", flags...)
		before := s.place()
		s.pauseDeployment(version, step, flags...).shutDown()
		s.expectOnly(want)
		if want == "old" {
			checkEqual(t, "the sandbox and port", before, s.place())
			checkContains(t, "the explanation", s.dewar(0, "why", "shop"), "was undone")
		}
	})
}

func TestPowerCutAtEveryStepOfDeployment(t *testing.T) {
	needs.Time(t)
	needs.Root(t)
	mkfs := needs.Program(t, "mkfs.ext4")
	needs.Program(t, "mount")
	t.Parallel()
	forEachStep(t, func(t *testing.T, version, step, want string, flags ...string) {
		s := newShopOnDisk(t, mkfs)
		s.deploy("old", flags...)
		s.runProgram("sync", "-f", s.root) // it has been running for days
		s.pauseDeployment(version, step, flags...).cutPower(s.image())
		s.expectOnly(want)
	})
}

func (s *shop) image() string { return filepath.Join(s.shared, "disk") }

// newShopOnDisk returns a shop whose task root is a file system of its own. Its blocks are so small that
// a journal has several: ext4 happens to save the last one of a file when it allocates more.
func newShopOnDisk(t *testing.T, mkfs string) *shop {
	s := newStatefulShop(t)
	write(t, s.image(), "")
	must(t, os.Truncate(s.image(), 64<<20))
	s.runProgram(mkfs, "-q", "-b", "1024", "-N", "500", s.image())
	s.mountImage(s.image())
	t.Cleanup(func() {
		s.killAll()
		must(t, syscall.Unmount(s.root, syscall.MNT_DETACH))
	})
	return s
}

// A step is not repeated after a power cut, so its files must have survived.
func TestPowerCutKeepsWorkOfSteps(t *testing.T) {
	needs.Time(t)
	needs.Root(t)
	mkfs := needs.Program(t, "mkfs.ext4")
	needs.Program(t, "mount")
	t.Parallel()
	for name, deploy := range map[string]func(*shop){
		"first": func(s *shop) { s.deploy("new") },
		"replacement": func(s *shop) {
			s.deploy("old")
			s.deploy("new")
		},
		"wait": func(s *shop) { s.startJob(s.deployArgs("new", "--wait")...).finish(0) },
		"killed worker": func(s *shop) {
			s.deploy("old")
			d := s.pauseDeployment("new", "new starts")
			d.killWorker()
			d.release()
			d.job.finish(111)
			wait.Until(s.t, "the supervisor to remove the undo file", func() bool {
				undos, err := launch.ListUndos(s.root)
				return err == nil && len(undos) == 0
			})
		},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			s := newShopOnDisk(t, mkfs)
			s.fields += "constraints: [{order: [install, web]}]\n"
			s.processes = "  - {name: install, cmdline: echo $VERSION | tee settings >data/settings}\n"
			deploy(s)
			dir := s.active()
			(&pausedDeployment{shop: s, release: func() {}}).cutPower(s.image())
			for _, file := range []string{"settings", "data/settings"} {
				checkEqual(t, file, "new\n", read(t, filepath.Join(dir.Sandbox(), file)))
			}
		})
	}
}

func TestPowerCutKeepsReportedResults(t *testing.T) {
	needs.Time(t)
	needs.Root(t)
	mkfs := needs.Program(t, "mkfs.ext4")
	needs.Program(t, "mount")
	t.Parallel()
	for name, command := range map[string][]string{
		"stop":    {"kill", "--no-wait", "shop"},
		"process": {"stop", "--no-wait", "shop", "web"},
		"result":  {"simplerun", "--isolation", "none", "--task-id", "batch", "--", "true"},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			s := newShopOnDisk(t, mkfs)
			s.deploy("old", "--task-id", "shop")
			s.runProgram("sync", "-f", s.root)
			_, release := s.hold("old stops")
			s.dewar(0, command[0], command[1:]...)
			(&pausedDeployment{shop: s, release: release}).cutPower(s.image())
			if name == "result" {
				checkContains(t, "the batch task", s.dewar(0, "why", "batch"), "SUCCESS")
				return
			}
			s.dewar(0, "resume", "--all")
			v, err := taskdir.Read(task.Dir(filepath.Join(s.root, "shop")))
			must(t, err)
			if runs := v.State.Counts.Runs; runs != 1 || (v.State.Kill == nil && v.State.Processes[0].HeldBy == "") {
				t.Errorf("the stop was lost: the task is %s, with %d runs", v.State.State, runs)
			}
		})
	}
}

// Commands may come between the boot and the resume.
func TestCommandsBeforeResume(t *testing.T) {
	needs.Time(t)
	needs.AnyUser(t)
	t.Parallel()
	for name, test := range map[string]func(*shop, []string){
		"deployment": func(s *shop, flags []string) {
			s.startJob(s.deployArgs("newer", append(flags, "--atomic")...)...).finish(0)
			s.dewar(0, "resume", "--all")
			s.expect(true, "newer starts", "newer serves")
		},
		"failed deployment": func(s *shop, flags []string) {
			s.startJob(s.deployArgs("bad", append(flags, "--atomic")...)...).finish(1)
			s.dewar(0, "resume", "--all")
			s.expect(true, undoEvents[1:]...)
		},
		"stop": func(s *shop, _ []string) {
			s.dewar(0, "stop", "shop")
			s.dewar(0, "resume", "--all")
			s.expect(false)
		},
		"resume by name": func(s *shop, _ []string) {
			checkContains(s.t, "the explanation", s.dewar(0, "why", "shop"), "starts the previous version")
			s.dewar(0, "resume", "shop")
			s.awaitEvents("old starts", "old serves")
		},
	} {
		for _, flags := range [][]string{nil, {"--task-id", "shop"}} {
			t.Run(fmt.Sprint(name, flags), func(t *testing.T) {
				t.Parallel()
				s := newStatefulShop(t)
				s.deploy("old", flags...)
				s.pauseDeployment("new", "new starts", flags...).shutDown()
				aside, _ := filepath.Glob(filepath.Join(s.root, "*+*"))
				for _, dir := range aside {
					must(t, os.Chtimes(dir, time.Time{}, time.Now().Add(-time.Hour)))
				}
				s.dewar(0, "gc", "--max-size", "1")
				test(s, flags)
			})
		}
	}
}

// A release that has become ready stays, although its worker could not record that.
func TestReadyReleaseOutlivesItsWorker(t *testing.T) {
	needs.Time(t)
	needs.AnyUser(t)
	t.Parallel()
	s := newStatefulShop(t)
	s.deploy("old")
	d := s.pauseDeployment("new", "new starts")
	d.killWorker()
	d.release()
	d.release = func() {}
	s.expect(true, "old stops", "new starts", "new serves")
	d.shutDown()
	s.expectOnly("new")
}

func TestTwoTasksOfOneNameAreResumed(t *testing.T) {
	needs.Time(t)
	needs.AnyUser(t)
	t.Parallel()
	s := newShop(t, "none")
	s.deploy("old", "--task-id", "first")
	s.pauseDeployment("old", afterSuccess, "--task-id", "second").shutDown()
	checkContains(t, "the output", s.dewar(0, "resume", "--all"), "task first resumed", "task second resumed")
}

// The shutdown finds no task at first, and must wait for the one that the worker starts.
func TestSystemdShutdownBetweenTwoTasks(t *testing.T) {
	needs.FullCheck(t)
	needs.Systemd(t)
	needs.Root(t)
	s := newStatefulShop(t)
	s.isolation = "cgroup"
	s.inScope = true
	m := manager{t: t, dir: "/run/systemd/system"}
	m.install("system", s.root)
	s.deploy("old")
	d := s.pauseDeployment("new", beforeCreation)
	_, release := s.hold("new starts")
	m.systemctl("stop", "--no-block", "dewar-tasks.service")
	wait.UntilWithin(t, stepTimeout, "the shutdown to begin", func() bool {
		return m.property("dewar-tasks.service", "SubState") != "exited"
	})
	d.release()
	checkContains(t, "the output", d.job.finish(3), "will be undone after the boot")
	release()
	m.systemctl("stop", "dewar-tasks.service", "dewar-*.scope")
	s.clearEvents()
	m.systemctl("start", "dewar-tasks.service", "dewar-resume.service")
	s.expectOnly("old")
}
