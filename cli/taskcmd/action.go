package taskcmd

import (
	"context"

	"github.com/dewarhq/dewar/host/cmdio"
	"github.com/dewarhq/dewar/host/images"
	"github.com/dewarhq/dewar/host/taskctl"
	"github.com/dewarhq/dewar/taskdir"
)

// Deps holds what the commands of this package depend on.
type Deps struct {
	IO         *cmdio.IOStreams
	Finder     *taskctl.Finder
	Controller *taskctl.Controller
	Images     *images.Puller
}

// actionOptions holds the options of commands that send one request to a supervisor.
type actionOptions struct {
	Deps
	json   bool
	noWait bool // only for stop and restart
}

// send sends a request to the task that query refers to and prints the result.
func (o *actionOptions) send(ctx context.Context, query, path string, request any, action taskctl.Action) error {
	v, err := o.Finder.ViewActive(query)
	if err != nil {
		return err
	}
	return o.sendTo(ctx, v, path, request, action)
}

// sendTo sends a request to a task and prints the result.
func (o *actionOptions) sendTo(ctx context.Context, v *taskdir.View, path string, request any, action taskctl.Action) error {
	action, err := o.Controller.Send(ctx, v, path, request, action)
	if err != nil {
		return err
	}
	return o.print(v, action)
}

// print prints the result of a request to a task.
func (o *actionOptions) print(v *taskdir.View, action taskctl.Action) error {
	if o.json {
		return o.IO.PrintJSON(action)
	}
	details := ""
	if action.Directory != "" {
		details = readWaitChannels(v.Dir, action.Directory)
	}
	return o.IO.Printf("%s\n%s", action, details)
}
