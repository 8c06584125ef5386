package main

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/spf13/cobra"

	"github.com/dewarhq/dewar/internal/launch"
	"github.com/dewarhq/dewar/observer"
	"github.com/dewarhq/dewar/supervisor/control"
	"github.com/dewarhq/dewar/task"
)

// resumed is what `dewar resume --json` prints for each task.
type resumed struct {
	ID      string `json:"id"`
	Started bool   `json:"started"` // false: its shim or supervisor was still running

	shim, supervisor int // their pids, if they were running
}

func (a *app) resumeCommand() *cobra.Command {
	var all, boot, asJSON bool
	c := &cobra.Command{
		Use:   "resume TASK… | --all | --boot",
		Short: "Continue tasks that have lost their shim and supervisor, as after a crash of the machine",
		Long: `Resume starts a shim for tasks that have not ended and have neither shim nor
supervisor: both were killed, or ended with a reboot. Their runs are then LOST,
which does not count as a failure, and the tasks go on. Tasks that were ended only
because the machine was shut down start again from the beginning. Resume waits until
the supervisors answer. With --all it skips the tasks of other users, and lists them.

With --boot it resumes all tasks that were running when the machine went down, except
those that a systemd service has started. dewar-resume.service runs it at boot.`,
		RunE: func(c *cobra.Command, args []string) error {
			if boot && !all && len(args) == 0 {
				dirs, err := a.toBringBack()
				if err != nil {
					return err
				}
				return a.resumeAll(c.Context(), dirs, afterBoot, asJSON)
			}
			if boot || all == (len(args) > 0) {
				return misuse(errors.New("resume wants either TASK… or --all"))
			}
			dirs, err := a.toResume(args, all)
			if err != nil {
				return err
			}
			return a.resumeAll(c.Context(), dirs, patience, asJSON)
		},
	}
	c.Flags().BoolVar(&all, "all", false, "all tasks that have not ended")
	c.Flags().BoolVar(&boot, "boot", false, "all tasks that ran when the machine went down")
	jsonFlag(c, &asJSON)
	return c
}

func (a *app) toResume(args []string, all bool) ([]task.Dir, error) {
	if !all {
		return a.findAllActive(args)
	}
	views, err := a.own()
	if err != nil {
		return nil, err
	}
	var dirs []task.Dir
	for _, v := range views {
		if !v.Unsupervised() && !v.State.EndedByShutdown() {
			continue
		}
		if foreign := (*launch.ForeignError)(nil); errors.As(launch.MayKeep(v.Dir), &foreign) {
			a.note("skipped: %v", foreign)
			continue
		}
		dirs = append(dirs, v.Dir)
	}
	return dirs, nil
}

// afterBoot is patience when all services of a machine start at the same time.
const afterBoot = time.Minute

// resumeAll resumes tasks in parallel and prints the results in their order. It waits so long for
// each supervisor.
func (a *app) resumeAll(ctx context.Context, dirs []task.Dir, wait time.Duration, asJSON bool) error {
	out := make([]resumed, len(dirs))
	errs := inParallel(len(dirs), func(i int) (err error) {
		out[i], err = a.resume(ctx, dirs[i], wait)
		return err
	})
	for i := range dirs {
		if errs[i] == nil {
			errs[i] = a.tellResumed(out[i], asJSON)
		}
	}
	return errors.Join(errs...)
}

func (a *app) resume(ctx context.Context, dir task.Dir, wait time.Duration) (resumed, error) {
	v, err := readTask(dir)
	if err == nil {
		v, err = a.restartAfterShutdown(ctx, v)
	}
	if err != nil {
		return resumed{}, err
	}
	r := resumed{ID: v.ID, shim: v.Shim, supervisor: v.Supervisor}
	if err := over(v); err != nil {
		return r, held(err)
	}
	if v.Shim != 0 || v.Supervisor != 0 {
		return r, nil
	}
	if r.Started, err = a.startShim(ctx, dir); err != nil {
		return r, err
	}
	if _, err := launch.AwaitKeeper(ctx, dir); err != nil { // until it has its lock, another shim would be started
		return r, err
	}
	if err := a.awaitSupervisor(ctx, dir, wait); err != nil {
		return r, fmt.Errorf("resume task %s: %w", v.ID, err)
	}
	return r, nil
}

func (a *app) tellResumed(r resumed, asJSON bool) error {
	switch {
	case asJSON:
		return a.json(r)
	case r.Started:
		return a.print("task %s goes on\n", r.ID)
	}
	return a.print("task %s is running already: shim %d, supervisor %d\n", r.ID, r.shim, r.supervisor)
}

// awaitSupervisor waits until a supervisor answers or the task has ended.
func (a *app) awaitSupervisor(ctx context.Context, dir task.Dir, wait time.Duration) error {
	ctx, cancel := context.WithTimeout(ctx, wait)
	defer cancel()
	err := launch.Ask(ctx, dir, control.PathStatus, nil, nil, a.shimStarter(ctx, dir))
	if finished := (*errOver)(nil); errors.As(err, &finished) {
		return nil
	}
	return err
}

// list reads all tasks.
func (a *app) list() ([]*observer.View, error) {
	places, err := a.places()
	if err != nil {
		return nil, err
	}
	return places.List()
}

// own reads all tasks except those of a Mesos agent.
func (a *app) own() ([]*observer.View, error) {
	root, err := a.tasksRoot()
	if err != nil {
		return nil, err
	}
	return observer.Places{Root: root}.List()
}
