package launch

import (
	"errors"
	"io/fs"
	"time"

	"golang.org/x/sys/unix"

	"github.com/dewarhq/dewar/shim/client"
	"github.com/dewarhq/dewar/task"
	"github.com/dewarhq/dewar/taskdir"
)

// Shutdown stops a task whose supervisor does not respond. It writes the request to disk for
// the next supervisor, keeping an existing request with an earlier deadline, and sends SIGTERM
// to the shim, if any. Either step is sufficient: the disk may be full, and the shim needs no
// file. It returns the errors of CheckOwner if the caller may not stop the task.
func Shutdown(dir task.Dir, r taskdir.StopRequest) error {
	if err := CheckOwner(dir); err != nil {
		return err
	}
	writeErr := storeEarliest(dir, r)
	sent, err := client.SignalShim(dir, unix.SIGTERM)
	if writeErr == nil || sent {
		return nil
	}
	return errors.Join(writeErr, err)
}

// storeEarliest ensures that a request is stored with a deadline no later than r's. If one was
// already stored, the result has Shutdown set only if both do.
func storeEarliest(dir task.Dir, r taskdir.StopRequest) error {
	old, err := taskdir.ReadStopRequest(dir)
	switch {
	case errors.Is(err, fs.ErrNotExist):
		return r.Write(dir)
	case errors.As(err, new(*fs.PathError)):
		return err
	case err != nil || old.At.IsZero():
		old = &taskdir.StopRequest{At: time.Unix(1<<40, 0)} // a request without a valid deadline is always replaced
	}
	both := old.Shutdown && r.Shutdown
	if !r.At.Add(r.Grace).Before(old.At.Add(old.Grace)) {
		if old.Shutdown == both {
			return nil
		}
		r = *old
	}
	r.Shutdown = both
	return r.Write(dir)
}
