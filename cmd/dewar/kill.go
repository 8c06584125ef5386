package main

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/spf13/cobra"

	"github.com/dewarhq/dewar/internal/launch"
	"github.com/dewarhq/dewar/internal/taskdir"
	"github.com/dewarhq/dewar/observer"
	"github.com/dewarhq/dewar/supervisor/control"
	"github.com/dewarhq/dewar/supervisor/machine"
	"github.com/dewarhq/dewar/task"
)

// patience is how long a command waits for an answer from a supervisor, including the
// time to start it.
const patience = 8 * time.Second

type killFlags struct {
	grace  span
	now    bool
	reason string
	noWait bool
	json   bool

	shutdown bool // set when the machine shuts down
}

func (a *app) killCommand() *cobra.Command {
	k := &killFlags{grace: span(control.DefaultGrace)}
	c := &cobra.Command{
		Use:   "kill TASK… | --shutdown",
		Short: "End tasks, with grace or at once, and wait until they have ended",
		Long: `Kill asks tasks to end: their processes get their stop signals, then their
finalizers run, and what is still running after the grace period is killed. Kill
waits until the tasks have ended. A task that has ended already is not an error; if
a shutdown of the machine ended it, it will not be started again.

If no supervisor answers for a task, the request is stored in the task's directory
until it is carried out, and the shim is notified.

With --shutdown it ends all of your tasks that are in systemd scopes, each with the
time that its file allows, and dewar resume starts them again. dewar-tasks.service
runs it when the machine is shut down.`,
		RunE: func(c *cobra.Command, args []string) error {
			if k.now && c.Flags().Changed("grace") {
				return misuse(errors.New("--now and --grace contradict each other: --now is a grace of 0"))
			}
			switch {
			case k.shutdown && len(args) > 0:
				return misuse(errors.New("kill wants either TASK… or --shutdown"))
			case k.shutdown:
				return a.killForShutdown(c.Context(), k)
			case len(args) == 0:
				return misuse(atLeast(1, "TASK…")(c, args))
			}
			dirs, err := a.findAllActive(args)
			if err != nil {
				return err
			}
			return a.killAll(c.Context(), k, dirs)
		},
	}
	c.Flags().Var(&k.grace, "grace", "the time that processes and finalizers have before they are killed, as 30s")
	c.Flags().BoolVar(&k.now, "now", false, "kill everything at once; finalizers are skipped")
	c.Flags().StringVar(&k.reason, "reason", "", "why, for the journal")
	c.Flags().BoolVar(&k.noWait, "no-wait", false, "do not wait until the tasks have ended")
	c.Flags().BoolVar(&k.shutdown, "shutdown", false, "end all tasks that a shutdown of the machine would end; they start again after the boot")
	jsonFlag(c, &k.json)
	return c
}

// killed is what `dewar kill --json` prints for each task.
type killed struct {
	ID       string            `json:"id"`
	State    machine.TaskState `json:"state"`    // with --no-wait it may not be terminal yet
	Before   bool              `json:"before"`   // the task had already ended
	Answered bool              `json:"answered"` // by a supervisor; else the request was written to the task's directory
}

// killAll first sends the requests to all tasks in parallel, then waits for them and
// prints the results in their order.
func (a *app) killAll(ctx context.Context, k *killFlags, dirs []task.Dir) error {
	out, requests := make([]killed, len(dirs)), make([]taskdir.EndRequest, len(dirs))
	errs := inParallel(len(dirs), func(i int) (err error) {
		requests[i] = a.endRequest(k, dirs[i])
		out[i], err = a.askKill(ctx, requests[i], dirs[i])
		return err
	})
	for i, dir := range dirs {
		if errs[i] == nil && !out[i].Before && !k.noWait {
			var v *observer.View
			if v, errs[i] = a.awaitEnd(ctx, dir, a.killLost(ctx, dir), a.repeatKill(dir, requests[i])); errs[i] == nil {
				out[i].State = v.State.State
			}
		}
		if errs[i] == nil {
			errs[i] = a.tellKill(k, out[i])
		}
	}
	return errors.Join(errs...)
}

func (a *app) endRequest(k *killFlags, dir task.Dir) taskdir.EndRequest {
	return taskdir.EndRequest{Grace: k.graceOf(dir), By: a.by("dewar kill"), Reason: k.reason, At: time.Now(), Shutdown: k.shutdown}
}

func (a *app) askKill(ctx context.Context, w taskdir.EndRequest, dir task.Dir) (killed, error) {
	v, err := readTask(dir)
	if err != nil {
		return killed{}, err
	}
	out := killed{ID: v.ID, State: v.State.State}
	if v.Over() {
		out.Before = true
		if v.State.EndedByShutdown() && v.Container == nil && !w.Shutdown {
			err = a.stay(ctx, dir)
		}
		return out, err
	}
	out.Answered, err = launch.Kill(ctx, dir, w, patience, a.shimStarter(ctx, dir))
	if finished := (*errOver)(nil); errors.As(err, &finished) {
		out.Before, out.State = true, finished.state
		return out, nil
	}
	if err != nil {
		return out, fmt.Errorf("kill task %s: %w", v.ID, refused(err))
	}
	if !out.Answered {
		a.note("task %s: no supervisor answers; the request to end it is stored, and its shim ends it if no supervisor starts within 30s", v.ID)
	}
	return out, nil
}

// stay keeps a task that the machine's shutdown has ended from beginning anew.
func (a *app) stay(ctx context.Context, dir task.Dir) error {
	if err := a.awaitKeepers(ctx, dir); err != nil {
		return err
	}
	return launch.Stay(dir)
}

// repeatKill repeats the request if the task's journal becomes unreadable: the supervisor
// recorded the first request there, and the next supervisor would not know about it.
func (a *app) repeatKill(dir task.Dir, w taskdir.EndRequest) func(*observer.View) {
	troubles, insisted := a.troubles(true), false
	return func(v *observer.View) {
		troubles(v)
		if insisted || v.Quarantine == nil || v.Over() || errors.Is(v.Quarantine, observer.ErrNotTask) {
			return
		}
		insisted = true
		if err := launch.Shutdown(dir, w); err != nil {
			a.note("task %s is in quarantine, and may have to be killed once more: %v", v.ID, err)
		}
	}
}

// killLost returns the function that handles a task without shim and supervisor that
// has to end: it starts a new shim, unless the previous one has already ended all
// processes without a supervisor.
func (a *app) killLost(ctx context.Context, dir task.Dir) func() error {
	wake := a.shimStarter(ctx, dir)
	return func() error {
		v, err := readTask(dir)
		if err != nil {
			return err
		}
		if v.Unsupervised() && v.Failing != nil && v.EndRequest != nil {
			return fmt.Errorf("everything of task %s was ended by its shim, but that is not recorded: %s; kill it again when supervisors work", v.ID, v.Failing)
		}
		return wake()
	}
}

func (a *app) tellKill(k *killFlags, out killed) error {
	switch {
	case k.json:
		return a.json(out)
	case out.Before:
		return a.print("task %s had ended before: %s\n", out.ID, out.State)
	case k.noWait:
		return a.print("task %s was asked to end\n", out.ID)
	}
	return a.print("task %s %s\n", out.ID, out.State)
}
