package run

import (
	"errors"
	"fmt"

	"github.com/spf13/cobra"

	"github.com/dewarhq/dewar/cli/cmdutil"
	"github.com/dewarhq/dewar/cli/taskfile"
	"github.com/dewarhq/dewar/host/cmdio"
	"github.com/dewarhq/dewar/host/deploy"
	"github.com/dewarhq/dewar/host/images"
	"github.com/dewarhq/dewar/host/launch"
	"github.com/dewarhq/dewar/host/taskctl"
	"github.com/dewarhq/dewar/task"
)

// Deps holds what the commands of this package depend on.
type Deps struct {
	IO         *cmdio.IOStreams
	Finder     *taskctl.Finder
	Controller *taskctl.Controller
	Images     *images.Puller
	Args       []string // the command line without the program name, for hints
	Thermos    bool     // the command stands in for "thermos run"
}

// options holds the flags of run, simplerun and deploy.
type options struct {
	Deps

	isSimpleRun bool

	id          string
	taskName    string
	ports       []string
	bindings    taskfile.Bindings
	user        string
	mainProcess string // value of --init
	isolation   isolationValue
	preserveEnv bool
	detach      bool
	wait        bool
	timeout     cmdio.Duration
	replace     bool
	atomic      bool
	watch       cmdio.Duration
	sync        bool
	json        bool
	logs        bool
	force       bool
	dryRun      bool

	cachedDeployer *deploy.Deployer
}

// withResult returns a RunE that calls run and, for an atomic deployment with --json, prints the result.
func (o *options) withResult(run func(*cobra.Command, []string) error) func(*cobra.Command, []string) error {
	return func(cmd *cobra.Command, args []string) error {
		err := run(cmd, args)
		if o.atomic && o.json {
			return o.deployer().PrintResult(err)
		}
		return err
	}
}

// NewRunCommand returns "dewar run".
func NewRunCommand(deps Deps, loader *taskfile.Loader) *cobra.Command {
	opts := &options{Deps: deps}
	cmd := &cobra.Command{
		Use:   "run FILE",
		Short: "Run a task from a file",
		Long: `Start the task defined in FILE and follow it until it finishes.

On a terminal, the command shows a live process tree; press d to detach, or ? for help.
Otherwise, it prints one line per event to stderr; processes that log to the
console write to stdout. With --json, it prints only journal records, one per line.

Ctrl-C stops the task gracefully, and a second one kills it.

Every invocation creates a new task with an empty sandbox. --replace stops the old task
gracefully, and only if FILE is valid.

To release a service, use "dewar deploy". --detach --replace --atomic does the same, but
also replaces an unchanged task.

For signals, --init and --task-id, see reference/host.md in the manual.

Exit status: 0 SUCCESS, 1 FAILED, 3 KILLED, 4 LOST, 5 already finished. If output
was lost, 111 replaces 0.`,
		Example: `  dewar run web.yaml
  dewar run --detach --port http=8080 web.yaml`,
		Args: cmdutil.RangeArgs(1, 1, "FILE"),
		RunE: opts.withResult(func(cmd *cobra.Command, args []string) error {
			if opts.logs && (opts.json || opts.detach) {
				return cmdio.UsageError(errors.New(`--logs cannot be combined with --json or --detach; use "dewar logs -f" to follow a running task`))
			}
			request, err := opts.fileRequest(cmd, loader, args[0])
			if err != nil {
				return err
			}
			return opts.run(cmd.Context(), request)
		}),
	}
	opts.addFlags(cmd)
	taskfile.AddTaskFlag(cmd, &opts.taskName)
	cmd.Flags().BoolVar(&opts.logs, "logs", false, "print the output of all processes instead of the live tree")
	return cmd
}

// NewSimpleRunCommand returns "dewar simplerun".
func NewSimpleRunCommand(deps Deps) *cobra.Command {
	opts := &options{Deps: deps, isSimpleRun: true}
	var cwd string
	cmd := &cobra.Command{
		Use:   "simplerun [flags] -- CMD...",
		Short: "Run a single command as a task",
		Long: `Run CMD as a task with one process, like "dewar run" without a file.

A single argument is interpreted by bash; several arguments are executed directly.
Templates are expanded. The command's stdout and stderr are written to the task's logs,
and copied from there to this command's, however slowly those are read.`,
		Example: "  dewar simplerun -- make -C /src",
		Args:    cmdutil.MinArgs(1, "a command"),
		RunE: opts.withResult(func(cmd *cobra.Command, args []string) error {
			request, err := opts.launchRequest(cmd)
			if err != nil {
				return err
			}
			if err := task.CheckName(opts.taskName); err != nil {
				return cmdio.UsageError(fmt.Errorf("--task: %w", err))
			}
			request.Single = launch.SingleProcessTask(opts.taskName, args)
			request.Single.Cwd = cwd
			return opts.run(cmd.Context(), request)
		}),
	}
	opts.addFlags(cmd)
	cmd.Flags().SetInterspersed(false) // flags after CMD belong to CMD
	cmd.Flags().StringVar(&cwd, "cwd", "", "run the command in `DIR` (default: the task's sandbox)")
	cmd.Flags().StringVar(&opts.taskName, "task", "simple", "use `NAME` for the task and its process")
	return cmd
}
