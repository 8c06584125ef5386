package web

import (
	"context"
	"errors"
	"time"

	"github.com/dewarhq/dewar/observer/remote"
	"github.com/dewarhq/dewar/scheduler/fsm"
)

const (
	maxSearches        = 4 // concurrent ones in the logs of one job role on one host
	searchQueueTimeout = 3 * time.Second
)

type hostAndRole struct{ host, role string }

// limitSearches calls read, which sends a query about a task to its observer. A search occupies a
// CPU there, so it first waits for the other searches of the task's role.
func (req *pageRequest) limitSearches(t *fsm.Task, q remote.Query, read func(context.Context) error) error {
	if q.Grep == "" {
		return read(req.r.Context())
	}
	ctx, cancel := context.WithTimeoutCause(req.r.Context(), searchQueueTimeout, errors.New("too many searches are running on this host; try again later"))
	defer cancel()
	role, _, _ := t.Job.Parts()
	release, err := req.searchSlots.Acquire(ctx, hostAndRole{t.Host, role}, maxSearches)
	if err != nil {
		return err
	}
	defer release()
	return read(req.r.Context())
}
