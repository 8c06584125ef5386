package supervisor

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"os"
	"sync"
	"time"

	"github.com/dewarhq/dewar/shim/protocol"
	"github.com/dewarhq/dewar/supervisor/control"
	"github.com/dewarhq/dewar/supervisor/journal"
	"github.com/dewarhq/dewar/supervisor/machine"
	"github.com/dewarhq/dewar/task"
)

// ErrReplaced indicates that the supervisor has handed the task over. The shim starts the
// successor when this process exits.
var ErrReplaced = errors.New("another supervisor is taking over the task")

// upgrader replaces the supervisor in the same way as a crash does, except that the new version
// first confirms that it can take over, and the shim does not count the exit as a failure. The
// task is unaffected.
type upgrader struct {
	taskContext
	shim    *shimLink
	results chan successor
	wg      sync.WaitGroup
}

// successor is the installed binary's response to an upgrade request.
type successor struct {
	controlRequest
	version string // empty if it is the running version
	err     error
}

// successorTimeout limits how long the installed binary may take to confirm a takeover.
const successorTimeout = 20 * time.Second

// start checks in a goroutine whether the installed binary can take over a task in the given
// phase. An empty phase means quarantine.
func (u *upgrader) start(req controlRequest, phase machine.TaskState) {
	switch {
	case u.config.CheckSuccessor == nil:
		req.reject(http.StatusConflict, errors.New("this supervisor has no replacement binary configured"))
		return
	case phase == machine.StateCleaning || phase == machine.StateFinalizing:
		req.reject(http.StatusConflict, fmt.Errorf("the task is stopping (%s)", phase))
		return
	}
	shimVersion := u.shim.greeting().Version
	u.wg.Go(func() {
		ctx, cancel := context.WithTimeout(u.lifetime, successorTimeout)
		defer cancel()
		version, err := u.config.CheckSuccessor(ctx, shimVersion)
		select {
		case u.results <- successor{req, version, err}:
		case <-u.lifetime.Done():
		}
	})
}

// completed returns the channel of results from start. Each must be passed to handOver.
func (u *upgrader) completed() <-chan successor { return u.results }

// handOver hands the task to the installed binary, if that can take over, and then returns
// ErrReplaced.
func (u *upgrader) handOver(s successor) error {
	from := u.config.Version
	switch {
	case s.err != nil:
		s.respond <- controlResponse{status: http.StatusConflict, err: s.err}
		return nil
	case s.version == "":
		s.respond <- controlResponse{value: control.Upgraded{From: from}}
		return nil
	}
	if u.shim.events() != nil {
		if err := u.shim.requestSuccessor(); err != nil {
			return err
		}
	}
	u.config.logf("version %s is taking over the task from version %s", s.version, from)
	s.respond <- controlResponse{value: control.Upgraded{From: from, To: s.version}}
	return ErrReplaced
}

// CheckTakeover checks whether this binary could supervise the task in its current state,
// through a shim with the given protocol version. It changes nothing and takes no lock. The
// error is shown to the user.
func CheckTakeover(dir task.Dir, shimVersion int) error {
	if shimVersion != protocol.Version {
		return fmt.Errorf("the task's shim uses protocol version %d, but this binary supports version %d", shimVersion, protocol.Version)
	}
	data, err := os.ReadFile(dir.TaskJSON())
	if err != nil {
		return fmt.Errorf("read the launched task: %w", err)
	}
	launch, err := task.ReadLaunch(data)
	if err != nil {
		return err
	}
	for {
		err := journal.Read(dir.Journal(), machine.NewForLaunch(&launch).Replay)
		if err == nil {
			return nil
		}
		if !errors.Is(err, journal.ErrReplaced) {
			return fmt.Errorf("read the task's journal: %w", err)
		}
	}
}
