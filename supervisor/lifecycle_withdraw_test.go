package supervisor

import (
	"context"
	"os"
	"slices"
	"testing"
	"time"

	"github.com/dewarhq/dewar/supervisor/machine"
	"github.com/dewarhq/dewar/task"
	"github.com/dewarhq/dewar/test/support/needs"
)

// signaled reports whether the process has received its signal.
func (f *fixture) signaled() bool {
	_, err := os.Stat(f.sandbox("told"))
	return err == nil
}

// Callbacks.Withdraw is called before the task is signaled, even if the supervisor dies in
// between. If Withdraw times out, the task is stopped anyway.
func TestAnnouncementIsWithdrawnBeforeSignal(t *testing.T) {
	needs.Time(t)
	for name, manages := range map[string]bool{"in time": true, "never": false} {
		t.Run(name, func(t *testing.T) {
			parallelUnlessV2(t)
			spec := taskOf(shellProcess("web", `trap 'touch told; exit' TERM; touch up; while :; do sleep 0.01; done`))
			spec.Announce = &task.Announce{PrimaryPort: "80"}
			s := newInProcessTask(t, spec)
			close(s.acknowledged)
			probes, allowed := make(chan time.Time, 10), make(chan struct{})
			s.Callbacks.Withdraw = func(ctx context.Context) error {
				probes <- time.Now()
				select {
				case <-allowed:
					return nil
				case <-ctx.Done():
					return context.Cause(ctx)
				}
			}
			s.start()
			s.lockHolder(s.dir.ShimLock())
			wait, die := s.run()
			s.waitUp()
			s.kills <- machine.KillRequested{Grace: task.Duration(time.Minute), By: "the caller"}
			<-probes
			die()
			wait()
			if s.signaled() {
				t.Error("the signal was sent while the task was still announced")
			}
			if manages { // the next supervisor may need more than the second that Withdraw has
				rewriteJournal(t, s.dir, func(r machine.Record) machine.Record {
					if call, ok := r.(machine.Calling); ok {
						call.ResponseDeadline += int64(testTimeout / 2)
						return call
					}
					return r
				})
			}
			wait, _ = s.run()
			if manages {
				<-probes
				close(allowed)
			}
			if err := wait(); err != nil {
				t.Error(err)
			}
			s.kill(s.placeholderPid())
			f := s.waitFinished()
			i := slices.IndexFunc(f.Calls, func(c machine.LifecycleCall) bool { return c.Step == machine.WithdrawAnnouncement })
			if i != 0 {
				t.Fatalf("calls = %+v, want the withdrawal first", f.Calls)
			}
			if removed := f.Calls[0].Result == "was removed"; removed != manages {
				t.Errorf("announcement removed = %t (%q), want %t", removed, f.Calls[0].Result, manages)
			}
			if !s.signaled() {
				t.Error("signaled() = false, want true")
			}
		})
	}
}
