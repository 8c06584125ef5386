package main

import (
	"errors"
	"fmt"
	"strings"

	"github.com/dewarhq/dewar/supervisor/shim"
	"github.com/dewarhq/dewar/task"
)

// read reads the settings from the arguments, the environment and a file, in this
// order of priority. The error contains all faults; the settings without faults are
// returned nevertheless.
func read(args, environ []string) (settings, error) {
	r := reader{options: make(map[string]option), said: make(map[string]bool)}
	for _, c := range chapters() {
		for _, o := range c.options {
			r.options[o.name] = o
		}
	}
	r.arguments(args)
	if r.dir == "" {
		r.dir = shim.ContainerDir(environ)
		r.contained = r.dir != ""
	}
	r.elsewhere(environ)
	return r.settings, errors.Join(r.faults...)
}

type reader struct {
	settings
	options map[string]option
	said    map[string]bool
	faults  []error
}

func (r *reader) fault(format string, args ...any) {
	r.faults = append(r.faults, fmt.Errorf(format, args...))
}

func (r *reader) arguments(args []string) {
	for ; len(args) > 0; args = args[1:] {
		name, isFlag := strings.CutPrefix(args[0], "--")
		name, value, hasValue := strings.Cut(name, "=")
		o, known := r.options[name]
		if !known {
			o, known = r.thermosOption(name)
		}
		switch {
		case !isFlag && !strings.HasPrefix(args[0], "-") && r.dir == "":
			r.dir = args[0]
			continue
		case !isFlag:
			r.fault("there is no argument %s here: say dewar-executor [options] [task directory]", task.Quote(args[0]))
			continue
		case !known:
			r.fault("there is no option --%s%s", name, r.nearest(name))
			continue
		case !hasValue && o.value == "":
			value = "true"
		case !hasValue && len(args) == 1:
			r.fault("--%s wants a value: %s", name, o.value)
			continue
		case !hasValue:
			value, args = args[1], args[1:]
		}
		r.said[o.name] = true
		r.set(o, "--"+name, value)
	}
}

func (r *reader) set(o option, as, value string) {
	if err := r.try(o, value); err != nil {
		r.fault("%s is %s: %w", as, task.Quote(value), err)
	}
}

// try sets an option. If that fails, the settings stay unchanged.
func (r *reader) try(o option, value string) error {
	before := r.settings
	err := o.set(&r.settings, value)
	if err != nil {
		r.settings = before
	}
	return err
}

func (r *reader) nearest(name string) string {
	var names []string
	for n := range r.options {
		names = append(names, n)
	}
	if n := task.Nearest(name, names); n != "" {
		return ", but there is --" + n
	}
	return ""
}
