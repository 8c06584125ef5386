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

	"golang.org/x/sys/unix"

	"github.com/dewarhq/dewar/internal/safefile"
	"github.com/dewarhq/dewar/shim/client"
	"github.com/dewarhq/dewar/shim/protocol"
	"github.com/dewarhq/dewar/supervisor/control"
	"github.com/dewarhq/dewar/supervisor/journal"
	"github.com/dewarhq/dewar/supervisor/machine"
	"github.com/dewarhq/dewar/task"
)

// unusableFileError reports that a required file cannot be used. It causes the task to be
// quarantined.
type unusableFileError struct {
	name string // task.json or journal
	err  error
}

func (e *unusableFileError) Error() string { return e.err.Error() }
func (e *unusableFileError) Unwrap() error { return e.err }

// quarantinedTask drives a task in quarantine. Its processes keep running, but the supervisor
// can only report the quarantine and kill the task. The kill needs only the shim: every run
// gets TERM, and everything left gets KILL once all runs have exited or the grace period
// expires. The journal is then set aside and replaced by one that records the kill.
type quarantinedTask struct {
	cleanup
	alarm    *alarm
	bootID   string                // current boot ID
	cause    error                 // cause of the quarantine
	clearing bool                  // the shim was asked to kill everything
	killing  bool                  // a kill was requested
	kill     machine.KillRequested // the first request; later ones only shorten its grace period
	deadline int64                 // boot time at which the grace period expires
	stopping map[task.RunID]bool   // runs that were signaled and have not exited
}

// drive waits for a kill request and executes it.
func (q *quarantinedTask) drive(ctx context.Context, g client.Greeting) error {
	q.reportState()
	if journalFinished(q.Dir.Journal()) { // an earlier supervisor completed the kill
		completeJournalSwap(q.Config)
		return q.finish(ctx, q.handleRequestAfterFinish)
	}
	q.logf("the task is in quarantine and can only be killed: %v", q.cause)
	q.clearing = false
	q.readKillRequests()
	if err := q.advanceKill(); err != nil {
		return err
	}
	for {
		if err := q.control.open(ctx); err != nil {
			return err
		}
		if err := q.shim.hello(); err != nil {
			return err
		}
		select {
		case event, ok := <-q.shim.events():
			if !ok {
				return q.shim.disconnectError()
			}
			if event.Kind == protocol.EventCleared && q.clearing {
				// Processes left by an earlier shim are not children of this one.
				if err := q.killOrphans(ctx, client.ListRuns(q.Dir)); err != nil {
					return err
				}
				if err := q.writeFinalJournal(); err != nil {
					return err
				}
				return q.finish(ctx, q.handleRequestAfterFinish)
			}
			if err := q.handleEvent(event); err != nil {
				return err
			}
		case req := <-q.control.requests():
			if err := q.handleRequest(req); err != nil {
				return err
			}
		case s := <-q.upgrader.completed():
			if err := q.upgrader.handOver(s); err != nil {
				return err
			}
		case k := <-q.Callbacks.Kills:
			if err := q.handleKill(k); err != nil {
				return err
			}
		case <-q.alarm.fired:
			q.alarm.acknowledge()
			if err := q.advanceKill(); err != nil {
				return err
			}
		case <-ctx.Done():
			return context.Cause(ctx)
		}
	}
}

func (q *quarantinedTask) handleEvent(event client.Event) error {
	switch event.Kind {
	case protocol.EventShutdown:
		q.readKillRequests()
		return q.advanceKill()
	case protocol.EventEnded, protocol.EventEmptied:
		return q.handleRunExit(event.RunID)
	case protocol.EventList: // events were lost, possibly including EventCleared
		q.clearing = false
		return q.advanceKill()
	}
	return nil
}

// readKillRequests looks for kill requests in the "shutdown" file and in the journal. Their
// grace period counts from when they were written.
func (q *quarantinedTask) readKillRequests() {
	q.findRecordedKill()
	requested, found, err := readShutdown(q.Dir)
	if err != nil {
		q.logf("the shutdown request is damaged; stopping the task without a reason: %v", err)
	}
	if !found {
		return
	}
	var elapsed time.Duration
	if info, err := os.Lstat(q.Dir.Shutdown()); err == nil {
		elapsed = max(0, time.Since(info.ModTime()))
	}
	q.acceptKill(requested, elapsed)
}

// findRecordedKill looks for kill requests in the readable part of the journal.
func (q *quarantinedTask) findRecordedKill() {
	err := journal.Salvage(q.Dir.Journal(), func(payload []byte) {
		e, err := machine.Decode(payload)
		if k, ok := e.Record.(machine.KillRequested); ok && err == nil {
			q.acceptKill(k, max(0, time.Since(time.Unix(0, e.At.Wall))))
		}
	})
	if err != nil && !errors.Is(err, fs.ErrNotExist) {
		q.logf("cannot determine whether a shutdown was requested: %v", err)
	}
}

// acceptKill registers a kill request of whose grace period elapsed has already passed. It
// reports whether the request changed the deadline.
func (q *quarantinedTask) acceptKill(k machine.KillRequested, elapsed time.Duration) (changed bool) {
	const maxGrace = task.Duration(1e18) // 30 years
	deadline := now().Boot + int64(min(k.Grace, maxGrace)) - int64(elapsed)
	if q.killing && deadline >= q.deadline {
		return false
	}
	if !q.killing {
		q.kill = k
	}
	q.killing = true
	q.deadline = deadline
	return true
}

// advanceKill performs the next step of a kill, if one was requested.
func (q *quarantinedTask) advanceKill() error {
	switch {
	case !q.killing || q.clearing:
		return nil
	case q.deadline <= now().Boot:
		return q.clear()
	}
	if err := q.stopAll(); err != nil {
		return err
	}
	if len(q.stopping) == 0 {
		return q.clear()
	}
	return q.alarm.set(q.deadline)
}

// stopAll sends TERM to every run that has live processes and has not received it yet.
// Processes outside the shim's runs cannot be stopped gracefully.
func (q *quarantinedTask) stopAll() error {
	if err := q.shim.list(); err != nil {
		return err
	}
	q.stopping = make(map[task.RunID]bool)
	for _, r := range q.shim.greeting().Runs {
		s, _, err := q.readStatus(r.RunID)
		if err != nil {
			q.logf("sending TERM to %s, which may have received it already: %v", r.RunID, err)
		}
		if r.State == protocol.Ended && s.Orphans == 0 {
			continue
		}
		q.stopping[r.RunID] = true
		if slices.Contains(s.Signals, int(unix.SIGTERM)) {
			continue
		}
		if err := q.shim.sendNow(client.Stop(r.RunID, int(unix.SIGTERM), task.StopGroup, q.deadline)); err != nil {
			return err
		}
	}
	return nil
}

// handleRunExit handles a run's exit. The last exit ends the grace period early.
func (q *quarantinedTask) handleRunExit(id task.RunID) error {
	if !q.stopping[id] || q.clearing {
		return nil
	}
	if s, found, _ := q.readStatus(id); found && (s.State != protocol.Ended || s.Orphans > 0) {
		return nil
	}
	delete(q.stopping, id)
	if len(q.stopping) > 0 {
		return nil
	}
	return q.clear()
}

// clear tells the shim to kill all processes.
func (q *quarantinedTask) clear() error {
	q.clearing = true
	return q.shim.sendNow(client.Clear())
}

func (q *quarantinedTask) handleRequest(req controlRequest) error {
	if req.route.handleInQuarantine == nil {
		req.reject(http.StatusConflict, fmt.Errorf("the task is in quarantine and can only be killed: %w", q.cause))
		return nil
	}
	return req.route.handleInQuarantine(q, req)
}

func (q *quarantinedTask) handleStatusRequest(req controlRequest) error {
	req.respond <- controlResponse{value: control.Status{Pid: os.Getpid(), Version: q.Version, Quarantine: q.cause.Error()}}
	return nil
}

func (q *quarantinedTask) handleMetricsRequest(req controlRequest) error {
	req.respond <- controlResponse{value: q.metricsRenderer()}
	return nil
}

func (q *quarantinedTask) handleUpgradeRequest(req controlRequest) error {
	q.upgrader.start(req, "")
	return nil
}

func (q *quarantinedTask) handleKillRequest(req controlRequest) error {
	kill, err := killRecord(req.body.(control.Kill), req.by, control.DefaultGrace)
	if err != nil {
		req.reject(http.StatusBadRequest, err)
		return nil
	}
	req.respond <- controlResponse{}
	return q.handleKill(kill)
}

// handleKill executes a kill request.
func (q *quarantinedTask) handleKill(k machine.KillRequested) error {
	if q.acceptKill(k, 0) {
		if err := q.writeShutdown(); err != nil {
			q.logf("cannot record the kill for the next supervisor: %v", err)
		}
	}
	return q.advanceKill()
}

// reportState reports the quarantine to Callbacks.StateChanged.
func (q *quarantinedTask) reportState() {
	if q.Callbacks.StateChanged != nil {
		q.Callbacks.StateChanged(nil, q.cause)
	}
}

// handleRequestAfterFinish handles control requests after the task has finished.
func (q *quarantinedTask) handleRequestAfterFinish(_ context.Context, req controlRequest) error {
	if req.route.handleInQuarantine == nil || req.route.path == control.PathKill {
		req.reject(http.StatusConflict, errors.New("the task has finished in quarantine"))
		return nil
	}
	return q.handleRequest(req)
}

// writeShutdown saves the kill request in the "shutdown" file, so that it survives a supervisor
// crash.
func (q *quarantinedTask) writeShutdown() error {
	left := max(0, time.Duration(q.deadline-now().Boot))
	content := protocol.AppendField(nil, "grace", strconv.FormatFloat(left.Seconds(), 'f', -1, 64))
	content = protocol.AppendField(content, "by", q.kill.By)
	content = protocol.AppendField(content, "reason", q.kill.Reason)
	content = protocol.AppendInt(content, "wall", time.Now().UnixNano())
	if q.kill.Lose {
		content = protocol.AppendField(content, "lose", "1")
	}
	if err := safefile.Replace(q.Dir.Shutdown(), content, 0o640, safefile.NoSync); err != nil {
		return fmt.Errorf("write the shutdown file: %w", err)
	}
	return nil
}
