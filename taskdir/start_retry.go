package taskdir

import (
	"os"
	"strconv"

	"github.com/dewarhq/dewar/internal/filelock"
	"github.com/dewarhq/dewar/internal/proc"
	"github.com/dewarhq/dewar/shim/protocol"
)

// StartRetry describes a restart, replacement or undo that has stopped a task, and keeps failing to start
// the next one because of a fault of the host. Its worker stores it in the task's PendingStart file, where
// it is valid for as long as that process lives.
type StartRetry struct {
	PID   int    `json:"pid"`   // of the worker
	Error string `json:"error"` // of the last attempt
}

// EncodeStartRetry returns the content of a PendingStart file with which self reports that its last attempt
// has failed with cause. If cause is nil, the content reports no retry.
func EncodeStartRetry(self proc.Stat, cause error) []byte {
	b := protocol.AppendInt(nil, "worker", int64(self.Pid))
	b = protocol.AppendInt(b, "worker_start", int64(self.Start))
	if cause != nil {
		b = protocol.AppendField(b, "error", cause.Error())
	}
	return b
}

// HasPendingStart reports whether the task has a PendingStart file. ReadStartRetry may then change its
// result although the task's Stamp stays the same.
func (v *View) HasPendingStart() bool {
	_, err := os.Lstat(v.Dir.PendingStart())
	return err == nil
}

// ReadStartRetry returns the retry that a task is down for, or nil if none is known. Like ReadPendingUndo,
// it must not be called by a process that has locked the task's PendingStart file.
func (v *View) ReadStartRetry() *StartRetry {
	if !v.Finished() && !v.Unsupervised() {
		return nil
	}
	retry := &StartRetry{}
	var start uint64
	err := readFields(v.Dir.PendingStart(), func(key string, value []byte) (err error) {
		switch key {
		case "worker":
			retry.PID, err = strconv.Atoi(string(value))
		case "worker_start":
			start, err = strconv.ParseUint(string(value), 10, 64)
		case "error":
			retry.Error = string(value)
		}
		return err
	})
	if err != nil || retry.Error == "" || !proc.Alive(retry.PID, start) {
		return nil
	}
	if holder, _ := filelock.Holder(v.Dir.PendingStart()); holder != 0 && holder != retry.PID {
		return nil // another operation has taken over
	}
	return retry
}
