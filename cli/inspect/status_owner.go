package inspect

import (
	"errors"
	"fmt"
	"io/fs"
	"time"

	"github.com/dewarhq/dewar/host/cmdio"
	"github.com/dewarhq/dewar/internal/text"
	"github.com/dewarhq/dewar/task"
	"github.com/dewarhq/dewar/taskdir"
	"github.com/dewarhq/dewar/taskdir/usage"
	"github.com/dewarhq/dewar/view/taskview"
)

// ownerResult is the output of "dewar status --json" with --pid or --port.
type ownerResult struct {
	taskview.Status
	Match usage.Owner `json:"match"`
}

// errNoProcess follows the words "process N".
var errNoProcess = errors.New("not found")

// showPortOwners implements --port. A scan finds only one of the processes that share a socket, and
// that may be a worker that is about to exit.
func (o *statusOptions) showPortOwners() error {
	err := o.scanPort()
	for retries := 5; retries > 0 && errors.Is(err, errNoProcess); retries-- {
		err = o.scanPort()
	}
	return err
}

func (o *statusOptions) scanPort() error {
	sockets, err := usage.ReadSockets("inet")
	if err != nil {
		return err
	}
	if len(sockets.Listeners[o.port]) == 0 {
		return cmdio.UsageError(fmt.Errorf("no process listens on port %d in the host's network", o.port))
	}
	return o.showOwners(fmt.Sprintf("port %d is in use by ", o.port), sockets.Listeners[o.port]...)
}

// showOwners prints each task to which one of the processes belongs, and fails if there is none.
// prefix precedes the description of a process.
func (o *statusOptions) showOwners(prefix string, pids ...int) error {
	locations, err := o.finder.Locations()
	if err != nil {
		return err
	}
	unfinished, err := usage.ReadUnfinished(locations)
	if err != nil {
		return err
	}
	var notFound error
	shown := make(map[task.Dir]bool)
	for _, pid := range pids {
		owner, err := usage.FindOwner(unfinished, pid)
		heading := prefix + text.Printable(owner.String())
		switch {
		case errors.Is(err, fs.ErrNotExist):
			notFound = fmt.Errorf("process %d %w", pid, errNoProcess)
		case err != nil:
			return err
		case pid == 0:
			notFound = errors.New(heading)
		case owner.Task == nil:
			notFound = fmt.Errorf("%s: not part of any task that you can read in %s", heading, locations)
		case !shown[owner.Task.Dir]:
			if len(shown) > 0 {
				heading = "\n" + heading
			}
			shown[owner.Task.Dir] = true
			if err := o.printOwner(heading, owner); err != nil {
				return err
			}
		}
	}
	if len(shown) == 0 {
		return cmdio.UsageError(notFound)
	}
	return nil
}

func (o *statusOptions) printOwner(heading string, owner usage.Owner) error {
	status := taskview.NewStatus(owner.Task, time.Now())
	if o.json {
		return o.io.PrintJSON(ownerResult{Status: status, Match: owner})
	}
	return o.io.Printf("%s\n\n%s", heading, status.Text(taskdir.Now()))
}
