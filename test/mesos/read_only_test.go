package mesos

import (
	"fmt"
	"slices"
	"strings"
	"syscall"
	"testing"
	"time"

	mesos "github.com/mesos/mesos-go/api/v1/lib"

	"github.com/dewarhq/dewar/internal/proc"
	"github.com/dewarhq/dewar/local/minimesos"
	"github.com/dewarhq/dewar/task"
	"github.com/dewarhq/dewar/test/support/mesostest"
	"github.com/dewarhq/dewar/test/support/needs"
	"github.com/dewarhq/dewar/test/support/programs"
	"github.com/dewarhq/dewar/test/support/wait"
)

// readOnlyCase is a task whose process "first" exits on a read-only disk.
type readOnlyCase struct {
	name   string
	first  []trait
	second []trait // of another process; nil if there is none
	status int     // with which the first exits
	dead   bool    // the container must exit
}

// trait changes the definition of a process.
type trait func(*task.Process)

func isDaemon(p *task.Process)    { p.Daemon = true }
func isEphemeral(p *task.Process) { p.Ephemeral = true }
func usesPort(p *task.Process)    { p.Cmdline = ": {{thermos.ports[http]}}; " + p.Cmdline }
func ignoresTerm(p *task.Process) { p.Cmdline = "trap '' TERM; " + p.Cmdline }

func hasCheck(p *task.Process) {
	check := task.DefaultCheck()
	check.Name = "up"
	check.Shell = "true"
	p.Checks = []task.Check{check}
}

func newReadOnlyFixture(t *testing.T) (*fixture, mesostest.Disk) {
	t.Helper()
	var disk mesostest.Disk
	f := newFixture(t, func(c *minimesos.Config) { disk = mesostest.MountDisk(t, c.Dir) })
	return f, disk
}

// exitOnSignal returns a process that runs until it gets SIGUSR1, and then exits with status.
func (f *fixture) exitOnSignal(id, name string, status int, traits []trait) task.Process {
	p := process(name, fmt.Sprintf("trap 'exit %d' USR1; %ssleep 1000 & wait", status, f.recordRun(id, name)))
	for _, change := range traits {
		change(&p)
	}
	return p
}

// launchCase launches a task with the given programs, and waits until its processes run.
func (f *fixture) launchCase(c readOnlyCase, shim, executor string) {
	f.t.Helper()
	t := task.DefaultTask()
	t.Name = c.name
	t.Processes = []task.Process{f.exitOnSignal(c.name, "first", c.status, c.first)}
	if c.second != nil {
		t.Processes = append(t.Processes, f.exitOnSignal(c.name, "second", 1, c.second))
	}
	t.FillIn()
	info := f.task(c.name)
	var err error
	if info.Data, err = (task.Assignment{Task: t, Ports: map[string]int{"http": 18080}}).Encode(); err != nil {
		f.t.Fatal(err)
	}
	info.Executor.Command.Value = &shim
	info.Executor.Command.Arguments = []string{"dewar-shim", "--", executor}
	f.launch(info)
	f.waitForState(c.name, mesos.TASK_RUNNING, time.Minute)
	for _, p := range t.Processes {
		f.waitForRun(c.name, p.Name)
	}
}

// lastRun returns the latest run of a process.
func (f *fixture) lastRun(id, process string) ledgerEntry {
	runs := f.ledger(id, process)
	return runs[len(runs)-1]
}

// makeExit makes the process of exitOnSignal exit, and returns the PID of its shim.
func (f *fixture) makeExit(id, process string) (shim int) {
	f.t.Helper()
	run := f.lastRun(id, process)
	stat, err := proc.ReadStat(run.pid)
	if err != nil {
		f.t.Fatalf("%s/%s is not running: %v", id, process, err)
	}
	if err := syscall.Kill(run.pid, syscall.SIGUSR1); err != nil {
		f.t.Fatal(err)
	}
	return stat.Ppid
}

func (f *fixture) waitForContainerExit(id string, shim int) {
	f.t.Helper()
	wait.Until(f.t, "the container of "+id+" to exit", func() bool { return !slices.Contains(f.shims(), shim) })
}

// checkCases makes the first process of each task exit. One task must be dead and have a process that
// ignores SIGTERM: while it waits for SIGKILL, the shims of the others have had time to act.
func (f *fixture) checkCases(cases []readOnlyCase) {
	f.t.Helper()
	shims := map[string]int{}
	for _, c := range cases {
		shims[c.name] = f.makeExit(c.name, "first")
	}
	for _, c := range cases {
		if c.dead {
			f.waitForContainerExit(c.name, shims[c.name])
		}
	}
	for _, c := range cases {
		if c.dead {
			continue
		}
		if run := f.lastRun(c.name, "second"); !proc.Alive(run.pid, run.start) {
			f.t.Errorf("%s: the working process was stopped", c.name)
		}
		if err := syscall.Kill(shims[c.name], syscall.SIGTERM); err != nil {
			f.t.Errorf("%s: stop the shim: %v", c.name, err)
		}
		f.waitForContainerExit(c.name, shims[c.name])
	}
}

var stubbornSidecar = readOnlyCase{
	name: "stubborn-sidecar", first: []trait{isDaemon, usesPort}, second: []trait{isDaemon, ignoresTerm}, status: 1, dead: true,
}

// Without a supervisor, only the exit of its container can tell the agent that a task is dead.
func TestReadOnlyDisk(t *testing.T) {
	needs.Root(t)
	needs.Time(t)
	t.Parallel()
	server, sidecar := []trait{isDaemon, usesPort}, []trait{isDaemon}
	cases := []readOnlyCase{
		stubbornSidecar,
		{name: "server-with-check", first: []trait{isDaemon, hasCheck}, second: sidecar, status: 1, dead: true},
		{name: "server-exits-with-0", first: server, second: sidecar, dead: true},
		{name: "server-without-restarts", first: []trait{usesPort}, second: sidecar, status: 1, dead: true},
		{name: "worker", first: []trait{isDaemon}, status: 1, dead: true},
		{name: "batch", dead: true},
		{name: "batch-with-sidecar", second: []trait{isDaemon, isEphemeral}, dead: true},

		{name: "sidecar", first: sidecar, second: server, status: 1},
		{name: "sidecar-of-worker", first: sidecar, second: []trait{isDaemon}, status: 1},
		{name: "ephemeral-with-check", first: []trait{isDaemon, isEphemeral, hasCheck}, second: server, status: 1},
		{name: "step", second: server},
		{name: "failing-step-with-port", first: []trait{usesPort}, second: server, status: 1},
		{name: "finished-step-with-check", first: []trait{hasCheck}, second: server},
	}
	f, disk := newReadOnlyFixture(t)
	for _, c := range cases {
		f.launchCase(c, programs.Path(t, "dewar-shim"), programs.Path(t, "dewar-executor"))
	}
	disk.Fail()
	f.checkCases(cases)
}

// A file system that has lost its latest writes fails with EBADMSG instead of EROFS.
func TestReadOnlyDiskWithLostWrites(t *testing.T) {
	needs.Root(t)
	needs.Time(t)
	t.Parallel()
	cases := []readOnlyCase{
		stubbornSidecar,
		{name: "sidecar", first: []trait{isDaemon}, second: []trait{isDaemon, usesPort}, status: 1},
	}
	f, disk := newReadOnlyFixture(t)
	for _, c := range cases {
		f.launchCase(c, programs.Path(t, "dewar-shim"), programs.Path(t, "dewar-executor"))
	}
	disk.FailLosingWrites()
	f.checkCases(cases)
}

// A file system that has shut down fails with EIO instead of EROFS.
func TestShutDownDisk(t *testing.T) {
	needs.Root(t)
	needs.Time(t)
	t.Parallel()
	server, sidecar := []trait{isDaemon, usesPort}, []trait{isDaemon}
	cases := []readOnlyCase{
		stubbornSidecar,
		{name: "server-with-check", first: []trait{isDaemon, hasCheck}, second: sidecar, status: 1, dead: true},
		{name: "sidecar-with-port", first: server, second: server, status: 1, dead: true},
		{name: "batch", dead: true},
		{name: "sidecar", first: sidecar, second: server, status: 1},
	}
	for name, mount := range map[string]func(testing.TB, string) mesostest.Disk{"XFS": mesostest.MountXFS, "ext4": mesostest.MountDisk} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			var disk mesostest.Disk
			f := newFixture(t, func(c *minimesos.Config) { disk = mount(t, c.Dir) })
			for _, c := range cases {
				f.launchCase(c, programs.Path(t, "dewar-shim"), programs.Path(t, "dewar-executor"))
			}
			disk.ShutDown()
			f.checkCases(cases)
		})
	}
}

// A server has crashed while the disk still worked. Its task is dead unless it was restarted in time.
func TestReadOnlyDiskAfterCrash(t *testing.T) {
	needs.Root(t)
	needs.Time(t)
	t.Parallel()
	restartsAfter := func(delay time.Duration) trait {
		return func(p *task.Process) {
			p.MinDuration = task.Duration(delay)
			p.MaxFailures = 0
		}
	}
	sidecar := []trait{isDaemon}
	waiting := readOnlyCase{name: "waiting", first: []trait{isDaemon, usesPort, restartsAfter(3 * time.Second)}, second: sidecar, status: 1}
	restarted := readOnlyCase{name: "restarted", first: sidecar, second: []trait{isDaemon, usesPort, restartsAfter(0)}, status: 1}
	f, disk := newReadOnlyFixture(t)
	shim, executor := programs.Path(t, "dewar-shim"), programs.Path(t, "dewar-executor")
	f.launchCase(stubbornSidecar, shim, executor)
	f.launchCase(restarted, shim, executor)
	f.makeExit(restarted.name, "second")
	wait.Until(t, "the server to restart", func() bool { return len(f.ledger(restarted.name, "second")) == 2 })
	f.launchCase(waiting, shim, executor)
	waitingShim := f.makeExit(waiting.name, "first")
	wait.Until(t, "the crash to be recorded", func() bool { return strings.Contains(f.dewar("read", waiting.name), `"exit":1`) })
	disk.Fail()
	if len(f.ledger(waiting.name, "first")) > 1 { // on a slow host
		f.makeExit(waiting.name, "first")
	}
	f.waitForContainerExit(waiting.name, waitingShim)
	f.checkCases([]readOnlyCase{stubbornSidecar, restarted})
}

// The shim of 0.14 ignores which process is a server.
func TestReadOnlyDiskWithOldShim(t *testing.T) {
	needs.Root(t)
	needs.Time(t)
	needs.FullCheck(t)
	t.Parallel()
	oldShim := programs.Version(14).Program(t, "dewar-shim")
	shim, executor := programs.Path(t, "dewar-shim"), programs.Path(t, "dewar-executor")
	withOldShim := readOnlyCase{name: "old-shim", first: []trait{isDaemon}, second: []trait{isDaemon, usesPort}, status: 1}

	f, disk := newReadOnlyFixture(t)
	f.launchCase(stubbornSidecar, shim, executor)
	f.launchCase(withOldShim, oldShim, executor)
	disk.Fail()
	f.checkCases([]readOnlyCase{withOldShim, stubbornSidecar})
}
