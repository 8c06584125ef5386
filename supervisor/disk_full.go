package supervisor

import (
	"errors"
	"os"

	"github.com/dewarhq/dewar/sandbox/disk"
	"github.com/dewarhq/dewar/shim/protocol"
	"github.com/dewarhq/dewar/task"
)

// handleRejected handles a spawn that the shim rejected. It returns an error if the run can
// never be started.
func (s *runStarter) handleRejected(id task.RunID, message string) error {
	if protocol.IsNoSpaceError(message) {
		return s.handleNoSpace(id, message)
	}
	return errors.New(message)
}

// handleNoSpace handles a start that failed for lack of disk space. The start is deferred until
// space is available, or fails if only the task's own quota is exhausted. The errno does not
// distinguish the two cases on XFS.
func (s *runStarter) handleNoSpace(id task.RunID, message string) error {
	if exhausted := s.disk.quotaExhaustedMessage(); exhausted != "" {
		if ok, err := s.hasSpace(); err == nil && ok {
			return errors.New(message + "; " + exhausted)
		}
	}
	s.deferred[id] = true
	s.markDiskFull(errors.New(message))
	return nil
}

// markDiskFull suspends starts and schedules a recheck.
func (s *runStarter) markDiskFull(cause error) {
	if s.machine.DiskFull() {
		return
	}
	s.config.logf("the disk is full; no process is started until space is freed: %v", cause)
	s.machine.SetDiskFull(true)
	s.retry.Reset(startRetryInterval)
}

// canStart reports whether deferred starts should be attempted. If the disk is still full, it
// rearms the retry timer.
func (s *runStarter) canStart() (bool, error) {
	if !s.machine.DiskFull() {
		return true, nil
	}
	ok, err := s.hasSpace()
	if err != nil {
		return false, err
	}
	if !ok {
		s.retry.Reset(startRetryInterval)
		return false, nil
	}
	s.config.logf("disk space is available again")
	s.machine.SetDiskFull(false)
	return true, nil
}

// hasSpace reports whether both the journal and the disk have free space.
func (s *runStarter) hasSpace() (bool, error) {
	if ok, err := s.journal.HasSpace(); err != nil || !ok {
		return false, err
	}
	if ok, err := disk.HasSpace(string(s.config.Dir), os.Geteuid() == 0); err != nil || !ok {
		return false, err
	}
	// A full ext4 still reports free blocks, and a recycled journal may need no new ones.
	return !disk.ProbeFull(string(s.config.Dir)), nil
}
