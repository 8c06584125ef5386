package taskcmd

import (
	"context"
	"errors"

	"github.com/spf13/cobra"

	"github.com/dewarhq/dewar/cli/cmdutil"
	"github.com/dewarhq/dewar/host/cmdio"
	"github.com/dewarhq/dewar/host/resume"
)

type resumeOptions struct {
	Deps
	all  bool
	boot bool
	json bool
}

// NewResumeCommand returns "dewar resume".
func NewResumeCommand(deps Deps) *cobra.Command {
	opts := &resumeOptions{Deps: deps}
	cmd := &cobra.Command{
		Use:   "resume TASK... | --all | --boot",
		Short: "Resume tasks after a reboot or crash",
		Long: `Continue unfinished tasks that have lost their shim and supervisor, for example in a reboot,
and wait for the supervisors to respond.

Interrupted runs become LOST, which is not a failure. Tasks stopped by a host shutdown start
from the beginning. A replacement that was interrupted before its new task was ready is undone.
If the disk is too full for that, the command fails, and the task starts when there is space.

With --all, tasks of other users are listed and skipped. With --boot, resume all tasks
that were running when the host went down, except those started by a systemd service.
dewar-resume.service runs this at boot.`,
		Example: "  dewar resume --all",
		RunE:    func(cmd *cobra.Command, args []string) error { return opts.run(cmd.Context(), args) },
	}
	cmd.Flags().BoolVar(&opts.all, "all", false, "resume all unfinished tasks")
	cmd.Flags().BoolVar(&opts.boot, "boot", false, "resume the tasks that were running when the host went down")
	cmdutil.AddJSONFlag(cmd, &opts.json)
	return cmd
}

func (o *resumeOptions) run(ctx context.Context, queries []string) error {
	resumer := &resume.Resumer{IO: o.IO, Finder: o.Finder, Controller: o.Controller, JSON: o.json}
	switch named := len(queries) > 0; {
	case named && !o.all && !o.boot:
		return resumer.Named(ctx, queries)
	case o.all && !named && !o.boot:
		return resumer.All(ctx)
	case o.boot && !named && !o.all:
		return resumer.AtBoot()
	}
	return cmdio.UsageError(errors.New("resume requires exactly one of TASK..., --all or --boot"))
}
