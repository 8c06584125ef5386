package main

import (
	"errors"
	"fmt"
	"os"
	"strconv"
	"strings"

	"github.com/spf13/cobra"

	"github.com/dewarhq/dewar/internal/aurora"
	"github.com/dewarhq/dewar/internal/launch"
	"github.com/dewarhq/dewar/task"
	"github.com/dewarhq/dewar/task/file"
)

// orderFlags holds the flags that run and simplerun share.
type orderFlags struct {
	id       string
	task     string
	ports    []string
	bindings []string
	user     string
	preserve bool
	detach   bool
	replace  bool
	sync     bool
	json     bool
	logs     bool

	isolation isolation
}

func (o *orderFlags) add(c *cobra.Command, taskUsage, taskDefault string) {
	f := c.Flags()
	f.StringVar(&o.id, "task-id", "", "`ID` of the task; default: <name>-<date>-<time>-<4 random>")
	f.StringVar(&o.task, "task", taskDefault, taskUsage)
	f.StringArrayVar(&o.ports, "port", nil, "`NAME=NUMBER` of a port, as http=8080; a port that is not given gets a free number")
	f.StringArrayVar(&o.bindings, "bind", nil, "`NAME=VALUE` of a template variable, as profile.size=3")
	f.StringVar(&o.user, "user", "", "`USER` that the processes run as; default: as the task says, else you")
	f.BoolVar(&o.preserve, "preserve-env", false, "pass your environment on to the processes")
	f.BoolVar(&o.detach, "detach", false, "start the task, print its id when it is active, and return")
	f.BoolVar(&o.replace, "replace", false, "first end the active task of the same name, in its order; with --task-id, end and remove the task with that id")
	f.BoolVar(&o.sync, "sync", false, "sync every record of the journal to disk, so that it also survives a crash of the machine")
	o.isolation = isolation(launch.IsolationAuto)
	f.Var(&o.isolation, "isolation", "auto: use control groups if possible; cgroup: fail without them; none: enforce no limits")
	jsonFlag(c, &o.json)
}

// order converts the flags to a launch.Request. The error contains all faults.
func (o *orderFlags) order() (launch.Request, error) {
	ports, err1 := parsePorts(o.ports)
	bindings, err2 := parseBindings(o.bindings)
	if err := errors.Join(err1, err2); err != nil {
		return launch.Request{}, misuse(err)
	}
	out := launch.Request{ID: o.id, Ports: ports, Bindings: bindings, User: o.user, Sync: o.sync, Isolation: launch.Isolation(o.isolation)}
	if o.preserve {
		out.BaseEnv = environment(os.Environ())
	}
	return out, nil
}

func parsePorts(given []string) (map[string]int, error) {
	ports := map[string]int{}
	var errs []error
	for _, g := range given {
		name, text, found := strings.Cut(g, "=")
		number, err := strconv.Atoi(text)
		switch {
		case !found || name == "":
			errs = append(errs, fmt.Errorf("--port %s: write NAME=NUMBER, as http=8080", task.Quote(g)))
		case err != nil || number < 1 || number > 65535:
			errs = append(errs, fmt.Errorf("--port %s: %s is not a port: a number from 1 to 65535", task.Quote(g), task.Quote(text)))
		case ports[name] != 0:
			errs = append(errs, fmt.Errorf("--port %s: the port was given before", task.Quote(g)))
		default:
			ports[name] = number
		}
	}
	return ports, errors.Join(errs...)
}

func parseBindings(given []string) (map[string]string, error) {
	bindings := map[string]string{}
	var errs []error
	for _, g := range given {
		name, value, found := strings.Cut(g, "=")
		_, twice := bindings[name]
		_, nested := task.CheckNesting(value)
		switch err := task.CheckBinding(name); {
		case !found:
			errs = append(errs, fmt.Errorf("--bind %s: write NAME=VALUE", task.Quote(g)))
		case err != nil:
			errs = append(errs, fmt.Errorf("--bind %s: %w", task.Quote(g), err))
		case twice:
			errs = append(errs, fmt.Errorf("--bind %s: the name was bound before", task.Quote(g)))
		case nested != nil:
			errs = append(errs, fmt.Errorf("--bind %s: %w", task.Quote(g), nested))
		default:
			bindings[name] = value
		}
	}
	return bindings, errors.Join(errs...)
}

func environment(list []string) map[string]string {
	env := make(map[string]string, len(list))
	for _, e := range list {
		if name, value, ok := strings.Cut(e, "="); ok && name != "" {
			env[name] = value
		}
	}
	return env
}

// parseFile reads a task file.
func (a *app) parseFile(path string, bindings map[string]string) (*file.File, error) {
	text, err := os.ReadFile(path)
	if err != nil {
		return nil, misuse(fmt.Errorf("read the task's file: %w", err))
	}
	f, err := a.parse(path, text, bindings)
	if err != nil {
		return nil, misuse(err)
	}
	return f, nil
}

// parse is parseFile for a file whose text is known. Python runs those of Aurora's, and binds
// them by Aurora's rules.
func (a *app) parse(path string, text []byte, bindings map[string]string) (f *file.File, err error) {
	if a.former != nil && a.former.JSON {
		f, err = file.ParseAurora(path, text, nil)
	} else if file.IsPython(path, text) {
		python := aurora.Python{Program: a.env("DEWAR_PYTHON"), Out: a.err}
		f, err = python.Read(path, bindings)
	} else {
		f, err = file.Parse(path, text)
	}
	if err != nil {
		return nil, err
	}
	f.ReadFile = os.ReadFile
	return f, nil
}
