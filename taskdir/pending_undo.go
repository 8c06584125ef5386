package taskdir

import (
	"fmt"
	"os"
	"path/filepath"
	"strconv"
	"time"

	"github.com/dewarhq/dewar/internal/filelock"
	"github.com/dewarhq/dewar/shim/protocol"
	"github.com/dewarhq/dewar/task"
)

// PendingUndo describes a deployment that may still replace an active task with the previous one. It is
// only for display.
type PendingUndo struct {
	Previous string    `json:"previous,omitempty"` // the ID of the previous task; empty if the ID was reused
	Deadline time.Time `json:"deadline,omitzero"`  // the latest time of the verdict

	// Interrupted is true if the deployment has lost its worker, so that only a resume undoes it. The
	// other fields are then unknown.
	Interrupted bool `json:"interrupted,omitempty"`
}

// Write puts u into the task's PendingStart file, which this process must lock next. The content has no
// meaning without that lock.
func (u PendingUndo) Write(dir task.Dir) error {
	b := protocol.AppendInt(nil, "pid", int64(os.Getpid()))
	b = protocol.AppendField(b, "previous", u.Previous)
	b = protocol.AppendInt(b, "deadline", u.Deadline.UnixNano())
	if err := os.WriteFile(dir.PendingStart(), b, 0o640); err != nil {
		return fmt.Errorf("record the pending undo: %w", err)
	}
	return nil
}

// ReadPendingUndo returns the pending undo of a task, or nil if none is known. A process that has locked
// the task's PendingStart file must not call it, because that would release the lock.
func (v *View) ReadPendingUndo() *PendingUndo {
	if v.Launch == nil || v.Finished() || v.State.Kill != nil {
		return nil
	}
	holder, err := filelock.Holder(v.Dir.PendingStart())
	if err != nil {
		return nil
	}
	if holder == 0 {
		if !v.hasUndoFile() {
			return nil
		}
		return &PendingUndo{Interrupted: true}
	}
	u := &PendingUndo{}
	var writer int
	err = readFields(v.Dir.PendingStart(), func(key string, value []byte) (err error) {
		switch key {
		case "pid":
			writer, err = strconv.Atoi(string(value))
		case "previous":
			u.Previous = string(value)
		case "deadline":
			u.Deadline, err = parseUnixNano(value)
		}
		return err
	})
	if err == nil && u.Previous != "" { // a stop of the previous task cancels the undo
		previous := task.Dir(filepath.Join(filepath.Dir(string(v.Dir)), u.Previous))
		_, err = os.Lstat(previous.PendingStart())
	}
	if err != nil || writer != holder {
		return nil
	}
	return u
}

func (v *View) hasUndoFile() bool {
	if v.Launch == nil {
		return false
	}
	_, err := os.Lstat(v.Launch.UndoFile(v.Dir))
	return err == nil
}
