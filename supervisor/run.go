package supervisor

import (
	"cmp"
	"context"
	"errors"

	"github.com/dewarhq/dewar/sandbox/container"
	"github.com/dewarhq/dewar/supervisor/shim"
	"github.com/dewarhq/dewar/supervisor/shim/client"
	"github.com/dewarhq/dewar/task"
)

// Run drives one task until it is finished, ctx is done, or something fails. It returns
// when everything that it started has returned; the task's runs and their shim go on.
// If no shim lived, Run starts one, whose supervisor goes on with the task, and returns
// nil.
//
// errors.Is recognises ErrHeld, ErrMisuse, ErrShimLost (only of a contained task) and
// ErrReplaced, after which the program has to end soon.
func Run(ctx context.Context, c Config) (err error) {
	if err := c.check(); err != nil {
		return err
	}
	if err := checkOwner(c.Dir); err != nil {
		return err
	}
	lock, err := takeLock(ctx, c.Dir)
	if err != nil {
		return err
	}
	defer func() { err = errors.Join(err, lock.Close()) }()

	s, err := newSupervisor(c)
	if err != nil {
		return err
	}
	defer func() { err = errors.Join(err, s.close()) }()

	var d driver = s
	why := s.open()
	s.makeParts()
	if why != nil {
		if !errors.As(why, new(*unusable)) {
			return why
		}
		d = &quarantined{cleanup: s.cleanup, alarm: s.alarm, boot: s.boot, why: why}
	}
	if why == nil {
		defer s.holdImages()()
	}
	return driveWithShim(ctx, &s.shim, d)
}

// driver is a supervisor, or what does its work in quarantine.
type driver interface {
	// drive drives the task until it is over, or the connection with the shim has ended.
	drive(context.Context, client.Greeting) error
	// newShim is called if no shim lives.
	newShim(context.Context) error
	// endWithoutShim is called instead if the task is contained.
	endWithoutShim(context.Context) error
}

// driveWithShim drives the task through its shim. If the connection ends while the shim lives,
// it connects again.
func driveWithShim(ctx context.Context, l *shimLink, d driver) error {
	for {
		found, err := l.connect(ctx)
		switch {
		case err == nil && found:
			err = d.drive(ctx, l.said)
		case err == nil && l.config.Callbacks.Contained:
			return d.endWithoutShim(ctx)
		case err == nil:
			return d.newShim(ctx)
		}
		if !errors.Is(err, errShimGone) {
			return err
		}
	}
}

func newSupervisor(c Config) (*supervisor, error) {
	c.ContainerBinary = cmp.Or(c.ContainerBinary, container.Find(c.SupervisorBinary))
	s := &supervisor{
		Config:  c,
		pending: make(map[task.RunID]bool),
	}
	s.shim, s.control = shimLink{config: &s.Config}, controlServer{dir: c.Dir}
	s.until, s.leave = context.WithCancel(context.Background())
	var err error
	if s.boot, err = shim.BootID(); err != nil {
		return nil, err
	}
	s.alarm, err = newAlarm()
	return s, err
}

// close releases everything that the supervisor has opened, and waits for its
// goroutines.
func (s *supervisor) close() error {
	errs := []error{s.control.close(), s.shim.close()}
	if s.journal != nil {
		errs = append(errs, s.journal.Close())
	}
	s.starts.retry.Stop()
	s.leave()
	s.cleanup.network.Close()
	s.checks.close()
	s.hooks.closeAll()
	s.hooks.running.Wait()
	s.disk.close()
	errs = append(errs, s.askers.close()) // before evidence, which waits for its capture command
	s.notifier.running.Wait()
	s.upgrade.running.Wait()
	s.evidence.running.Wait()
	return errors.Join(append(errs, s.groups.close(), s.alarm.close())...)
}
