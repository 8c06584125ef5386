package supervisor

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"strconv"
	"strings"
	"time"

	"github.com/dewarhq/dewar/supervisor/control"
	"github.com/dewarhq/dewar/supervisor/journal"
	"github.com/dewarhq/dewar/supervisor/machine"
	"github.com/dewarhq/dewar/supervisor/shim"
	"github.com/dewarhq/dewar/task"
)

// maxShutdown is the largest size at which the file shutdown is read.
const maxShutdown = 64 << 10

// handleShutdown queues the kill that the file shutdown asks for, if there is one. The file
// stays where it is, because it tells the shim what to do if no supervisor works any
// more.
func (s *supervisor) handleShutdown() error {
	s.shutdown = false
	kill, found, err := readShutdown(s.Dir)
	if err != nil {
		s.log("the request to end the task is damaged, and is taken as one without a reason: %v", err)
	}
	if !found {
		return nil
	}
	if asked := s.machine.State().Kill; strings.HasPrefix(kill.By, shim.BySignal) && asked != nil {
		kill.Shutdown = asked.Shutdown // a machine that shuts down sends TERM to all remaining processes
	}
	s.kills = append(s.kills, kill)
	return s.shim.list() // else the shim takes this supervisor for one that hangs
}

// recordKill records the next of the queued kills, unless it would change nothing, as
// when it comes again after a restart. The result is false while there is no room for
// the record.
func (s *supervisor) recordKill() (bool, error) {
	if s.isNews(s.kills[0]) {
		d, err := s.machine.Ask(s.kills[0])
		if err != nil {
			s.log("the request to end the task is ignored: %v", err)
		} else if err := s.record(journal.Reserve, d.Record); errors.Is(err, journal.ErrFull) {
			s.starts.becomeFull(err)
			return false, nil
		} else if err != nil {
			return false, err
		} else if d.Act != nil {
			s.queue(d.Act)
		}
	}
	s.kills = s.kills[1:]
	return true, nil
}

// isNews reports whether a kill would change anything. It would if the task is active,
// or if the kill has an earlier deadline than the end that is under way.
func (s *supervisor) isNews(k machine.KillAsked) bool {
	deadline := s.machine.State().Deadline
	return deadline == 0 || now().Boot+int64(k.Grace) < deadline
}

// readShutdown reads the file shutdown. A file that cannot be understood is still a
// request to end the task.
func readShutdown(dir task.Dir) (k machine.KillAsked, found bool, err error) {
	k = machine.KillAsked{Grace: control.DefaultGrace, By: "the file shutdown"}
	info, err := os.Lstat(dir.Shutdown())
	if errors.Is(err, fs.ErrNotExist) {
		return k, false, nil
	}
	if err != nil {
		return k, true, fmt.Errorf("read the file shutdown: %w", err)
	}
	if !info.Mode().IsRegular() || info.Size() > maxShutdown {
		return k, true, fmt.Errorf("read the file shutdown: it is not a small regular file")
	}
	content, err := os.ReadFile(dir.Shutdown())
	if err != nil {
		return k, true, fmt.Errorf("read the file shutdown: %w", err)
	}
	err = shim.EachField(content, func(key, value []byte) error {
		switch string(key) {
		case "grace":
			seconds, err := strconv.ParseFloat(string(value), 64)
			if err != nil || !(seconds >= 0 && seconds < 1e9) {
				return fmt.Errorf("its grace is no number of seconds: %q", value)
			}
			k.Grace = task.Duration(seconds * float64(time.Second))
		case "by":
			k.By = machine.Line(string(value))
		case "reason":
			k.Reason = machine.Line(string(value))
		case "lose":
			k.Lose = string(value) == "1"
		case "shutdown":
			k.Shutdown = string(value) == "1"
		}
		return nil
	})
	if err != nil {
		return k, true, fmt.Errorf("read the file shutdown: %w", err)
	}
	return k, true, nil
}
