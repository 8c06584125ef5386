package run

import (
	"github.com/spf13/cobra"

	"github.com/dewarhq/dewar/cli/cmdutil"
	"github.com/dewarhq/dewar/cli/taskfile"
	"github.com/dewarhq/dewar/host/cmdio"
	"github.com/dewarhq/dewar/host/deploy"
)

// NewDeployCommand returns "dewar deploy".
func NewDeployCommand(deps Deps, loader *taskfile.Loader) *cobra.Command {
	opts := &options{
		Deps:    deps,
		detach:  true,
		replace: true,
		atomic:  true,
		timeout: cmdio.Duration(deploy.DefaultAtomicTimeout),
	}
	cmd := &cobra.Command{
		Use:   "deploy FILE",
		Short: "Deploy a task to this host, and undo a release that fails",
		Long: `Replace the running task of the same name with the one in FILE, wait until that is ready,
watch it, and print its ID. If the release fails, the old task starts again with its
sandbox and ports. Changes to data are not undone. The deployment continues in the
background if the command is killed.

The command is safe to repeat. If the task is running and unchanged, it restarts nothing,
and only waits until the task is ready. See "What counts as a change" in
reference/deployments.md in the manual.

The exit status is 0 if the release was accepted or the unchanged task is ready, 1 after a
failure, 3 or 5 if another command has interfered, 100 for invalid input, and 111 after a
failure of the host. With --json, the last line is the result.

To go back after a release was accepted, use "dewar start --replace". For a cluster, use
"dewar job run".`,
		Example: "  dewar deploy shop.yaml\n  dewar deploy --dry-run --bind version=1.2 shop.yaml",
		Args:    cmdutil.RangeArgs(1, 1, "FILE"),
		RunE: opts.withResult(func(cmd *cobra.Command, args []string) error {
			request, err := opts.fileRequest(cmd, loader, args[0])
			if err != nil {
				return err
			}
			request.Root, err = opts.Finder.RootDir()
			if err != nil {
				return err
			}
			ctx := cmd.Context()
			return opts.deployer().Deploy(ctx, request, func() error { return opts.run(ctx, request) })
		}),
	}
	opts.addLaunchFlags(cmd)
	taskfile.AddTaskFlag(cmd, &opts.taskName)
	flags := cmd.Flags()
	flags.BoolVar(&opts.dryRun, "dry-run", false, "print the differences and the steps, and change nothing")
	flags.BoolVar(&opts.force, "force", false, "deploy the task even if it is unchanged")
	flags.Var(&opts.timeout, "timeout", "maximum `DURATION` of the wait for readiness and the watch")
	flags.Var(&opts.watch, "watch", "watch the ready task for `DURATION`; 0 accepts it at once")
	return cmd
}
