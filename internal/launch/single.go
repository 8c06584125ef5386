package launch

import (
	"errors"
	"fmt"
	"maps"
	"slices"

	"github.com/dewarhq/dewar/task"
)

// Single returns a task with one process. A command of one word is run by the shell; one of several
// words is executed directly.
func Single(name string, command []string) task.Task {
	p := task.DefaultProcess()
	p.Name = name
	p.Logger.Destination = task.ToBoth // a user who runs one command wants to see its output
	if len(command) == 1 {
		p.Cmdline = command[0]
	} else {
		p.Argv = command
	}
	t := task.DefaultTask()
	t.Name, t.Processes = name, []task.Process{p}
	t.FillIn()
	return t
}

// words returns the texts of a single task that may contain templates.
func (o *Request) words() []string {
	p := o.Single.Processes[0]
	if p.Cmdline != "" {
		return []string{p.Cmdline}
	}
	return p.Argv
}

// singlePorts returns the names of the ports that a single task's templates use.
func (o *Request) singlePorts() []string {
	var ports []string
	for _, word := range o.words() {
		_, unbound := task.Bindings(o.Bindings).Expand(word)
		for _, u := range unbound {
			if port := task.PortOf(u.Variable); port != "" {
				ports = append(ports, port)
			}
		}
	}
	return ports
}

func (o *Request) bindSingle(all task.Bindings) (t task.Task, named []string, err error) {
	t = o.Single
	p := t.Processes[0]
	var errs []error
	expand := func(text string) string {
		if _, err := task.CheckNesting(text); err != nil {
			errs = append(errs, fmt.Errorf("the command: %w", err))
			return text
		}
		named = slices.AppendSeq(named, maps.Keys(all.Variables(text)))
		text, unbound := all.Expand(text)
		for _, u := range unbound {
			errs = append(errs, fmt.Errorf("the command: %s", u.Reason))
		}
		return text
	}
	p.Cmdline = expand(p.Cmdline)
	argv := make([]string, len(p.Argv))
	for i, word := range p.Argv {
		argv[i] = expand(word)
	}
	if len(argv) > 0 {
		p.Argv = argv
	}
	t.Processes = []task.Process{p}
	return t, named, errors.Join(append(errs, t.Validate().Err())...)
}
