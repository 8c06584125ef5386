package taskcmd

import (
	"fmt"

	"github.com/spf13/cobra"

	"github.com/dewarhq/dewar/cli/cmdutil"
	"github.com/dewarhq/dewar/host/cmdio"
	"github.com/dewarhq/dewar/host/taskctl"
	"github.com/dewarhq/dewar/task"
)

type reloadOptions struct {
	actionOptions
	signal string
}

// NewReloadCommand returns "dewar reload".
func NewReloadCommand(deps Deps) *cobra.Command {
	opts := &reloadOptions{actionOptions: actionOptions{Deps: deps}}
	cmd := &cobra.Command{
		Use:   "reload TASK [PROCESS]",
		Short: "Signal a server to reload its configuration",
		Long: `Send a signal to a server, but not to its workers or the shells that started it. The
command fails if such a shell has several children, or if the server neither catches
nor blocks the signal. Go programs and JVMs catch HUP even if they then exit.

To apply a changed task file, use "dewar run --replace".`,
		Example: "  dewar reload web server --signal USR2",
		Args:    cmdutil.RangeArgs(1, 2, "TASK [PROCESS]"),
		RunE:    func(_ *cobra.Command, args []string) error { return opts.run(args[0], cmdutil.OptionalArg(args, 1)) },
	}
	cmd.Flags().StringVar(&opts.signal, "signal", "HUP", "send `SIG`")
	cmdutil.AddJSONFlag(cmd, &opts.json)
	return cmd
}

func (o *reloadOptions) run(query, process string) error {
	sig, err := task.ParseSignal(o.signal)
	if err != nil {
		return cmdio.UsageError(err)
	}
	v, err := o.Finder.ViewActive(query)
	if err != nil {
		return err
	}
	target, err := findRunning(v, process)
	if err != nil {
		return err
	}
	pid, err := target.SignalServer(sig)
	if err != nil {
		return wrapEnterError(fmt.Errorf("cannot reload task %s: %w", v.ID, err))
	}
	action := taskctl.Action{ID: v.ID, Command: "reload", Process: target.Run.Process, Signal: sig, PID: pid, Done: true}
	if o.json {
		return o.IO.PrintJSON(action)
	}
	return o.IO.Printf("%s\n", action)
}
