package test

import (
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"syscall"
	"testing"
	"time"

	"golang.org/x/sys/unix"

	"github.com/dewarhq/dewar/host/taskctl"
	"github.com/dewarhq/dewar/internal/proc"
	"github.com/dewarhq/dewar/task"
	"github.com/dewarhq/dewar/taskdir"
	"github.com/dewarhq/dewar/test/support/needs"
	"github.com/dewarhq/dewar/test/support/programs"
	"github.com/dewarhq/dewar/test/support/wait"
)

// switchOperation is a command that stops one version of the shop, and must then start one.
type switchOperation struct {
	name    string
	flags   []string             // of every deployment
	stops   string               // the version whose stop the fault hits
	command func(*shop) []string // called while version "old" is active
	starts  []string             // the versions that may serve in the end
}

var (
	restartOperation = switchOperation{
		name: "restart", stops: "old", starts: []string{"old"},
		command: func(*shop) []string { return []string{"restart", "shop"} },
	}
	replaceOperation = switchOperation{
		name: "replace", stops: "old", starts: []string{"old", "new"},
		command: func(s *shop) []string { return s.deployArgs("new") },
	}
	undoOperation = switchOperation{
		name: "undo", stops: "bad", starts: []string{"old"},
		command: func(s *shop) []string { return s.deployArgs("bad", "--atomic") },
	}
	foregroundOperation = switchOperation{
		name: "replace in the foreground", stops: "old", starts: []string{"new"},
		command: func(s *shop) []string {
			return slices.DeleteFunc(s.deployArgs("new"), func(arg string) bool { return arg == "--detach" })
		},
	}
)

var switchOperations = []switchOperation{
	restartOperation,
	undoOperation,
	foregroundOperation,
	replaceOperation,
	{
		name: "atomic with an ID", flags: []string{"--task-id", "shop"}, stops: "old", starts: []string{"old", "new"},
		command: func(s *shop) []string { return s.deployArgs("new", "--atomic", "--task-id", "shop") },
	},
	{
		name: "undo with an ID", flags: []string{"--task-id", "shop"}, stops: "bad", starts: []string{"old"},
		command: func(s *shop) []string { return s.deployArgs("bad", "--atomic", "--task-id", "shop") },
	},
	{
		name: "go back", stops: "new", starts: []string{"old"},
		command: func(s *shop) []string {
			id := s.activeID()
			s.deploy("new")
			return []string{"start", "--replace", id}
		},
	},
}

// switchTrial is a switchOperation in progress, on a shop with a small disk of its own.
type switchTrial struct {
	*shop
	switchOperation
	job       *ciJob
	libexec   string // has links to the programs
	awaitStop func()
	release   func()   // lets the stop continue
	stopping  task.Dir // the task of version stops
	performer int      // the PID of the worker or, in the foreground, of the command
}

// switchFault breaks something that the operations need. The shops of a private host share some faults,
// so both functions must be repeatable.
type switchFault struct {
	name        string
	begin, end  func(*switchTrial)
	isEarly     bool // it begins before the commands do
	needsWorker bool // a replacement in the foreground fails
}

var descriptorFault = switchFault{
	name:  "descriptors",
	begin: func(tr *switchTrial) { tr.limitDescriptors(0) },
	end:   func(tr *switchTrial) { tr.limitDescriptors(1024) },
}

var missingShimFault = switchFault{
	name:        "missing shim",
	begin:       func(tr *switchTrial) { must(tr.t, os.RemoveAll(filepath.Join(tr.libexec, "dewar-shim"))) },
	end:         func(tr *switchTrial) { tr.linkProgram("dewar-shim") },
	needsWorker: true,
}

var switchFaults = []switchFault{
	descriptorFault,
	userLimitFault("max_inotify_instances"),
	userLimitFault("max_inotify_watches"),
	{
		name:  "blocks",
		begin: func(tr *switchTrial) { fillBlocks(tr.t, tr.root) },
		end:   func(tr *switchTrial) { removeFillers(tr.t, tr.root) },
	},
	{
		name:  "inodes",
		begin: func(tr *switchTrial) { fillInodes(tr.t, tr.root) },
		end:   func(tr *switchTrial) { removeFillers(tr.t, tr.root) },
	},
	{
		name:  "runtime directory",
		begin: func(tr *switchTrial) { fillInodes(tr.t, "/run") },
		end:   func(tr *switchTrial) { removeFillers(tr.t, "/run") },
	},
	missingShimFault,
}

// userLimitFault takes away all of a resource that the programs of a user share.
func userLimitFault(limit string) switchFault {
	path := "/proc/sys/user/" + limit
	return switchFault{
		name:    limit,
		begin:   func(tr *switchTrial) { write(tr.t, path, "0") },
		end:     func(tr *switchTrial) { write(tr.t, path, "1000") },
		isEarly: true,
	}
}

// faultDuration lets every operation fail more than once.
const faultDuration = 3 * taskctl.RetryInterval

// newSmallShop returns a shop on a private host. It has a volume, and a step that is not retried.
func newSmallShop(t *testing.T) *shop {
	s := newStatefulShop(t)
	s.fields += "rlimits: {nofile: 1024}\n"
	s.processes = "  - {name: migrate, cmdline: 'true'}\n"
	mountSmallDisk(t, s.root)
	return s
}

// newSwitchTrial deploys version "old".
func newSwitchTrial(s *shop, op switchOperation) *switchTrial {
	tr := &switchTrial{shop: s, switchOperation: op, libexec: s.t.TempDir()}
	for _, name := range []string{"dewar-shim", "dewar-executor"} {
		tr.linkProgram(name)
	}
	s.env = append(s.env, "DEWAR_LIBEXEC="+tr.libexec)
	s.deploy("old", op.flags...)
	return tr
}

func (tr *switchTrial) linkProgram(name string) {
	must(tr.t, os.Symlink(programs.Path(tr.t, name), filepath.Join(tr.libexec, name)))
}

// start starts the command, whose stop then waits for release.
func (tr *switchTrial) start(args []string) {
	tr.awaitStop, tr.release = tr.hold(tr.stops + " stops")
	tr.job = tr.startJob(args...)
}

// findPerformer waits until the stop has begun.
func (tr *switchTrial) findPerformer() {
	tr.awaitStop()
	tr.stopping = tr.active()
	tr.performer = tr.worker()
	if tr.name == foregroundOperation.name {
		children, err := proc.Descendants([]int{tr.job.cmd.Process.Pid}, 0)
		must(tr.t, err)
		tr.performer = children[len(children)-1].Pid
	}
}

// signal signals the performer, unless it has exited.
func (tr *switchTrial) signal(sig syscall.Signal) {
	if isRunning(tr.performer) {
		must(tr.t, syscall.Kill(tr.performer, sig))
	}
}

func (tr *switchTrial) limitDescriptors(limit uint64) {
	if isRunning(tr.performer) {
		var limits unix.Rlimit
		must(tr.t, unix.Prlimit(tr.performer, unix.RLIMIT_NOFILE, nil, &limits))
		limits.Cur = limit
		must(tr.t, unix.Prlimit(tr.performer, unix.RLIMIT_NOFILE, &limits, nil))
	}
}

// stopUnder completes the stop while a fault lasts. The performer is frozen meanwhile, so that it cannot
// use what the task frees.
func (tr *switchTrial) stopUnder(fault switchFault) {
	tr.signal(syscall.SIGSTOP)
	fault.begin(tr)
	tr.release()
	wait.Until(tr.t, tr.name+" to stop the task", func() bool {
		v, err := taskdir.Read(tr.stopping)
		return err == nil && v.Finished() && v.Shim == 0 && v.Supervisor == 0
	})
	fault.begin(tr)
	tr.clearEvents()
}

// runningVersions returns the versions whose servers have started since clearEvents, and not stopped.
func (s *shop) runningVersions() (versions []string) {
	for _, event := range s.events() {
		switch version, step, _ := strings.Cut(event, " "); step {
		case "starts":
			versions = append(versions, version)
		case "stops":
			versions = slices.DeleteFunc(versions, func(v string) bool { return v == version })
		}
	}
	return versions
}

// expectOneVersion waits until the operation has ended, and exactly one version serves.
func (tr *switchTrial) expectOneVersion() {
	tr.t.Helper()
	serves := func() bool {
		versions := tr.runningVersions()
		return tr.worker() == 0 && len(versions) == 1 && slices.Contains(tr.starts, versions[0]) && slices.Contains(tr.events(), versions[0]+" serves")
	}
	if !wait.Poll(wait.DefaultTimeout, serves) || tr.active() == "" {
		tr.t.Errorf("%s: the events since the stop are %q, want one of %q to serve\n%s", tr.name, tr.events(), tr.starts, tr.dewar(0, "why", "shop"))
	}
}

func TestVersionStartsAfterFault(t *testing.T) {
	needs.FullCheck(t)
	needs.Time(t)
	needs.Root(t)
	t.Parallel()
	for _, fault := range switchFaults {
		t.Run(fault.name, func(t *testing.T) {
			t.Parallel()
			onPrivateHost(t, func(t *testing.T) {
				var trials []*switchTrial
				for _, op := range switchOperations {
					if !fault.needsWorker || op.name != foregroundOperation.name {
						trials = append(trials, newSwitchTrial(newSmallShop(t), op))
					}
				}
				forEach := func(step func(*switchTrial)) {
					for _, tr := range trials {
						step(tr)
					}
				}
				if fault.isEarly {
					forEach(fault.begin)
				}
				forEach(func(tr *switchTrial) { tr.start(tr.command(tr.shop)) })
				forEach((*switchTrial).findPerformer)
				forEach(func(tr *switchTrial) { tr.stopUnder(fault) })
				forEach(func(tr *switchTrial) { tr.signal(syscall.SIGCONT) })
				time.Sleep(faultDuration)
				forEach(fault.end)
				forEach((*switchTrial).expectOneVersion)
			})
		})
	}
	t.Run("crash with a pending notification", func(t *testing.T) {
		t.Parallel()
		onPrivateHost(t, crashWithPendingNotification)
	})
}

// A supervisor that has a notification to send outlives its task, and meanwhile rejects requests.
func crashWithPendingNotification(t *testing.T) {
	var trials []*switchTrial
	for _, op := range switchOperations {
		if op.name == foregroundOperation.name {
			continue // it ends with its command
		}
		s := newSmallShop(t)
		s.fields += "notify: {command: touch attempted; exit 1}\n"
		s.processes += "  - {name: sidecar, ephemeral: true, restart: always, min_duration: 10ms, cmdline: exit 1}\n"
		tr := newSwitchTrial(s, op)
		args := op.command(s)
		wait.Until(t, "a notification to fail", func() bool { return exists(filepath.Join(s.active().Sandbox(), "attempted")) })
		tr.start(args)
		tr.findPerformer()
		trials = append(trials, tr)
	}
	crashPrivateHost(t)
	var resumes []*ciJob
	for _, tr := range trials {
		tr.release()
		tr.clearEvents()
		resumes = append(resumes, tr.startJob("resume", "--all"))
	}
	for i, tr := range trials {
		resumes[i].finish(0)
		tr.expectOneVersion()
	}
}

// The space that is left decides at which of its files the new task fails.
func TestReplacementOnNearlyFullDisk(t *testing.T) {
	needs.FullCheck(t)
	needs.Time(t)
	needs.Root(t)
	t.Parallel()
	onPrivateHost(t, func(t *testing.T) {
		var trials []*switchTrial
		for free := int64(4 << 10); free <= 60<<10; free += 4 << 10 {
			tr := newSwitchTrial(newSmallShop(t), replaceOperation)
			tr.name = fmt.Sprintf("%d KB free", free>>10)
			tr.start(tr.command(tr.shop))
			tr.findPerformer()
			tr.stopUnder(switchFault{begin: func(*switchTrial) { fillBlocksExcept(t, tr.root, free) }})
			tr.signal(syscall.SIGCONT)
			trials = append(trials, tr)
		}
		time.Sleep(faultDuration)
		for _, tr := range trials {
			removeFillers(t, tr.root)
		}
		for _, tr := range trials {
			tr.expectOneVersion()
		}
	})
}

func TestStopCancelsStartDuringFault(t *testing.T) {
	needs.Time(t)
	needs.Root(t)
	t.Parallel()
	onPrivateHost(t, func(t *testing.T) {
		for _, op := range []switchOperation{restartOperation, undoOperation, foregroundOperation} {
			tr := newSwitchTrial(newSmallShop(t), op)
			tr.start(op.command(tr.shop))
			tr.findPerformer()
			tr.stopUnder(descriptorFault)
			tr.signal(syscall.SIGCONT)
			tr.job.awaitOutput("retrying")
			tr.dewar(0, "stop", "shop")
			descriptorFault.end(tr)
			if tr.job.cmd.Wait() == nil {
				t.Errorf("%s has reported success", op.name)
			}
			tr.dewar(0, "resume", "--all")
			tr.expect(false)
		}
	})
}

// A pipeline gets its failure. The service returns when the fault ends, or by another operation.
func TestLastingFault(t *testing.T) {
	needs.FullCheck(t)
	needs.Time(t)
	needs.Root(t)
	t.Parallel()
	brokenShimFault := switchFault{begin: func(tr *switchTrial) {
		missingShimFault.begin(tr)
		must(tr.t, os.WriteFile(filepath.Join(tr.libexec, "dewar-shim"), []byte("#!/bin/sh\nexit 1\n"), 0o755))
	}}
	// withIntactPrograms returns a remedy that runs a command from another installation.
	withIntactPrograms := func(command func(*switchTrial) []string) func(*switchTrial) {
		return func(tr *switchTrial) {
			tr.env = append(tr.env, "DEWAR_LIBEXEC="+programs.Dir(tr.t))
			tr.startJob(command(tr)...).finish(0)
		}
	}
	restart := withIntactPrograms(func(*switchTrial) []string { return []string{"restart", "shop"} })
	resume := withIntactPrograms(func(*switchTrial) []string { return []string{"resume", "--all"} })
	deployFix := withIntactPrograms(func(tr *switchTrial) []string { return tr.deployArgs("fix", "--atomic") })
	goBack := withIntactPrograms(func(tr *switchTrial) []string {
		return []string{"start", "--replace", filepath.Base(string(tr.stopping))}
	})
	cases := []struct {
		op     switchOperation
		fault  switchFault
		remedy func(*switchTrial)
		want   string
	}{
		{restartOperation, descriptorFault, descriptorFault.end, "old"},
		{undoOperation, descriptorFault, descriptorFault.end, "old"},
		{restartOperation, descriptorFault, resume, "old"},
		{restartOperation, missingShimFault, restart, "old"},
		{restartOperation, brokenShimFault, deployFix, "fix"},
		{replaceOperation, brokenShimFault, goBack, "old"},
		{replaceOperation, descriptorFault, deployFix, "fix"},
		{undoOperation, descriptorFault, deployFix, "fix"},
		{undoOperation, missingShimFault, resume, "old"},
	}
	onPrivateHost(t, func(t *testing.T) {
		var trials []*switchTrial
		for _, tc := range cases {
			tr := newSwitchTrial(newSmallShop(t), tc.op)
			tr.start(tr.command(tr.shop))
			tr.findPerformer()
			tr.stopUnder(tc.fault)
			tr.signal(syscall.SIGCONT)
			trials = append(trials, tr)
		}
		for i, tr := range trials {
			checkContains(t, "the output", tr.job.finish(111), "continues in the background")
			cases[i].remedy(tr)
			descriptorFault.end(tr)
		}
		for i, tr := range trials {
			wait.Until(t, "the first worker to exit", func() bool { return !isRunning(tr.performer) })
			tr.starts = []string{cases[i].want}
			tr.expectOneVersion()
			tr.dewar(0, "resume", "--all") // nothing is left that would start another
			tr.expectOneVersion()
		}
	})
}

// Other programs of the user have taken all inotify instances, or all watches.
func TestFollowersPollWithoutInotify(t *testing.T) {
	needs.Time(t)
	needs.Root(t)
	script := needs.Program(t, "script")
	t.Parallel()
	for _, limit := range []string{"max_inotify_instances=0", "max_inotify_watches=0", "max_inotify_watches=3"} {
		t.Run(limit, func(t *testing.T) {
			t.Parallel()
			onPrivateHost(t, func(t *testing.T) {
				name, value, _ := strings.Cut(limit, "=")
				write(t, "/proc/sys/user/"+name, value)
				s := newSmallShop(t)
				file, gate := filepath.Join(s.shared, "report.yaml"), filepath.Join(s.shared, "gate")
				write(t, file, "{name: report, rlimits: {nofile: 1024}, processes: [{name: report, cmdline: "+
					"'echo first; until test -e "+gate+"; do sleep 0.05; done; echo last'}]}")
				followers := []*ciJob{s.startJob("run", "--isolation", "none", "--init", "--logs", file)}
				followers[0].awaitOutput("first")
				followers = append(followers, s.startJob("logs", "--follow", "report"), s.startJob("tail", "--follow", "report"))
				for _, job := range followers {
					job.awaitOutput("first")
				}
				write(t, gate, "")
				for _, job := range followers {
					checkContains(t, "the output", job.finish(0), "last\n")
				}

				onTerminal := exec.Command(script, "-qec", "stty rows 24 cols 80; "+programs.Path(t, "dewar")+" --root "+s.root+" run --isolation none "+file, os.DevNull)
				onTerminal.Env = append(slices.Clone(s.env), "TERM=xterm")
				if out, err := onTerminal.CombinedOutput(); err != nil {
					t.Errorf("on a terminal: %v\n%s", err, out)
				}
			})
		})
	}
}
