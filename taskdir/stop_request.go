package taskdir

import (
	"encoding/json"
	"fmt"
	"strconv"
	"time"

	"github.com/dewarhq/dewar/internal/safefile"
	"github.com/dewarhq/dewar/shim/protocol"
	"github.com/dewarhq/dewar/task"
	"github.com/dewarhq/dewar/task/health"
)

// StopRequest is a request to stop a task, stored in the "shutdown" file.
type StopRequest struct {
	Grace  time.Duration
	By     string
	Reason string
	Cause  health.KillCause // may be zero
	At     time.Time

	// Shutdown is set if the only reason is a host shutdown, so the task may restart after the
	// next boot.
	Shutdown bool
}

// ReadStopRequest reads the "shutdown" file. The error wraps a *fs.PathError only if the file is
// unreadable, not if its content is invalid.
func ReadStopRequest(dir task.Dir) (*StopRequest, error) {
	r := &StopRequest{}
	err := readFields(dir.Shutdown(), func(key string, value []byte) (err error) {
		switch key {
		case "grace":
			var s float64
			s, err = strconv.ParseFloat(string(value), 64)
			r.Grace = time.Duration(s * float64(time.Second))
		case "wall":
			r.At, err = parseUnixNano(value)
		case "by":
			r.By = string(value)
		case "reason":
			r.Reason = string(value)
		case "cause":
			err = json.Unmarshal(value, &r.Cause)
		case "shutdown":
			r.Shutdown = string(value) == "1"
		}
		return err
	})
	if err != nil {
		return nil, err
	}
	return r, nil
}

// Write replaces the "shutdown" file and syncs it to disk.
func (r *StopRequest) Write(dir task.Dir) error {
	var b []byte
	b = protocol.AppendField(b, "grace", strconv.FormatFloat(r.Grace.Seconds(), 'f', -1, 64))
	b = protocol.AppendField(b, "by", r.By)
	b = protocol.AppendField(b, "reason", r.Reason)
	b = protocol.AppendInt(b, "wall", r.At.UnixNano())
	if r.Shutdown {
		b = protocol.AppendInt(b, "shutdown", 1)
	}
	if r.Cause.Kind != "" {
		cause, _ := json.Marshal(r.Cause) // strings and booleans always encode
		b = protocol.AppendField(b, "cause", string(cause))
	}
	if err := safefile.Replace(dir.Shutdown(), b, 0o640, safefile.Sync); err != nil {
		return fmt.Errorf("write the stop request: %w", err)
	}
	return nil
}
