package taskdir

import (
	"errors"
	"fmt"
	"io/fs"
	"slices"

	"github.com/dewarhq/dewar/shim/client"
	"github.com/dewarhq/dewar/supervisor/machine"
	"github.com/dewarhq/dewar/task"
)

// Output can be lost in two ways. The shim drops what it cannot write, as on a full disk, and records that
// in the run's status. A log can also be rotated away, trimmed, pruned or deleted before it is read. A
// reader that has followed the task from its launch notices that, because it has received fewer bytes than
// the status counts. For any other reader, the logs begin where they are found.

// LossError describes output of a run that a reader has not received.
type LossError struct {
	task.RunID
	Dropped bool // the shim could not write the output; otherwise it was removed
}

func (e *LossError) Error() string {
	if e.Dropped {
		return fmt.Sprintf("part of the output of %s could not be written to its log, as on a full disk", e.RunID)
	}
	return fmt.Sprintf("part of the log of %s was removed before it was read", e.RunID)
}

// hasDropped reports whether the shim has failed to write some of a run's output to its logs.
func hasDropped(dir task.Dir, run task.RunID) bool {
	status, err := client.ReadStatus(dir, run)
	return err == nil && status.LogDropped() > 0
}

// checkDropped calls OnLoss if the shim has dropped output of a source's current run.
func (m *lineMerger) checkDropped(s *lineSource) {
	if m.OnLoss != nil && s.run.Run >= 0 && !s.ignoreDrops && hasDropped(m.dir, s.run) && m.checkHasLogs(s.run.Process) == nil {
		m.reportLoss(LossError{RunID: s.run, Dropped: true})
	}
}

// checkReceived calls OnLoss if a source has missed a part of its current run, which has ended.
func (m *lineMerger) checkReceived(s *lineSource) {
	if !m.FromLaunch || s.run.Run < 0 {
		return
	}
	status, err := client.ReadStatus(m.dir, s.run)
	written := status.StdoutBytes
	if s.stream == Stderr {
		written = status.StderrBytes
	}
	neverStarted := func(r machine.Run) bool { return r.Run == s.run.Run && r.Pid == 0 }
	pruned := errors.Is(err, fs.ErrNotExist) && !slices.ContainsFunc(s.process.runs, neverStarted)
	if pruned || s.received < written {
		m.reportLoss(LossError{RunID: s.run})
	}
}

// checkSkipped calls OnLoss if runs between a source's current one and next were pruned.
func (m *lineMerger) checkSkipped(s *lineSource, next task.RunID) {
	if m.FromLaunch && next.Run > s.run.Run+1 {
		m.reportLoss(LossError{RunID: task.RunID{Process: next.Process, Run: s.run.Run + 1}})
	}
}

// reportLoss calls OnLoss, unless the other stream of the run has just had the same loss.
func (m *lineMerger) reportLoss(loss LossError) {
	if loss != m.lastLoss {
		m.lastLoss = loss
		m.OnLoss(&loss)
	}
}
