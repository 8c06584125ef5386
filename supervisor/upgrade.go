package supervisor

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"os"
	"sync"
	"time"

	"github.com/dewarhq/dewar/supervisor/control"
	"github.com/dewarhq/dewar/supervisor/journal"
	"github.com/dewarhq/dewar/supervisor/machine"
	"github.com/dewarhq/dewar/supervisor/shim"
	"github.com/dewarhq/dewar/supervisor/shim/client"
	"github.com/dewarhq/dewar/task"
)

// ErrReplaced says that the supervisor has made room for another one, which the shim
// starts when this program ends.
var ErrReplaced = errors.New("another supervisor takes the task over")

// upgrade replaces the supervisor in the same way as a death does, with two differences:
// the new version says before that it can take the task over, and the shim does not count
// the exit as a failure. The task does not notice.
type upgrade struct {
	drivenTask
	shim    *shimLink
	answers chan successor
	running sync.WaitGroup
}

// successor is the installed program's answer to a request for an upgrade.
type successor struct {
	controlRequest
	version string // empty: it is the version that runs
	err     error
}

// successorWithin is how long the installed program may take to say whether it can take
// a task over.
const successorWithin = 20 * time.Second

// ask asks the installed program, in a goroutine of its own, whether it can take over a
// task in this state; "" is quarantine.
func (u *upgrade) ask(a controlRequest, phase machine.TaskState) {
	switch {
	case u.config.AskSuccessor == nil:
		a.answer <- answer{refused: http.StatusConflict, why: errors.New("this supervisor does not know which program could replace it")}
		return
	case phase == machine.StateCleaning || phase == machine.StateFinalizing:
		a.answer <- answer{refused: http.StatusConflict, why: fmt.Errorf("the task is ending: it is %s", phase)}
		return
	}
	protocol := u.shim.greeting().Version
	u.running.Go(func() {
		ctx, cancel := context.WithTimeout(u.until, successorWithin)
		defer cancel()
		version, err := u.config.AskSuccessor(ctx, protocol)
		select {
		case u.answers <- successor{a, version, err}:
		case <-u.until.Done():
		}
	})
}

// answered delivers the results of ask. Each is to be passed to handOver.
func (u *upgrade) answered() <-chan successor { return u.answers }

// handOver leaves the task to the installed program, if that can take it over. The error
// is then ErrReplaced.
func (u *upgrade) handOver(s successor) error {
	from := u.config.Version
	switch {
	case s.err != nil:
		s.answer <- answer{refused: http.StatusConflict, why: s.err}
		return nil
	case s.version == "":
		s.answer <- answer{value: control.Upgraded{From: from}}
		return nil
	}
	if u.shim.events() != nil {
		err := u.shim.next()
		if errors.As(err, new(*client.Refused)) {
			u.config.log("the shim is of an older version, and may wait some seconds before it starts the next supervisor: %v", err)
		} else if err != nil {
			return err
		}
	}
	u.config.log("version %s takes the task over from version %s", s.version, from)
	s.answer <- answer{value: control.Upgraded{From: from, To: s.version}}
	return ErrReplaced
}

// CanTake reports whether a supervisor of this program could drive the task in its
// present state, through a shim that speaks this version of its protocol. It changes
// nothing, and takes no lock. The error is a sentence for the user.
func CanTake(dir task.Dir, protocol int) error {
	if protocol != shim.Version {
		return fmt.Errorf("the task's shim speaks version %d of its protocol, and this program knows version %d", protocol, shim.Version)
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
		err := journal.Read(dir.Journal(), machine.New(launch.Task).Replay)
		if err == nil {
			return nil
		}
		if !errors.Is(err, journal.ErrReplaced) {
			return fmt.Errorf("read the task's journal: %w", err)
		}
	}
}
