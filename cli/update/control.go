package update

import (
	"context"
	"fmt"
	"net/http"

	"github.com/spf13/cobra"

	"github.com/dewarhq/dewar/cli/cmdutil"
	"github.com/dewarhq/dewar/cli/jobutil"
	"github.com/dewarhq/dewar/host/cmdio"
	"github.com/dewarhq/dewar/scheduler/api/v1"
	"github.com/dewarhq/dewar/scheduler/client"
)

// action describes a command that controls the update in progress.
type action struct {
	name    string
	short   string
	goal    []string // statuses that count as success with --wait
	confirm string   // jobutil.Confirmation.Action
}

// actionPromote is v1.ActionResume for an update that is paused on its way forward.
const actionPromote = "promote"

var actions = []action{
	{v1.ActionPause, "Pause an update", []string{v1.UpdateForwardPaused, v1.UpdateBackPaused}, ""},
	{v1.ActionResume, "Resume a paused update or rollback", []string{v1.UpdateRolledForward}, ""},
	{actionPromote, "Continue an update that is paused after its canaries", []string{v1.UpdateRolledForward}, ""},
	{v1.ActionAbort, "Abort an update and leave all instances as they are", []string{v1.UpdateAborted}, "abort the update of"},
	{v1.ActionRollback, "Roll an update back to the previous configuration", []string{v1.UpdateRolledBack}, "roll back the update of"},
	{v1.ActionPulse, "Let an update continue for another pulse_interval", []string{v1.UpdateRolledForward}, ""},
}

func (a action) hasJobAlias() bool { return a.name == actionPromote || a.name == v1.ActionRollback }

// NewJobAliases returns the commands that "dewar job" shares with "dewar update".
func NewJobAliases(streams *cmdio.IOStreams, newClient jobutil.ClientFunc) (aliases []*cobra.Command) {
	for _, a := range actions {
		if a.hasJobAlias() {
			aliases = append(aliases, newControlCommand(streams, newClient, a))
		}
	}
	return aliases
}

type controlOptions struct {
	jobutil.ChangeOptions
	action action
	keys   []string
	reason string
	force  bool
}

func newControlCommand(streams *cmdio.IOStreams, newClient jobutil.ClientFunc, a action) *cobra.Command {
	opts := &controlOptions{ChangeOptions: jobutil.NewChangeOptions(streams, newClient), action: a}
	cmd := &cobra.Command{
		Use:   a.name + " KEY...",
		Short: a.short,
		Args:  cmdutil.MinArgs(1, "at least one KEY"),
		RunE: func(cmd *cobra.Command, args []string) error {
			opts.keys = args
			return runControl(cmd.Context(), opts)
		},
	}
	if a.hasJobAlias() {
		cmd.Long = fmt.Sprintf("%s.\n\n\"dewar update %s\" and \"dewar job %[2]s\" are the same command.", a.short, a.name)
	}
	jobutil.AddReasonFlag(cmd, &opts.reason)
	if a.name == v1.ActionResume || a.name == actionPromote {
		cmd.Flags().BoolVar(&opts.force, "force", false, "resume even if canaries or other updated instances have failed")
	}
	if a.confirm != "" {
		opts.Confirm.AddFlag(cmd, a.confirm)
	}
	opts.AddFlags(cmd, 0)
	return cmd
}

func runControl(ctx context.Context, opts *controlOptions) error {
	c, err := opts.Client()
	if err != nil {
		return err
	}
	targets, err := jobutil.ResolveForChange(ctx, c, opts.keys)
	if err != nil {
		return err
	}
	changed, err := opts.ChangeTargets(c, targets, func(c *client.Client, t jobutil.Target) (*v1.Done, error) {
		name := opts.action.name
		if name == actionPromote {
			if err := checkPromotable(ctx, c, t.Key); err != nil {
				return nil, err
			}
			name = v1.ActionResume
		}
		done, err := c.ControlUpdate(ctx, t.Key, name, client.ControlOptions{Reason: opts.reason, Force: opts.force})
		if name == v1.ActionRollback && client.StatusCode(err) == http.StatusConflict {
			err = explainLateRollback(ctx, c, t.Key, err)
		}
		return done, err
	})
	if err != nil {
		return err
	}
	return opts.WaitForUpdates(ctx, c, changed, opts.action.goal...)
}

// checkPromotable returns an error unless resuming the update of a job would move it forward.
func checkPromotable(ctx context.Context, c *client.Client, key string) error {
	updates, err := c.ListUpdates(ctx, key)
	switch {
	case err != nil:
		return err
	case len(updates) == 0 || updates[0].Over:
		return jobutil.ConflictErrorf("job %s has no update in progress", key)
	case updates[0].Status != v1.UpdateForwardPaused:
		return jobutil.ConflictErrorf(`the update of %s is %s, not paused after its canaries; see "dewar update status %[1]s"`, key, updates[0].Status)
	}
	return nil
}

// explainLateRollback adds advice to the rejection of a rollback, if the last update has ended.
func explainLateRollback(ctx context.Context, c *client.Client, key string, rejection error) error {
	updates, err := c.ListUpdates(ctx, key)
	switch {
	case err != nil || len(updates) == 0 || !updates[0].Over:
		return rejection
	case updates[0].Status == v1.UpdateRolledBack: // a revert would go back further
		return fmt.Errorf("%w; its last update has already been rolled back", rejection)
	}
	return fmt.Errorf(`%w; to undo its last update, run "dewar job revert %s"`, rejection, key)
}
