package inspect

import (
	"github.com/spf13/cobra"

	"github.com/dewarhq/dewar/cli/cmdutil"
	"github.com/dewarhq/dewar/cli/taskfile"
	"github.com/dewarhq/dewar/host/cmdio"
	"github.com/dewarhq/dewar/host/taskctl"
	"github.com/dewarhq/dewar/task"
	"github.com/dewarhq/dewar/view/taskview"
)

// graph is the output of "dewar graph --json".
type graph struct {
	Name      string          `json:"name"`
	Processes []graphNode     `json:"processes"`
	Edges     []taskview.Edge `json:"edges"`
}

type graphNode struct {
	Name      string `json:"name"`
	Final     bool   `json:"final,omitempty"`
	Daemon    bool   `json:"daemon,omitempty"`
	Ephemeral bool   `json:"ephemeral,omitempty"`
	State     string `json:"state,omitempty"`
}

type graphOptions struct{ sourceOptions }

// NewGraphCommand returns "dewar graph".
func NewGraphCommand(streams *cmdio.IOStreams, finder *taskctl.Finder, loader *taskfile.Loader) *cobra.Command {
	opts := &graphOptions{sourceOptions{io: streams, finder: finder, loader: loader}}
	cmd := &cobra.Command{
		Use:     "graph FILE|TASK",
		Short:   "Print the process graph in Graphviz DOT format",
		Example: "  dewar graph web.yaml > web.dot",
		Args:    cmdutil.RangeArgs(1, 1, "FILE or TASK"),
		RunE:    func(_ *cobra.Command, args []string) error { return opts.run(args[0]) },
	}
	opts.addFlags(cmd)
	return cmd
}

func (o *graphOptions) run(arg string) error {
	if isFile(arg) {
		entry, err := o.loadFile(arg)
		if err != nil {
			return err
		}
		return o.print(entry.Task, nil)
	}
	v, err := o.loadTask(arg)
	if err != nil {
		return err
	}
	if err := taskctl.CheckLaunch(v); err != nil {
		return err
	}
	states := map[string]string{}
	for _, p := range v.State.Processes {
		if o.json {
			states[p.Name] = string(p.State)
		} else {
			states[p.Name] = taskview.GraphState(p)
		}
	}
	return o.print(v.Launch.Task, states)
}

// print prints the graph of t. states maps process names to their states and may be nil.
func (o *graphOptions) print(t task.Task, states map[string]string) error {
	if !o.json {
		return o.io.Printf("%s", taskview.Dot(t, states))
	}
	g := graph{Name: t.Name, Processes: []graphNode{}, Edges: taskview.Edges(t)}
	for _, p := range t.Processes {
		g.Processes = append(g.Processes, graphNode{p.Name, p.Final, p.Daemon, p.Ephemeral, states[p.Name]})
	}
	return o.io.PrintJSON(g)
}
