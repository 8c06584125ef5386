package inspect

import (
	"fmt"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"github.com/dewarhq/dewar/cli/cmdutil"
	"github.com/dewarhq/dewar/cli/taskfile"
	"github.com/dewarhq/dewar/host/cmdio"
	"github.com/dewarhq/dewar/host/taskctl"
	"github.com/dewarhq/dewar/task"
	"github.com/dewarhq/dewar/taskdir"
	"github.com/dewarhq/dewar/view/taskview"
)

// fileDetails is the output of "dewar inspect FILE --json".
type fileDetails struct {
	Task   any            `json:"task"`  // see withSourcePaths
	Ports  []string       `json:"ports"` // names of the ports that are assigned at launch
	Checks []checkDetails `json:"checks"`
}

// taskDetails is the output of "dewar inspect TASK --json".
type taskDetails struct {
	Launch *task.Launch    `json:"launch"`
	Status taskview.Status `json:"status"`
	Checks []checkDetails  `json:"checks"`
}

type inspectOptions struct{ sourceOptions }

// NewInspectCommand returns "dewar inspect".
func NewInspectCommand(streams *cmdio.IOStreams, finder *taskctl.Finder, loader *taskfile.Loader) *cobra.Command {
	opts := &inspectOptions{sourceOptions{io: streams, finder: finder, loader: loader}}
	cmd := &cobra.Command{
		Use:   "inspect FILE|TASK",
		Short: "Show the full configuration of a task or task file",
		Long: `For a FILE, show the task as it would be launched, with all defaults filled in, and
how long each health check takes to detect a hang. Nothing is started.

For a TASK, show its runs and the configuration it was launched with. The environment
captured by --preserve-env is shown only with --json.`,
		Example: `  dewar inspect web.yaml
  dewar inspect web --json`,
		Args: cmdutil.RangeArgs(1, 1, "FILE or TASK"),
		RunE: func(_ *cobra.Command, args []string) error {
			if isFile(args[0]) {
				return opts.inspectFile(args[0])
			}
			return opts.inspectTask(args[0])
		},
	}
	opts.addFlags(cmd)
	return cmd
}

func (o *inspectOptions) inspectFile(path string) error {
	entry, err := o.loadFile(path)
	if err != nil {
		return err
	}
	checks := describeChecks(&entry.Task, nil)
	if o.json {
		ports := append([]string{}, entry.Ports...) // encode nil as []
		return o.io.PrintJSON(fileDetails{withSourcePaths(entry.Task), ports, checks})
	}
	header := ""
	if len(entry.Ports) > 0 {
		header = fmt.Sprintf("# ports assigned at launch: %s\n", strings.Join(entry.Ports, ", "))
	}
	return o.printTask(header+formatDetectionTimes(checks), entry.Task)
}

func (o *inspectOptions) inspectTask(query string) error {
	v, err := o.loadTask(query)
	if err != nil {
		return err
	}
	now := taskdir.Now()
	status := taskview.NewStatus(v, time.Unix(0, now.Wall))
	checks := []checkDetails{}
	if v.Launch != nil {
		checks = describeChecks(&v.Launch.Task, v.State.Resized)
	}
	if o.json {
		return o.io.PrintJSON(taskDetails{v.Launch, status, checks})
	}
	summary := status.Text(now)
	if runs := taskview.RunTable(status.Processes, now); runs != nil {
		summary += "\n" + runs.String()
	}
	if v.Launch == nil {
		return o.io.Printf("%s", summary)
	}
	return o.printTask(summary+"\n# as launched\n"+formatDetectionTimes(checks), v.Launch.Task)
}

func (o *inspectOptions) printTask(header string, t task.Task) error {
	if err := o.io.Printf("%s", header); err != nil {
		return err
	}
	return cmdutil.PrintYAML(o.io, withSourcePaths(t))
}
