package launch

import (
	"errors"
	"fmt"
	"maps"
	"slices"

	"github.com/dewarhq/dewar/task"
)

// SingleProcessTask returns a task with one process. A one-word command is run by the shell; a longer one
// is executed directly.
func SingleProcessTask(name string, command []string) task.Task {
	p := task.DefaultProcess()
	p.Name = name
	if len(command) == 1 {
		p.Cmdline = command[0]
	} else {
		p.Argv = command
	}
	t := task.DefaultTask()
	t.Name = name
	t.Processes = []task.Process{p}
	t.FillIn()
	return t
}

// commandWords returns the strings of a single task that may contain templates.
func (r *Request) commandWords() []string {
	p := r.Single.Processes[0]
	if p.Cmdline != "" {
		return []string{p.Cmdline}
	}
	return p.Argv
}

// inspectSingle is inspect for a task without a file.
func (r *Request) inspectSingle() requestInfo {
	info := requestInfo{draft: r.Single}
	for _, word := range r.commandWords() {
		_, unbound := task.Bindings(r.Bindings).WithShortNames(word).Expand(word)
		for _, u := range unbound {
			if port := task.PortOf(u.Variable); port != "" {
				info.freePorts = append(info.freePorts, port)
			}
			if u.Variable == task.SandboxVariable {
				info.needsSandbox = true
			}
		}
	}
	return info
}

func (r *Request) bindSingle(bindings task.Bindings) (t task.Task, used []string, err error) {
	t = r.Single
	p := t.Processes[0]
	var errs []error
	expand := func(text string) string {
		if _, err := task.CheckNesting(text); err != nil {
			errs = append(errs, fmt.Errorf("invalid command: %w", err))
			return text
		}
		bindings := bindings.WithShortNames(text)
		used = slices.AppendSeq(used, maps.Keys(bindings.Variables(text)))
		text, unbound := bindings.Expand(text)
		for _, u := range unbound {
			errs = append(errs, fmt.Errorf("invalid command: %s", u.Reason))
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
	return t, used, errors.Join(append(errs, t.Validate().Err())...)
}
