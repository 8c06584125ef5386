package supervisor

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"net/http"
	"os"
	"slices"
	"strconv"
	"time"

	"github.com/dewarhq/dewar/internal/safefile"
	"github.com/dewarhq/dewar/supervisor/control"
	"github.com/dewarhq/dewar/supervisor/journal"
	"github.com/dewarhq/dewar/supervisor/machine"
	"github.com/dewarhq/dewar/supervisor/shim"
	"github.com/dewarhq/dewar/supervisor/shim/client"
	"github.com/dewarhq/dewar/task"
	"golang.org/x/sys/unix"
)

// unusable is the error for a file that cannot be used, and without which nothing can
// be decided. The task then goes into quarantine.
type unusable struct {
	what string // task.json or journal
	err  error
}

func (u *unusable) Error() string { return u.err.Error() }
func (u *unusable) Unwrap() error { return u.err }

// quarantined is a task in quarantine. Its processes go on, but nothing is decided about it:
// the supervisor can only say so, and kill it. The kill needs nothing but the shim:
// TERM to every run, and when all have ended or the grace is over, KILL to everything
// that lives. When nothing lives any more, the journal is set aside, and a new one says
// what has happened.
type quarantined struct {
	cleanup
	alarm    *alarm
	boot     string              // ID of this boot
	why      error               // of the quarantine
	clearing bool                // the shim was asked to kill everything
	killing  bool                // a kill was requested
	kill     machine.KillAsked   // the first request; later ones only shorten its grace
	deadline int64               // boot time at which the grace is over
	living   map[task.RunID]bool // runs that were told to end, and have not yet
}

// drive waits for a request to end the task, and carries it out.
func (w *quarantined) drive(ctx context.Context, g client.Greeting) error {
	w.inform()
	if isOver(w.Dir.Journal()) { // an earlier supervisor came so far
		settleNames(w.Config)
		return w.end(ctx, w.answerAfter)
	}
	w.log("the task is in quarantine, only a kill is possible: %v", w.why)
	w.clearing = false
	w.readKillRequests()
	if err := w.proceed(); err != nil {
		return err
	}
	for {
		if err := w.control.open(ctx); err != nil {
			return err
		}
		if err := w.shim.hello(); err != nil {
			return err
		}
		select {
		case event, ok := <-w.shim.events():
			if !ok {
				return w.shim.gone()
			}
			if event.Kind == shim.EventCleared && w.clearing {
				// What a shim before this one has left is no child of this one's.
				if err := w.killOrphans(ctx, everyRun(w.Dir)); err != nil {
					return err
				}
				if err := w.finish(); err != nil {
					return err
				}
				return w.end(ctx, w.answerAfter)
			}
			if err := w.hear(event); err != nil {
				return err
			}
		case a := <-w.control.requests():
			if err := w.answer(a); err != nil {
				return err
			}
		case s := <-w.upgrade.answered():
			if err := w.upgrade.handOver(s); err != nil {
				return err
			}
		case k := <-w.Callbacks.Kills:
			if err := w.killBy(k); err != nil {
				return err
			}
		case <-w.alarm.rang:
			w.alarm.heard()
			if err := w.proceed(); err != nil {
				return err
			}
		case <-ctx.Done():
			return context.Cause(ctx)
		}
	}
}

func (w *quarantined) hear(event client.Event) error {
	switch event.Kind {
	case shim.EventShutdown:
		w.readKillRequests()
		return w.proceed()
	case shim.EventEnded, shim.EventEmptied:
		return w.ended(event.RunID)
	case shim.EventList: // notifications were lost, perhaps the one that all is cleared
		w.clearing = false
		return w.proceed()
	}
	return nil
}

// readKillRequests looks for requests to end the task: the file shutdown, and kills that an earlier
// supervisor has recorded. Their grace counts from when they were written.
func (w *quarantined) readKillRequests() {
	w.findRecordedKill()
	requested, found, err := readShutdown(w.Dir)
	if err != nil {
		w.log("the request to end the task is damaged, and is taken as one without a reason: %v", err)
	}
	if !found {
		return
	}
	var passed time.Duration
	if info, err := os.Lstat(w.Dir.Shutdown()); err == nil {
		passed = max(0, time.Since(info.ModTime()))
	}
	w.take(requested, passed)
}

// findRecordedKill looks for kills in what can still be read of the journal.
func (w *quarantined) findRecordedKill() {
	err := journal.Salvage(w.Dir.Journal(), func(payload []byte) {
		e, err := machine.Decode(payload)
		if k, ok := e.Record.(machine.KillAsked); ok && err == nil {
			w.take(k, max(0, time.Since(time.Unix(0, e.At.Wall))))
		}
	})
	if err != nil && !errors.Is(err, fs.ErrNotExist) {
		w.log("it is not known whether the task was to be ended: %v", err)
	}
}

// take accepts a kill. passed is how much of its grace is over already. sooner says that
// the kill changes something.
func (w *quarantined) take(k machine.KillAsked, passed time.Duration) (sooner bool) {
	const longest = task.Duration(1e18) // 30 years
	end := now().Boot + int64(min(k.Grace, longest)) - int64(passed)
	if w.killing && end >= w.deadline {
		return false
	}
	if !w.killing {
		w.kill = k
	}
	w.killing, w.deadline = true, end
	return true
}

// proceed does the next step of a kill, if one was requested.
func (w *quarantined) proceed() error {
	switch {
	case !w.killing || w.clearing:
		return nil
	case w.deadline <= now().Boot:
		return w.clear()
	}
	if err := w.stopAll(); err != nil {
		return err
	}
	if len(w.living) == 0 {
		return w.clear()
	}
	return w.alarm.set(w.deadline)
}

// stopAll sends TERM to every run of which something lives, unless the run has had one.
// Processes that belong to no run of the shim cannot be told to end.
func (w *quarantined) stopAll() error {
	if err := w.shim.list(); err != nil {
		return err
	}
	w.living = make(map[task.RunID]bool)
	for _, r := range w.shim.greeting().Runs {
		s, _, err := w.status(r.RunID)
		if err != nil {
			w.log("%s may already have got its TERM, and gets it now: %v", r.RunID, err)
		}
		if r.State == shim.Ended && s.Left == 0 {
			continue
		}
		w.living[r.RunID] = true
		if slices.Contains(s.Signals, int(unix.SIGTERM)) {
			continue
		}
		if err := w.shim.sendNow(client.Stop(r.RunID, int(unix.SIGTERM), task.StopGroup, w.deadline)); err != nil {
			return err
		}
	}
	return nil
}

// ended notes the end of a run. After the last one, the grace need not be waited for.
func (w *quarantined) ended(id task.RunID) error {
	if !w.living[id] || w.clearing {
		return nil
	}
	if s, found, _ := w.status(id); found && (s.State != shim.Ended || s.Left > 0) {
		return nil
	}
	delete(w.living, id)
	if len(w.living) > 0 {
		return nil
	}
	return w.clear()
}

// clear has the shim kill everything that lives.
func (w *quarantined) clear() error {
	w.clearing = true
	return w.shim.sendNow(client.Clear())
}

func (w *quarantined) answer(a controlRequest) error {
	switch r := a.request.(type) {
	case control.Status:
		a.answer <- answer{value: control.Status{Pid: os.Getpid(), Version: w.Version, Quarantine: w.why.Error()}}
		return nil
	case control.Metrics:
		a.answer <- answer{value: w.measure()}
		return nil
	case control.Upgrade:
		w.upgrade.ask(a, "")
		return nil
	case control.Kill:
		requested, err := killAsked(r, a.by)
		if err != nil {
			a.answer <- answer{refused: http.StatusBadRequest, why: err}
			return nil
		}
		a.answer <- answer{}
		return w.killBy(requested)
	}
	a.answer <- answer{refused: http.StatusConflict, why: fmt.Errorf("the task is in quarantine, only a kill is possible: %w", w.why)}
	return nil
}

// killBy carries out a requested kill.
func (w *quarantined) killBy(k machine.KillAsked) error {
	if w.take(k, 0) {
		if err := w.writeShutdown(); err != nil {
			w.log("the next supervisor will not know of the kill: %v", err)
		}
	}
	return w.proceed()
}

// inform tells Callbacks.StateChanged that the task is in quarantine.
func (w *quarantined) inform() {
	if w.Callbacks.StateChanged != nil {
		w.Callbacks.StateChanged(nil, w.why)
	}
}

// answerAfter answers control requests when the task is over.
func (w *quarantined) answerAfter(_ context.Context, a controlRequest) error {
	switch a.request.(type) {
	case control.Status, control.Metrics, control.Upgrade:
		return w.answer(a)
	}
	a.answer <- answer{refused: http.StatusConflict, why: errors.New("the task has finished, in quarantine")}
	return nil
}

// writeShutdown writes the kill into the file shutdown, for the next supervisor should this one
// die.
func (w *quarantined) writeShutdown() error {
	left := max(0, time.Duration(w.deadline-now().Boot))
	content := shim.AppendField(nil, "grace", strconv.FormatFloat(left.Seconds(), 'f', -1, 64))
	content = shim.AppendField(content, "by", w.kill.By)
	content = shim.AppendField(content, "reason", w.kill.Reason)
	content = shim.AppendInt(content, "wall", time.Now().UnixNano())
	if w.kill.Lose {
		content = shim.AppendField(content, "lose", "1")
	}
	if err := safefile.Replace(w.Dir.Shutdown(), content, 0o640, false); err != nil {
		return fmt.Errorf("write the file shutdown: %w", err)
	}
	return nil
}
