package taskcmd

import (
	"context"
	"errors"
	"fmt"
	"path/filepath"

	"github.com/spf13/cobra"

	"github.com/dewarhq/dewar/cli/cmdutil"
	"github.com/dewarhq/dewar/host/cmdio"
	"github.com/dewarhq/dewar/host/deploy"
	"github.com/dewarhq/dewar/host/launch"
	"github.com/dewarhq/dewar/host/taskctl"
	"github.com/dewarhq/dewar/internal/text"
	"github.com/dewarhq/dewar/supervisor/control"
	"github.com/dewarhq/dewar/taskdir"
)

// NewStartCommand returns "dewar start".
func NewStartCommand(deps Deps) *cobra.Command {
	opts := &actionOptions{Deps: deps}
	var replace bool
	cmd := &cobra.Command{
		Use:   "start TASK [PROCESS]",
		Short: "Start a stopped task or process",
		Long: `Start a stopped or finished task from the beginning, with the same ID, sandbox, ports and
configuration. Its name and ports must be free, and Mesos must not manage it.

With --replace, go back to an earlier release. TASK must be its full ID, which "dewar history"
shows. The command stops the active task of the same name, also during a deployment, starts
TASK as an undo does, and waits up to 10 minutes for it to be ready. If it does not become
ready, the exit status is 1. Changes to data are not undone.

With PROCESS, start a stopped or finished process of an active task as soon as its
dependencies allow. The command then returns as soon as the request is recorded.`,
		Example: `  dewar start web
  dewar start web server
  dewar start --replace web-20260131-235959-k3x9`,
		Args: cmdutil.RangeArgs(1, 2, "TASK [PROCESS]"),
		RunE: func(cmd *cobra.Command, args []string) error {
			if replace {
				return opts.goBack(cmd.Context(), args)
			}
			if len(args) == 2 {
				return opts.sendToProcess(cmd.Context(), args[0], args[1], "start", control.PathStart)
			}
			return opts.startTask(cmd.Context(), args[0])
		},
	}
	cmd.Flags().BoolVar(&replace, "replace", false, "first stop the active task of the same name, and then wait until TASK is ready")
	cmdutil.AddJSONFlag(cmd, &opts.json)
	return cmd
}

func (o *actionOptions) startTask(ctx context.Context, query string) error {
	v, err := o.Finder.ViewActive(query)
	if err != nil {
		return err
	}
	if err := checkStartable(v); err != nil {
		return cmdio.ConflictError(fmt.Errorf("cannot start task %s: %w", v.ID, err))
	}
	o.Controller.WarnIfNested(v.ID)
	err = o.Controller.StartOver(ctx, v, o.json)
	if _, ok := errors.AsType[*launch.CannotStartError](err); ok {
		return cmdio.ConflictError(fmt.Errorf("cannot start task %s: %w", v.ID, err))
	}
	return err
}

func (o *actionOptions) goBack(ctx context.Context, args []string) error {
	if len(args) > 1 {
		return cmdio.UsageError(errors.New("--replace cannot be combined with PROCESS"))
	}
	v, err := o.Finder.View(args[0])
	if notFound, ok := errors.AsType[*taskdir.NotFoundError](err); ok && !notFound.Ambiguous { // it would suggest the broken release
		return cmdio.UsageError(fmt.Errorf(`task %q not found in %s; use an ID from "dewar history NAME%s" or, if it was removed, deploy that version again`, args[0], notFound.Locations.Root, o.Finder.Flags()))
	}
	if err != nil {
		return err
	}
	if v.ID != args[0] {
		return cmdio.UsageError(fmt.Errorf(`--replace requires the full ID of an earlier task, because a name refers to the one that was started last; see "dewar history %s%s"`, text.ShellQuote(args[0]), o.Finder.Flags()))
	}
	if v.Container != nil || v.Launch == nil || v.Quarantine != nil {
		return cmdio.ConflictError(fmt.Errorf("cannot start task %s: %w", v.ID, checkStartable(v)))
	}
	o.Controller.WarnIfNested(v.ID)
	deployer := &deploy.Deployer{
		Options:    deploy.Options{Timeout: deploy.DefaultAtomicTimeout, JSON: o.json},
		IO:         o.IO,
		Finder:     o.Finder,
		Controller: o.Controller,
	}
	return deployer.GoBack(ctx, v)
}

// checkStartable returns an error unless v is a finished standalone task whose name is free.
func checkStartable(v *taskdir.View) error {
	switch {
	case v.Container != nil:
		return errors.New(`it is managed by Mesos; use "dewar job" to start instances of a job`)
	case v.Launch == nil:
		return errors.New(`its task.json cannot be read; use "dewar run" to start a new task`)
	case v.Unsupervised() || v.Quarantine != nil:
		return errors.New(v.Condition())
	case !v.Finished():
		return fmt.Errorf(`it is already active; use "dewar restart %s" to restart it`, v.ID)
	}
	name := v.Launch.Task.Name
	root := filepath.Dir(string(v.Dir))
	if err := taskctl.CheckNoStartRetry(root, name, v.Dir); err != nil {
		return err
	}
	active, err := taskdir.Locations{Root: root}.Active(name)
	if active != "" {
		return fmt.Errorf(`task %s is active and is also named %s; run "dewar stop %[1]s" first, or "dewar start --replace %[3]s"`, filepath.Base(string(active)), name, v.ID)
	}
	return err
}
