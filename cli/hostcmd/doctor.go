package hostcmd

import (
	"context"
	"strings"

	"github.com/spf13/cobra"

	"github.com/dewarhq/dewar/cli/cmdutil"
	"github.com/dewarhq/dewar/host/cmdio"
	"github.com/dewarhq/dewar/host/launch"
	"github.com/dewarhq/dewar/host/taskctl"
	"github.com/dewarhq/dewar/internal/text"
	"github.com/dewarhq/dewar/program/config"
	"github.com/dewarhq/dewar/sandbox/cgroup"
	"github.com/dewarhq/dewar/sandbox/container"
	"github.com/dewarhq/dewar/view/doctor"
	"github.com/dewarhq/dewar/view/format"
)

type doctorOptions struct {
	io         *cmdio.IOStreams
	finder     *taskctl.Finder
	controller *taskctl.Controller
	version    string

	json bool
}

// NewDoctorCommand returns "dewar doctor".
func NewDoctorCommand(streams *cmdio.IOStreams, finder *taskctl.Finder, controller *taskctl.Controller, build BuildInfo) *cobra.Command {
	opts := &doctorOptions{io: streams, finder: finder, controller: controller, version: build.Version}
	cmd := &cobra.Command{
		Use:   "doctor",
		Short: "Check that this host can run tasks",
		Long: `Check cgroups, kernel features, limits, the clock, the Dewar binaries and the task
directory. The command prints one line per check and a fix for each problem. It tests
cgroups in a temporary systemd scope and private networks in a temporary namespace, and
changes nothing.

Exit status: 1 if tasks cannot be started or contained on this host.`,
		Example: "  dewar doctor",
		Args:    cmdutil.NoArgs,
		RunE:    func(cmd *cobra.Command, _ []string) error { return opts.run(cmd.Context()) },
	}
	cmdutil.AddJSONFlag(cmd, &opts.json)
	return cmd
}

func (o *doctorOptions) run(ctx context.Context) error {
	locations, err := o.finder.Locations()
	if err != nil {
		return err
	}
	views, err := o.finder.List()
	if err != nil { // the check of the task directory reports the problem
		o.io.Debugf("%v", err)
	}
	// A task gets other controllers than a login session has, so inspect a scope like a task's.
	if err := launch.EnterScope(ctx, launch.IsolationAuto, cgroup.Weights{}); err != nil {
		o.io.Debugf("%v", err)
	}
	facts := doctor.CheckAll(ctx, doctor.Options{Root: locations.Root, Mesos: locations.Mesos, Programs: o.installedPrograms(ctx), Version: o.version, Tasks: views})
	if err := o.print(facts); err != nil {
		return err
	}
	if doctor.AnyBad(facts) {
		return cmdio.SilentExit(cmdio.ExitFailed)
	}
	return nil
}

func (o *doctorOptions) installedPrograms(ctx context.Context) doctor.Programs {
	found, err := o.controller.Programs()
	programs := doctor.Programs{Shim: found.Shim, Supervisor: found.Supervisor, Container: o.controller.ContainerProgram(), Err: err}
	programs.IsolationErr = container.Installed(programs.Container)
	programs.SettingsProblems = found.SettingsProblems(ctx, config.TaskDefaultsFile)
	return programs
}

func (o *doctorOptions) print(facts []doctor.Fact) error {
	if o.json {
		for _, f := range facts {
			if err := o.io.PrintJSON(f); err != nil {
				return err
			}
		}
		return nil
	}
	var table format.Table
	for _, f := range facts {
		table = append(table, []string{string(f.State), f.Title(), f.Detail})
	}
	lines := strings.SplitAfter(table.String(), "\n")
	var b strings.Builder
	for i, f := range facts {
		b.WriteString(lines[i])
		if f.Remedy != "" {
			b.WriteString("      → " + text.Printable(f.Remedy) + "\n")
		}
	}
	if verdict := doctor.Verdict(facts); verdict != "" {
		b.WriteString("\n" + verdict + "\n")
	}
	return o.io.Printf("%s", b.String())
}
