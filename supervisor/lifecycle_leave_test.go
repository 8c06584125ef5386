package supervisor

import (
	"context"
	"os"
	"slices"
	"testing"
	"time"

	"github.com/dewarhq/dewar/supervisor/machine"
	"github.com/dewarhq/dewar/task"
)

// told reports whether the process has got its signal.
func (w *world) told() bool {
	_, err := os.Stat(w.sandbox("told"))
	return err == nil
}

// Callbacks.Withdraw withdraws the task's announcement before the task gets a signal, even
// if the supervisor dies meanwhile. If Withdraw does not return in time, the task ends all
// the same.
func TestLeaveBeforeTheSignal(t *testing.T) {
	for name, manages := range map[string]bool{"in time": true, "never": false} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			spec := tasks(sh("web", `trap 'touch told; exit' TERM; touch up; while :; do sleep 0.01; done`))
			spec.Announce = &task.Announce{PrimaryPort: "80"}
			s := serve(t, spec)
			close(s.settled)
			asked, may := make(chan time.Time, 10), make(chan struct{})
			s.Callbacks.Withdraw = func(ctx context.Context) error {
				asked <- time.Now()
				select {
				case <-may:
					return nil
				case <-ctx.Done():
					return context.Cause(ctx)
				}
			}
			s.start()
			s.holder(s.dir.ShimLock())
			wait, die := s.run()
			s.untilUp()
			s.kills <- machine.KillAsked{Grace: task.Duration(time.Minute), By: "the caller"}
			<-asked
			die()
			wait()
			if s.told() {
				t.Error("the signal came while the task could be found")
			}
			wait, _ = s.run()
			if manages {
				<-asked
				close(may)
			}
			if err := wait(); err != nil {
				t.Error(err)
			}
			s.kill(s.idler())
			f := s.finished()
			i := slices.IndexFunc(f.Calls, func(c machine.LifecycleCall) bool { return c.Step == machine.Leave })
			if i != 0 || manages != (f.Calls[0].Said == "was removed") || !s.told() {
				t.Errorf("calls %+v, told %v", f.Calls, s.told())
			}
		})
	}
}
