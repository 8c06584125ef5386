package taskcmd

import (
	"context"
	"errors"
	"time"

	"github.com/spf13/cobra"

	"github.com/dewarhq/dewar/cli/cmdutil"
	"github.com/dewarhq/dewar/host/cmdio"
	"github.com/dewarhq/dewar/host/taskctl"
	"github.com/dewarhq/dewar/supervisor/control"
	"github.com/dewarhq/dewar/task"
)

type snoozeOptions struct {
	actionOptions
	check    string
	duration cmdio.Duration
	reason   string
}

// NewSnoozeCommand returns "dewar snooze".
func NewSnoozeCommand(deps Deps) *cobra.Command {
	opts := &snoozeOptions{actionOptions: actionOptions{Deps: deps}}
	cmd := &cobra.Command{
		Use:   "snooze TASK --for DURATION --reason TEXT",
		Short: "Suspend health checks temporarily",
		Long: `Suspend one or all health checks of a task. Processes keep their health state, and are not
killed for it.

A snooze lasts at most 24 hours, unless the max-snooze setting allows more. "dewar unsnooze"
ends it early, and a new snooze replaces the previous one. The user, end time and reason are
shown by "dewar status" and "dewar why".

Name a check as "dewar status" shows it: web/liveness, or just liveness if that is
unambiguous.`,
		Example: `  dewar snooze web --for 20m --reason "moving the database"`,
		Args:    cmdutil.RangeArgs(1, 1, "TASK"),
		RunE:    func(cmd *cobra.Command, args []string) error { return opts.run(cmd.Context(), args[0]) },
	}
	addCheckFlag(cmd, deps.Finder, &opts.check)
	cmd.Flags().Var(&opts.duration, "for", "length of the snooze, such as 90s or 1h30m (required)")
	cmd.Flags().StringVar(&opts.reason, "reason", "", "record `TEXT` as the reason for the snooze (required)")
	cmdutil.AddJSONFlag(cmd, &opts.json)
	return cmd
}

func (o *snoozeOptions) run(ctx context.Context, query string) error {
	switch {
	case o.duration <= 0:
		return cmdio.UsageError(errors.New("snooze requires --for with a positive duration, such as --for 20m"))
	case o.reason == "":
		return cmdio.UsageError(errors.New("snooze requires --reason"))
	}
	request := control.Snooze{Check: o.check, For: task.Duration(o.duration), Reason: o.reason}
	action := taskctl.Action{Command: "snooze", Check: o.check, Done: true, Until: time.Now().Add(time.Duration(o.duration))}
	return o.send(ctx, query, control.PathSnooze, request, action)
}

// NewUnsnoozeCommand returns "dewar unsnooze".
func NewUnsnoozeCommand(deps Deps) *cobra.Command {
	opts := &actionOptions{Deps: deps}
	var check string
	cmd := &cobra.Command{
		Use:   "unsnooze TASK",
		Short: "Resume snoozed health checks",
		Long: `End the snooze of one or all health checks of a task. Their counters are kept.

A .healthchecksnooze file in the sandbox snoozes all checks until you delete it.`,
		Example: "  dewar unsnooze web",
		Args:    cmdutil.RangeArgs(1, 1, "TASK"),
		RunE: func(cmd *cobra.Command, args []string) error {
			action := taskctl.Action{Command: "unsnooze", Check: check, Done: true}
			return opts.send(cmd.Context(), args[0], control.PathUnsnooze, control.Unsnooze{Check: check}, action)
		},
	}
	addCheckFlag(cmd, deps.Finder, &check)
	cmdutil.AddJSONFlag(cmd, &opts.json)
	return cmd
}

// addCheckFlag adds --check, which is completed from the task in the first argument.
func addCheckFlag(cmd *cobra.Command, finder *taskctl.Finder, check *string) {
	cmd.Flags().StringVar(check, "check", "", "apply only to the check called `NAME`, such as web/liveness (default: all)")
	complete := func(_ *cobra.Command, args []string, _ string) ([]cobra.Completion, cobra.ShellCompDirective) {
		if len(args) == 0 {
			return nil, cobra.ShellCompDirectiveNoFileComp
		}
		var names []cobra.Completion
		if v, err := finder.ViewActive(args[0]); err == nil && v.Launch != nil {
			for process, c := range v.Launch.Task.AllChecks() {
				names = append(names, taskctl.QualifiedCheckName(process, c.Name))
			}
		}
		return names, cobra.ShellCompDirectiveNoFileComp
	}
	_ = cmd.RegisterFlagCompletionFunc("check", complete) // the flag exists
}
