package supervisor

import (
	"context"
	"errors"
	"os"
	"os/exec"
	"path/filepath"
	"strconv"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/dewarhq/dewar/supervisor/control"
	"github.com/dewarhq/dewar/supervisor/machine"
	"github.com/dewarhq/dewar/supervisor/shim"
	"github.com/dewarhq/dewar/supervisor/shim/client"
	"github.com/dewarhq/dewar/task"
	"github.com/dewarhq/dewar/test/needs"
	"github.com/dewarhq/dewar/test/unkillable"
	"golang.org/x/sys/unix"
)

// served is a task whose supervisor runs in the test itself, with callbacks to the
// test. Its shim keeps an idle process as its supervisor, which ends soon after the
// shim.
type served struct {
	*world
	Config
	heard   chan string // task states, or why the task is in quarantine
	kills   chan machine.KillAsked
	settles chan struct{} // Settle has been called
	settled chan struct{} // closed: it may return
}

func serve(t *testing.T, spec task.Task, env ...string) *served {
	t.Helper()
	tail, err := exec.LookPath("tail")
	if err != nil {
		t.Fatal(err)
	}
	s := &served{
		world: newWorld(t, spec, env...),
		heard: make(chan string, 1000), kills: make(chan machine.KillAsked),
		settles: make(chan struct{}, 10), settled: make(chan struct{}),
	}
	s.brain = filepath.Join(t.TempDir(), "idle")
	s.Config = Config{Dir: s.dir, ShimBinary: shimBinary(), SupervisorBinary: s.brain, Log: t.Output(), Callbacks: Callbacks{
		StateChanged: func(m *machine.Machine, why error) {
			if why != nil {
				s.heard <- "quarantine: " + why.Error()
				return
			}
			s.heard <- string(m.Phase())
		},
		Kills: s.kills,
		AwaitAcknowledged: func(ctx context.Context) error {
			s.settles <- struct{}{}
			select {
			case <-s.settled:
				return nil
			case <-ctx.Done():
				return context.Cause(ctx)
			}
		},
	}}
	if err := os.WriteFile(s.brain, []byte("#!/bin/sh\nexec "+tail+" --pid=$PPID -f /dev/null\n"), 0o755); err != nil {
		t.Fatal(err)
	}
	return s
}

// run drives the task until leave is called. wait returns Run's error.
func (s *served) run() (wait func() error, leave context.CancelFunc) {
	ctx, leave := context.WithCancel(s.Context())
	done := make(chan error, 1)
	go func() { done <- Run(ctx, s.Config) }()
	return func() error {
		s.Helper()
		select {
		case err := <-done:
			leave()
			return err
		case <-time.After(patience):
			s.Fatal("the brain does not return")
			return nil
		}
	}, leave
}

// hears waits until Callbacks.StateChanged is called with something that begins like this, and
// returns it.
func (s *served) hears(want string) string {
	s.Helper()
	var before []string
	for end := time.After(patience); ; {
		select {
		case got := <-s.heard:
			if strings.HasPrefix(got, want) {
				return got
			}
			before = append(before, got)
		case <-end:
			s.Fatalf("the caller was told %q, and not %q", before, want)
		}
	}
}

func (s *served) isAskedToSettle() {
	s.Helper()
	select {
	case <-s.settles:
	case <-time.After(patience):
		s.Fatal("the caller is not asked to settle")
	}
}

// idler returns the PID of the process that the shim keeps as its supervisor.
func (s *served) idler() int {
	s.Helper()
	c, g, err := client.Dial(s.dir)
	if err != nil {
		s.Fatal(err)
	}
	if err := c.Close(); err != nil {
		s.Fatal(err)
	}
	return g.SupervisorPid
}

func (s *served) dies(pid int, within time.Duration) bool {
	s.Helper()
	fd, err := unix.PidfdOpen(pid, 0)
	if errors.Is(err, unix.ESRCH) {
		return true
	}
	if err != nil {
		s.Fatal(err)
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

// Callbacks.StateChanged gets all states, a request from Callbacks.Kills ends the task, and the
// shim may exit only after Callbacks.AwaitAcknowledged has returned, however long that takes.
// Meanwhile control requests are answered, and the shim, when it is told to end, does
// not take the supervisor for one that hangs. If the supervisor ends meanwhile, the
// next one calls AwaitAcknowledged again.
func TestCallbacks(t *testing.T) {
	s := serve(t, tasks(sh("web", "exec sleep 1000")), "DEWAR_SHUTDOWN_PATIENCE=300ms")
	s.start()
	s.holder(s.dir.ShimLock())
	wait, leave := s.run()
	s.hears("ACTIVE")
	s.untilStarted("web")
	s.kills <- machine.KillAsked{Grace: task.Duration(time.Minute), By: "the caller", Reason: "enough"}
	s.hears("KILLED")
	s.isAskedToSettle()
	leave()
	if err := wait(); !errors.Is(err, context.Canceled) {
		t.Errorf("a brain that is told to leave says %v", err)
	}
	idler := s.idler()
	wait, _ = s.run()
	s.hears("KILLED")
	s.isAskedToSettle()
	s.kills <- machine.KillAsked{By: "the caller, who had forgotten"}
	if err := syscall.Kill(s.holder(s.dir.ShimLock()), syscall.SIGTERM); err != nil {
		t.Fatal(err)
	}
	if s.dies(idler, time.Second) {
		t.Error("the shim takes a supervisor that waits for its caller for one that hangs")
	}
	s.ask(control.PathKill, `{}`, 409)
	if got := s.ask(control.PathStatus, "", 200); !strings.Contains(got, "by the caller: enough") {
		t.Errorf("the status while the caller settles: %s", got)
	}
	close(s.settled)
	if err := wait(); err != nil {
		t.Error(err)
	}
	s.kill(idler)
	s.finished()
}

func TestCallbacksInQuarantine(t *testing.T) {
	s := serve(t, tasks(sh("web", "exec sleep 1000")))
	s.start()
	s.holder(s.dir.ShimLock())
	wait, leave := s.run()
	s.untilStarted("web")
	leave()
	if err := wait(); !errors.Is(err, context.Canceled) {
		t.Errorf("a brain that is told to leave says %v", err)
	}
	flip(t, s.dir.Journal(), 20)
	wait, _ = s.run()
	s.hears("quarantine: ")
	s.kills <- machine.KillAsked{Lose: true, By: "the caller"}
	s.isAskedToSettle()
	s.ask(control.PathKill, `{}`, 409)
	close(s.settled)
	if err := wait(); err != nil {
		t.Error(err)
	}
	s.kill(s.idler())
	if f, ok := s.lastRecords().(machine.Finished); !ok || f.State != machine.Lost {
		t.Errorf("the last record is %+v", f)
	}
}

// When the shim of a contained task dies, everything that it has left is killed, also
// processes with a session of their own. The task is lost, and no other shim is
// started.
func TestShimOfAContainedTaskDies(t *testing.T) {
	for name, hurt := range map[string]func(task.Dir){
		"":           nil,
		"quarantine": func(dir task.Dir) { flip(t, dir.Journal(), 20) },
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			s := serve(t, tasks(sh("web", `setsid sh -c 'echo $$ > stray; exec sleep 1000' & exec sleep 1000`), sh("db", "trap '' TERM; while :; do sleep 1; done")))
			s.Callbacks.Contained, s.ShimBinary = true, "/nonexistent/shim"
			s.start()
			s.holder(s.dir.ShimLock())
			wait, leave := s.run()
			s.untilStarted("web")
			s.untilStarted("db")
			s.until("it has a stray", func() bool { return strings.HasSuffix(s.text("stray"), "\n") })
			state, end := "LOST", machine.Lost
			if hurt != nil {
				leave()
				if err := wait(); !errors.Is(err, context.Canceled) {
					t.Errorf("a brain that is told to leave says %v", err)
				}
				hurt(s.dir)
				wait, _ = s.run()
				state = "quarantine: "
			}
			s.kill9(s.dir.ShimLock())
			s.hears(state)
			s.isAskedToSettle()
			for _, id := range everyRun(s.dir) {
				if run, err := client.ReadStatus(s.dir, id); err != nil || shim.Alive(run.Pid, run.Start) {
					t.Errorf("%s lives, and the caller was told that nothing does (%v)", id, err)
				}
			}
			close(s.settled)
			if err := wait(); !errors.Is(err, ErrShimLost) {
				t.Errorf("the brain says %v, want %v", err, ErrShimLost)
			}
			if f, ok := s.lastRecords().(machine.Finished); !ok || f.State != end || !strings.Contains(f.Reason, "the shim died") {
				t.Errorf("the last record is %+v", f)
			}
			if stray, err := strconv.Atoi(strings.TrimSpace(s.text("stray"))); err != nil {
				t.Error(err)
			} else if stat, err := shim.ReadStat(stray); err == nil && !stat.Dead() {
				t.Error("what had a session of its own lives on")
			}
		})
	}
}

// A contained task that had ended when its shim died is not lost, even if no supervisor
// has seen that end.
func TestShimDiesAfterTheEnd(t *testing.T) {
	t.Parallel()
	s := serve(t, tasks(sh("web", "until [ -e enough ]; do sleep 0.01; done; exit 3")))
	s.Callbacks.Contained, s.ShimBinary = true, "/nonexistent/shim"
	s.start()
	s.holder(s.dir.ShimLock())
	wait, leave := s.run()
	s.untilStarted("web")
	leave()
	if err := wait(); !errors.Is(err, context.Canceled) {
		t.Errorf("a brain that is told to leave says %v", err)
	}
	if err := os.WriteFile(filepath.Join(s.dir.Sandbox(), "enough"), nil, 0o644); err != nil {
		t.Fatal(err)
	}
	s.until("it has ended", func() bool {
		run, err := client.ReadStatus(s.dir, task.RunID{Process: "web"})
		return err == nil && run.State == shim.Ended
	})
	s.kill9(s.dir.ShimLock())
	wait, _ = s.run()
	s.isAskedToSettle()
	close(s.settled)
	if err := wait(); !errors.Is(err, ErrShimLost) {
		t.Errorf("the brain says %v, want %v", err, ErrShimLost)
	}
	if f, ok := s.lastRecords().(machine.Finished); !ok || f.State != machine.Failed || !strings.Contains(f.Reason, "status 3") {
		t.Errorf("the last record is %+v", f)
	}
}

// A task is not reported as lost while something of it lives that does not die.
func TestUndeadOfAContainedTask(t *testing.T) {
	needs.Root(t)
	needGroups(t)
	t.Parallel()
	fs := unkillable.Mount(t)
	s := serve(t, tasks(sh("a", "exec cat "+fs.Dir+"/file")))
	s.Callbacks.Contained, s.ShimBinary = true, "/nonexistent/shim"
	s.start()
	s.holder(s.dir.ShimLock())
	wait, leave := s.run()
	s.untilStarted("a")
	fs.Asked(t)
	s.kill9(s.dir.ShimLock())
	s.untilNamed("a")
	leave()
	if err := wait(); err == nil || errors.Is(err, ErrShimLost) {
		t.Errorf("the brain says %v", err)
	}
	fs.Close(t)
	wait, _ = s.run()
	s.hears("LOST")
	close(s.settled)
	if err := wait(); !errors.Is(err, ErrShimLost) {
		t.Errorf("when it has died, the brain says %v", err)
	}
}
