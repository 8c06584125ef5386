package supervisor

import (
	"context"
	"errors"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"strconv"
	"strings"
	"syscall"
	"testing"
	"time"

	"golang.org/x/sys/unix"

	"github.com/dewarhq/dewar/internal/proc"
	"github.com/dewarhq/dewar/sandbox/cgroup"
	"github.com/dewarhq/dewar/shim/client"
	"github.com/dewarhq/dewar/shim/protocol"
	"github.com/dewarhq/dewar/supervisor/control"
	"github.com/dewarhq/dewar/supervisor/machine"
	"github.com/dewarhq/dewar/task"
	"github.com/dewarhq/dewar/test/support/needs"
	"github.com/dewarhq/dewar/test/support/unkillable"
)

// inProcessTask is a task whose supervisor runs inside the test, with callbacks to the test.
// Its shim runs an idle process in place of a supervisor, which exits shortly after the shim.
type inProcessTask struct {
	*fixture
	Config
	states       chan string // task states, or why the task is in quarantine
	kills        chan machine.KillRequested
	awaiting     chan struct{} // Settle has been called
	acknowledged chan struct{} // closed: it may return
}

func newInProcessTask(t *testing.T, spec task.Task, env ...string) *inProcessTask {
	t.Helper()
	tail, err := exec.LookPath("tail")
	if err != nil {
		t.Fatal(err)
	}
	s := &inProcessTask{
		fixture: newFixture(t, spec, env...),
		states:  make(chan string, 1000), kills: make(chan machine.KillRequested),
		awaiting: make(chan struct{}, 10), acknowledged: make(chan struct{}),
	}
	s.supervisorBinary = filepath.Join(t.TempDir(), "idle")
	s.Config = Config{Dir: s.dir, ShimBinary: shimBinary(), SupervisorBinary: s.supervisorBinary, Log: t.Output(), Callbacks: Callbacks{
		StateChanged: func(m *machine.Machine, reason error) {
			if reason != nil {
				s.states <- "quarantine: " + reason.Error()
				return
			}
			s.states <- string(m.TaskState)
		},
		Kills: s.kills,
		AwaitAcknowledged: func(ctx context.Context) error {
			s.awaiting <- struct{}{}
			select {
			case <-s.acknowledged:
				return nil
			case <-ctx.Done():
				return context.Cause(ctx)
			}
		},
	}}
	if err := os.WriteFile(s.supervisorBinary, []byte("#!/bin/sh\nexec "+tail+" --pid=$PPID -f /dev/null\n"), 0o755); err != nil {
		t.Fatal(err)
	}
	return s
}

// parallelUnlessV2 replaces t.Parallel in tests with an inProcessTask. On cgroup v2, its supervisor
// moves the whole test process into the task's cgroup, where other tests must not start processes.
func parallelUnlessV2(t *testing.T) {
	if host, err := cgroup.Detect(); err == nil && host.Mode != cgroup.V2 {
		t.Parallel()
	}
}

// run drives the task until cancel is called. wait returns Run's error.
func (p *inProcessTask) run() (wait func() error, cancel context.CancelFunc) {
	ctx, cancel := context.WithCancel(p.Context())
	done := make(chan error, 1)
	go func() { done <- Run(ctx, p.Config) }()
	return func() error {
		p.Helper()
		select {
		case err := <-done:
			cancel()
			return err
		case <-time.After(testTimeout):
			p.Fatal("Run did not return")
			return nil
		}
	}, cancel
}

// waitForState waits for a Callbacks.StateChanged report with the prefix want, and returns it.
func (p *inProcessTask) waitForState(want string) string {
	p.Helper()
	var before []string
	for end := time.After(testTimeout); ; {
		select {
		case got := <-p.states:
			if strings.HasPrefix(got, want) {
				return got
			}
			before = append(before, got)
		case <-end:
			p.Fatalf("reported states are %q, want %q", before, want)
		}
	}
}

func (p *inProcessTask) waitForAwaitAcknowledged() {
	p.Helper()
	select {
	case <-p.awaiting:
	case <-time.After(testTimeout):
		p.Fatal("AwaitAcknowledged was not called")
	}
}

// placeholderPid returns the PID of the process that the shim runs in place of a supervisor.
func (p *inProcessTask) placeholderPid() int {
	p.Helper()
	c, g, err := client.Dial(p.dir)
	if err != nil {
		p.Fatal(err)
	}
	if err := c.Close(); err != nil {
		p.Fatal(err)
	}
	return g.SupervisorPid
}

func (p *inProcessTask) exitsWithin(pid int, within time.Duration) bool {
	p.Helper()
	fd, err := unix.PidfdOpen(pid, 0)
	if errors.Is(err, unix.ESRCH) {
		return true
	}
	if err != nil {
		p.Fatal(err)
	}
	defer unix.Close(fd)
	end := time.Now().Add(within)
	for {
		n, err := unix.Poll([]unix.PollFd{{Fd: int32(fd), Events: unix.POLLIN}}, int(time.Until(end).Milliseconds()))
		if !errors.Is(err, unix.EINTR) {
			return n == 1
		}
	}
}

// Callbacks.StateChanged receives all states, a request from Callbacks.Kills kills the task,
// and the shim may exit only after Callbacks.AwaitAcknowledged returns, however long that
// takes. In the meantime, control requests are served, and a shim that is told to shut down
// does not consider the supervisor hung. If the supervisor exits first, the next one calls
// AwaitAcknowledged again.
func TestCallbacks(t *testing.T) {
	needs.Time(t)
	parallelUnlessV2(t)
	s := newInProcessTask(t, taskOf(shellProcess("web", "exec sleep 1000")), "DEWAR_SHUTDOWN_PATIENCE=2500ms")
	s.start()
	s.lockHolder(s.dir.ShimLock())
	wait, cancelRun := s.run()
	s.waitForState("ACTIVE")
	s.waitStarted("web")
	s.kills <- machine.KillRequested{Grace: task.Duration(time.Minute), By: "the caller", Reason: "enough"}
	s.waitForState("KILLED")
	s.waitForAwaitAcknowledged()
	cancelRun()
	if err := wait(); !errors.Is(err, context.Canceled) {
		t.Errorf("Run returned %v, want context.Canceled", err)
	}
	placeholder := s.placeholderPid()
	wait, _ = s.run()
	s.waitForState("KILLED")
	s.waitForAwaitAcknowledged()
	s.kills <- machine.KillRequested{By: "the caller, who had forgotten"}
	if err := syscall.Kill(s.lockHolder(s.dir.ShimLock()), syscall.SIGTERM); err != nil {
		t.Fatal(err)
	}
	if s.exitsWithin(placeholder, 3200*time.Millisecond) {
		t.Error("the shim killed a supervisor that was waiting for AwaitAcknowledged")
	}
	s.request(control.PathKill, `{}`, http.StatusConflict)
	if got := s.request(control.PathStatus, "", http.StatusOK); !strings.Contains(got, "by the caller: enough") {
		t.Errorf("status during AwaitAcknowledged: %s", got)
	}
	close(s.acknowledged)
	if err := wait(); err != nil {
		t.Error(err)
	}
	s.kill(placeholder)
	s.waitFinished()
}

func TestCallbacksInQuarantine(t *testing.T) {
	s := newInProcessTask(t, taskOf(shellProcess("web", "exec sleep 1000")))
	s.start()
	s.lockHolder(s.dir.ShimLock())
	wait, cancelRun := s.run()
	s.waitStarted("web")
	cancelRun()
	if err := wait(); !errors.Is(err, context.Canceled) {
		t.Errorf("Run returned %v, want context.Canceled", err)
	}
	flipByte(t, s.dir.Journal(), 20)
	wait, _ = s.run()
	s.waitForState("quarantine: ")
	s.kills <- machine.KillRequested{Lose: true, By: "the caller"}
	s.waitForAwaitAcknowledged()
	s.request(control.PathKill, `{}`, http.StatusConflict)
	close(s.acknowledged)
	if err := wait(); err != nil {
		t.Error(err)
	}
	s.kill(s.placeholderPid())
	if f, ok := s.waitFinalRecord().(machine.Finished); !ok || f.State != machine.Lost {
		t.Errorf("the last record is %+v", f)
	}
}

// When the shim of a contained task dies, all remaining processes are killed, including those
// in other sessions. The task is lost and the shim is not restarted.
func TestContainedTaskIsLostWhenShimDies(t *testing.T) {
	for name, corrupt := range map[string]func(task.Dir){
		"":           nil,
		"quarantine": func(dir task.Dir) { flipByte(t, dir.Journal(), 20) },
	} {
		t.Run(name, func(t *testing.T) {
			parallelUnlessV2(t)
			s := newInProcessTask(t, taskOf(shellProcess("web", `setsid sh -c 'echo $$ > stray; exec sleep 1000' & exec sleep 1000`), shellProcess("db", "trap '' TERM; while :; do sleep 1; done")))
			s.Callbacks.Contained, s.ShimBinary = true, "/nonexistent/shim"
			s.start()
			s.lockHolder(s.dir.ShimLock())
			wait, cancelRun := s.run()
			s.waitStarted("web")
			s.waitStarted("db")
			s.waitFor("a process starts in another session", func() bool { return strings.HasSuffix(s.readFile("stray"), "\n") })
			state, end := "LOST", machine.Lost
			if corrupt != nil {
				cancelRun()
				if err := wait(); !errors.Is(err, context.Canceled) {
					t.Errorf("Run returned %v, want context.Canceled", err)
				}
				corrupt(s.dir)
				wait, _ = s.run()
				state = "quarantine: "
			}
			s.killLockHolder(s.dir.ShimLock())
			s.waitForState(state)
			s.waitForAwaitAcknowledged()
			for _, id := range client.ListRuns(s.dir) {
				if run, err := client.ReadStatus(s.dir, id); err != nil || proc.Alive(run.Pid, run.Start) {
					t.Errorf("%s is still running after the task was reported as finished (%v)", id, err)
				}
			}
			close(s.acknowledged)
			if err := wait(); !errors.Is(err, ErrShimLost) {
				t.Errorf("Run returned %v, want %v", err, ErrShimLost)
			}
			checkFinishedRecord(t, s.waitFinalRecord(), end, "the shim died")
			if stray, err := strconv.Atoi(strings.TrimSpace(s.readFile("stray"))); err != nil {
				t.Error(err)
			} else if stat, err := proc.ReadStat(stray); err == nil && !stat.Dead() {
				t.Error("the process in another session is still running")
			}
		})
	}
}

// A contained task that finished before its shim died is not lost, even if no supervisor
// observed that.
func TestShimDiesAfterTaskFinished(t *testing.T) {
	parallelUnlessV2(t)
	s := newInProcessTask(t, taskOf(shellProcess("web", "until [ -e enough ]; do sleep 0.01; done; exit 3")))
	s.Callbacks.Contained, s.ShimBinary = true, "/nonexistent/shim"
	s.start()
	s.lockHolder(s.dir.ShimLock())
	wait, cancelRun := s.run()
	s.waitStarted("web")
	cancelRun()
	if err := wait(); !errors.Is(err, context.Canceled) {
		t.Errorf("Run returned %v, want context.Canceled", err)
	}
	if err := os.WriteFile(filepath.Join(s.dir.Sandbox(), "enough"), nil, 0o644); err != nil {
		t.Fatal(err)
	}
	s.waitFor("the run exits", func() bool {
		run, err := client.ReadStatus(s.dir, task.RunID{Process: "web"})
		return err == nil && run.State == protocol.Ended
	})
	s.killLockHolder(s.dir.ShimLock())
	wait, _ = s.run()
	s.waitForAwaitAcknowledged()
	close(s.acknowledged)
	if err := wait(); !errors.Is(err, ErrShimLost) {
		t.Errorf("Run returned %v, want %v", err, ErrShimLost)
	}
	checkFinishedRecord(t, s.waitFinalRecord(), machine.Failed, "status 3")
}

// checkFinishedRecord checks that a journal's last record finishes the task in the given state, with
// a reason that contains all of reasonParts.
func checkFinishedRecord(t *testing.T, last machine.Record, state machine.TaskState, reasonParts ...string) {
	t.Helper()
	finished, ok := last.(machine.Finished)
	if !ok {
		t.Fatalf("last record = %#v, want a Finished record", last)
	}
	if finished.State != state {
		t.Errorf("final state = %v, want %v", finished.State, state)
	}
	for _, part := range reasonParts {
		if !strings.Contains(finished.Reason, part) {
			t.Errorf("final reason = %q, want it to contain %q", finished.Reason, part)
		}
	}
}

// A task is not reported as lost while it has an unkillable process.
func TestContainedTaskWithUnkillableProcess(t *testing.T) {
	needs.FullCheckIn(t, "v2")
	needs.Time(t)
	needs.Repeat(t, needs.InViews|needs.InV2Guest)
	needs.Root(t)
	requireCgroups(t)
	parallelUnlessV2(t)
	fs := unkillable.Mount(t)
	s := newInProcessTask(t, taskOf(shellProcess("a", "exec cat "+fs.Dir+"/file")))
	s.Callbacks.Contained, s.ShimBinary = true, "/nonexistent/shim"
	s.start()
	s.lockHolder(s.dir.ShimLock())
	wait, cancelRun := s.run()
	s.waitStarted("a")
	fs.WaitForRequest(t)
	s.killLockHolder(s.dir.ShimLock())
	s.waitForUnkillable("a")
	cancelRun()
	if err := wait(); err == nil || errors.Is(err, ErrShimLost) {
		t.Errorf("Run returned %v", err)
	}
	fs.Close(t)
	wait, _ = s.run()
	s.waitForState("LOST")
	close(s.acknowledged)
	if err := wait(); !errors.Is(err, ErrShimLost) {
		t.Errorf("after the process exited, Run returned %v", err)
	}
}
