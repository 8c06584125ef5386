package supervisor

import (
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"strconv"
	"time"

	"github.com/dewarhq/dewar/shim/protocol"
	"github.com/dewarhq/dewar/supervisor/control"
	"github.com/dewarhq/dewar/supervisor/journal"
	"github.com/dewarhq/dewar/supervisor/machine"
	"github.com/dewarhq/dewar/task"
	"github.com/dewarhq/dewar/task/health"
)

// maxShutdownFileSize limits the size of the "shutdown" file.
const maxShutdownFileSize = 64 << 10

// handleShutdown queues the kill that the shim has announced, or that the "shutdown" file requests.
// The file is left in place, because it tells the shim what to do if no supervisor is working.
func (s *supervisor) handleShutdown() error {
	s.shutdownPending = false
	kill, found, err := readShutdown(s.Dir)
	if err != nil {
		s.logf("the shutdown request is damaged; stopping the task without a reason: %v", err)
	}
	if !found && !s.shutdownAnnounced {
		return nil
	}
	if !found { // the shim has had a signal, and no space for the file
		kill.By = protocol.BySignal + "to the shim"
	}
	if protocol.IsBySignal(kill.By) {
		kill.Grace = s.launch.defaultGrace() // the shim does not know the task's
		if previous := s.machine.State().Kill; previous != nil {
			kill.Shutdown = previous.Shutdown // a host that is shutting down sends TERM to all remaining processes
		}
	}
	s.kills = append(s.kills, kill)
	return s.shim.list() // otherwise the shim considers this supervisor hung
}

// defaultGrace returns the grace period of a kill request that specifies none.
func (l *launchedTask) defaultGrace() task.Duration {
	return max(control.DefaultGrace, l.Task.FinalizationWait)
}

// recordKill records the next queued kill, unless it has no effect, as when it is redelivered
// after a restart. The result is false while the journal is full.
func (s *supervisor) recordKill() (bool, error) {
	err := s.commitKill(s.kills[0])
	if errors.Is(err, journal.ErrFull) {
		return false, nil
	}
	if err != nil {
		return false, err
	}
	s.kills = s.kills[1:]
	return true, nil
}

// commitKill records a kill if it has an effect, and dispatches the resulting action.
func (s *supervisor) commitKill(k machine.KillRequested) error {
	if !s.killHasEffect(k) {
		return nil
	}
	d, err := s.machine.HandleRequest(k)
	if err != nil {
		s.logf("ignoring the shutdown request: %v", err)
		return nil
	}
	if err := s.record(d.Record); err != nil {
		return err
	}
	if d.Action != nil {
		s.dispatch(d.Action)
	}
	return nil
}

// killHasEffect reports whether the task is active, or k has an earlier deadline than the stop
// in progress.
func (s *supervisor) killHasEffect(k machine.KillRequested) bool {
	deadline := s.machine.State().StopDeadline
	return deadline == 0 || now().Boot+int64(k.Grace) < deadline
}

// readShutdown reads the "shutdown" file. A malformed file still counts as a kill request.
func readShutdown(dir task.Dir) (k machine.KillRequested, found bool, err error) {
	k = machine.KillRequested{Grace: control.DefaultGrace, By: "the shutdown file"}
	info, err := os.Lstat(dir.Shutdown())
	if errors.Is(err, fs.ErrNotExist) {
		return k, false, nil
	}
	if err != nil {
		return k, true, fmt.Errorf("read the shutdown file: %w", err)
	}
	if !info.Mode().IsRegular() || info.Size() > maxShutdownFileSize {
		return k, true, fmt.Errorf("read the shutdown file: not a regular file, or too large")
	}
	content, err := os.ReadFile(dir.Shutdown())
	if err != nil {
		return k, true, fmt.Errorf("read the shutdown file: %w", err)
	}
	err = protocol.EachField(content, func(key, value []byte) error {
		switch string(key) {
		case "grace":
			seconds, err := strconv.ParseFloat(string(value), 64)
			if err != nil || !(seconds >= 0 && seconds < 1e9) {
				return fmt.Errorf("invalid grace period %q: expected seconds", value)
			}
			k.Grace = task.Duration(seconds * float64(time.Second))
		case "by":
			k.By = machine.SanitizeLine(string(value))
		case "reason":
			k.Reason = machine.SanitizeLine(string(value))
		case "cause":
			var cause health.KillCause
			if err := json.Unmarshal(value, &cause); err != nil {
				return fmt.Errorf("invalid cause: %w", err)
			}
			k.Cause = machine.SanitizeCause(cause)
		case "lose":
			k.Lose = string(value) == "1"
		case "shutdown":
			k.Shutdown = string(value) == "1"
		}
		return nil
	})
	if err != nil {
		return k, true, fmt.Errorf("read the shutdown file: %w", err)
	}
	return k, true, nil
}
