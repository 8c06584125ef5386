package taskcmd

import (
	"context"
	"errors"
	"strconv"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	"github.com/dewarhq/dewar/cli/cmdutil"
	"github.com/dewarhq/dewar/host/cmdio"
	"github.com/dewarhq/dewar/host/taskctl"
	"github.com/dewarhq/dewar/supervisor/control"
	"github.com/dewarhq/dewar/task"
)

type resizeOptions struct {
	actionOptions
	limits task.Resources
}

// NewResizeCommand returns "dewar resize".
func NewResizeCommand(deps Deps) *cobra.Command {
	opts := &resizeOptions{actionOptions: actionOptions{Deps: deps}}
	cmd := &cobra.Command{
		Use:   "resize TASK [PROCESS]",
		Short: "Change the resource limits of a running task or process",
		Long: `Change only the specified limits. A process is also bound by the task's limits.

The command returns when the new limits are in effect. If a limit is rejected by the kernel
or is below current usage, the command fails and changes nothing. A setting that has no effect
causes a warning, and the others are applied.
Changes survive a crash of the shim or supervisor.

Sizes use the syntax of task files: 1048576, 128MB, 1.5GB.`,
		Example: `  dewar resize web --ram 512MB
  dewar resize web server --cpu 2 --cpu-hard true`,
		Args: cmdutil.RangeArgs(1, 2, "TASK [PROCESS]"),
		RunE: func(cmd *cobra.Command, args []string) error {
			return opts.run(cmd.Context(), args[0], cmdutil.OptionalArg(args, 1))
		},
	}
	addLimitFlags(cmd.Flags(), &opts.limits)
	cmdutil.AddJSONFlag(cmd, &opts.json)
	return cmd
}

// run validates the request in isolation. The supervisor checks it against the current limits.
func (o *resizeOptions) run(ctx context.Context, query, process string) error {
	if o.limits == (task.Resources{}) {
		return cmdio.UsageError(errors.New(`resize requires at least one limit, such as --ram 512MB; see "dewar help resize"`))
	}
	if process != "" && o.limits.Disk > 0 {
		return cmdio.UsageError(errors.New("--disk applies to a task, not to a process"))
	}
	request := control.Resize{Process: process, Limits: o.limits}
	v, err := o.Finder.ViewActive(query)
	if err != nil {
		return err
	}
	if err := o.sendTo(ctx, v, control.PathResize, request, taskctl.Action{Command: "resize", Process: process, Done: true, Limits: &o.limits}); err != nil {
		return err
	}
	v.Refresh()
	taskctl.Warn(o.IO, v, nil)
	return nil
}

func addLimitFlags(flags *pflag.FlagSet, r *task.Resources) {
	ioLimits := func() *task.IO { // allocated only if an I/O flag is set
		if r.IO == nil {
			r.IO = &task.IO{}
		}
		return r.IO
	}
	flags.Func("cpu", "give a share of `N` CPUs when the host is busy", setter(parseCPUs, func(n float64) { r.CPU = n }))
	flags.Func("cpu-hard", "limit usage to `N` CPUs, even on an idle host; true uses the value of --cpu", setter(parseHardCPUs, func(n float64) { r.CPUHard = n }))
	flags.Func("cpuset", "run only on the CPUs in `LIST`, such as 0-3,7", func(s string) error {
		_, err := task.ParseCPUSet(s)
		r.CPUSet = s
		return err
	})
	flags.Func("ram", "limit memory to `SIZE`; above it, the kernel kills a process", setter(parseSize, func(n task.Size) { r.RAM = n }))
	flags.Func("ram-soft", "throttle and reclaim memory above `SIZE`", setter(parseSize, func(n task.Size) { r.RAMSoft = n }))
	flags.Func("swap", "allow `SIZE` of swap in addition to --ram", setter(parseSize, func(n task.Size) { r.Swap = n }))
	flags.Func("pids", "allow at most `N` processes and threads", setter(parseCount, func(n int) { r.Pids = n }))
	flags.Func("io-weight", "set the I/O weight on a busy device to `N`, from 1 to 10000", setter(parseCount, func(n int) { ioLimits().Weight = n }))
	flags.Func("io-read", "read at most `SIZE` per second from the sandbox's device", setter(parseSize, func(n task.Size) { ioLimits().Read = n }))
	flags.Func("io-write", "write at most `SIZE` per second to the sandbox's device", setter(parseSize, func(n task.Size) { ioLimits().Write = n }))
	flags.Func("disk", "limit the sandbox, including logs, to `SIZE` (tasks only)", setter(parseSize, func(n task.Size) { r.Disk = n }))
}

// setter returns a flag callback that parses the value and passes it to set.
func setter[T any](parse func(string) (T, error), set func(T)) func(string) error {
	return func(s string) error {
		value, err := parse(s)
		if err != nil {
			return err
		}
		set(value)
		return nil
	}
}

func parseCPUs(s string) (float64, error) {
	n, err := strconv.ParseFloat(s, 64)
	if err != nil || !(n > 0 && n < 1<<20) { // also rejects NaN
		return 0, errors.New("expected a positive number of CPUs, such as 0.5 or 2")
	}
	return n, nil
}

func parseHardCPUs(s string) (float64, error) {
	if s == "true" {
		return task.HardAsCPU, nil
	}
	return parseCPUs(s)
}

func parseSize(s string) (task.Size, error) {
	n, err := task.ParseSize(s)
	if err == nil && n <= 0 {
		err = errors.New("must be positive; a limit cannot be removed from a running task")
	}
	return n, err
}

func parseCount(s string) (int, error) {
	n, err := strconv.Atoi(s)
	if err != nil || n <= 0 {
		return 0, errors.New("expected a positive integer")
	}
	return n, nil
}
