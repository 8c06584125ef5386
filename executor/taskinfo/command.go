package taskinfo

import (
	"errors"
	"fmt"
	"path"
	"slices"
	"strings"
	"time"

	mesos "github.com/mesos/mesos-go/api/v1/lib"

	"github.com/dewarhq/dewar/task"
)

// Process is the name of the only process of a plain command.
const Process = "command"

// plainStopTimeout is the stop_timeout of a plain command. It is effectively unlimited, because
// a KILL has its own grace period, which may be days.
const plainStopTimeout = task.Duration(10 * 365 * 24 * time.Hour)

// readCommand builds a task from a plain command, which then behaves as under Mesos' own
// executors.
func (r *reader) readCommand() error {
	c := r.info.Command
	argv, err := commandArgv(c)
	if err != nil {
		return err
	}
	if err := r.checkFetched(c); err != nil {
		return err
	}
	p := task.DefaultProcess()
	p.Name, p.Argv, p.StopTimeout = Process, argv, plainStopTimeout
	p.Logger = plainLogger()
	if p.Env, err = commandEnv(c); err != nil {
		return err
	}
	if p.Checks, err = r.healthChecks(); err != nil {
		return err
	}
	t := task.DefaultTask()
	if t.Check, err = r.statusCheck(p.Env); err != nil {
		return err
	}
	t.Name, t.User, t.Processes = taskName(r.info), c.GetUser(), []task.Process{p}
	t.FinalizationWait = r.req.Grace
	t.NoNewPrivs = false // the command may use sudo
	applyLimits(&t, r.resources())
	t.FillIn()
	r.req.Launch.Task = t
	r.req.Launch.Ports, err = r.discoveryPorts()
	return err
}

// plainLogger returns a logger that writes all output to the container's stdout and stderr,
// where users expect it, and also keeps the latest 20 MB in the run's logs.
func plainLogger() task.Logger {
	return task.Logger{Destination: task.ToBoth, Mode: task.LogRotate, Rotate: task.Rotate{LogSize: 10 << 20, Backups: 1}}
}

// commandArgv returns the argv for a command.
func commandArgv(c *mesos.CommandInfo) ([]string, error) {
	program := c.GetValue()
	switch {
	case program == "":
		return nil, errors.New("the command has no value; running the default command of an image is not supported")
	case c.GetShell():
		return []string{"/bin/sh", "-c", program}, nil
	case len(c.Arguments) == 0:
		return []string{program}, nil
	}
	if name := c.Arguments[0]; name != program && path.Base(name) != path.Base(program) {
		// The first argument is argv[0], and some programs behave differently depending on it.
		return slices.Concat([]string{"/bin/bash", "-c", `exec -a "$1" -- "$0" "${@:2}"`, program}, c.Arguments), nil
	}
	return slices.Concat([]string{program}, c.Arguments[1:]), nil
}

// checkFetched rejects URIs that the agent has not fetched: it fetches only the URIs of an
// executor's command. If the TaskInfo has no executor, Dewar stands in for Mesos' own executor,
// whose command has the task's URIs.
func (r *reader) checkFetched(c *mesos.CommandInfo) error {
	if r.info.Executor == nil {
		return nil
	}
	for _, uri := range c.URIs {
		if !slices.ContainsFunc(r.info.Executor.GetCommand().GetURIs(), func(u mesos.CommandInfo_URI) bool { return u.Value == uri.Value }) {
			return fmt.Errorf("%s was not fetched, because agents fetch only the URIs of the executor's command; list the URIs there, and the files appear in the task's sandbox", task.Quote(uri.Value))
		}
	}
	return nil
}

// taskName returns the task's name, sanitized if necessary.
func taskName(info *mesos.TaskInfo) string {
	name := strings.ToValidUTF8(strings.ReplaceAll(strings.Trim(info.Name, "/"), "/", "-"), "-")
	name = strings.TrimLeft(strings.Map(replaceControl, name), ".")
	if len(name) > task.MaxName {
		name = strings.ToValidUTF8(name[:task.MaxName], "")
	}
	if task.CheckName(name) != nil {
		return Process
	}
	return name
}

func replaceControl(r rune) rune {
	if r < ' ' || r >= 0x7f && r < 0xa0 {
		return '-'
	}
	return r
}
