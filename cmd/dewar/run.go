package main

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"syscall"
	"time"

	"github.com/spf13/cobra"

	"github.com/dewarhq/dewar/internal/launch"
	"github.com/dewarhq/dewar/observer"
	"github.com/dewarhq/dewar/task"
)

func (a *app) runCommand() *cobra.Command {
	o := &orderFlags{}
	c := &cobra.Command{
		Use:   "run FILE",
		Short: "Run a task from a file, and follow it to its end",
		Long: `Run starts the task that FILE describes and follows it. On a terminal it draws
a live tree; elsewhere it writes a line for each event to stderr, and the
output of processes with destination console to stdout; with --logs also that of all
others, and no tree. With --json it writes the
journal's records to stdout, one a line, and nothing else.

INT (^C), TERM and HUP ask the task to end, with a grace of a minute; a second
one ends it at once. In the live tree arrows choose a process, l shows its log, r
restarts and s stops it, d leaves the task running, and ? names all keys.

With --detach it returns when the task is active, and prints its id. If the task does
not become active, the exit status is 111; dewar status and dewar kill still find it.

Each run is a task of its own, and the name in FILE means the newest of them. With
--replace the active task of that name ends first, in its order, if FILE has no fault.

With the --task-id of an active task it follows that task, and starts a shim if it
has none. FILE must then be what the task was launched from. With the id of a
finished task it prints the result and exits with 5. With --replace the task with
that id is ended and removed, with its logs, and the new one gets the id.

Exit status: 0 SUCCESS, 1 FAILED, 3 KILLED, 4 LOST, 5 finished before.`,
		Args: between(1, 1, "a FILE"),
		RunE: func(c *cobra.Command, args []string) error {
			if o.logs && (o.json || o.detach) {
				return misuse(errors.New("--logs cannot be used with --json or --detach; dewar logs -f shows the logs of a task that runs"))
			}
			order, err := o.order()
			if err != nil {
				return err
			}
			if order.File, err = a.parseFile(args[0], order.Bindings); err != nil {
				return err
			}
			order.Task = o.task
			return a.run(c.Context(), o, order)
		},
	}
	o.add(c, "`NAME` of one of several tasks in the file", "")
	c.Flags().BoolVar(&o.logs, "logs", false, "print what the processes write, as dewar logs does, and no live tree")
	return c
}

func (a *app) simplerunCommand() *cobra.Command {
	o := &orderFlags{}
	var cwd string
	c := &cobra.Command{
		Use:   "simplerun [flags] -- CMD…",
		Short: "Run one command as a task",
		Long: `Simplerun runs a task of one process, as run does. A CMD of one word is a line
for bash; one of several words is executed as it is. Templates are expanded.
The output of the command is shown, and also written to the task's logs.`,
		Args: atLeast(1, "a command"),
		RunE: func(c *cobra.Command, args []string) error {
			order, err := o.order()
			if err != nil {
				return err
			}
			if err := task.CheckName(o.task); err != nil {
				return misuse(fmt.Errorf("--task: %w", err))
			}
			order.Single = launch.Single(o.task, args)
			order.Single.Cwd = cwd
			return a.run(c.Context(), o, order)
		},
	}
	c.Flags().SetInterspersed(false) // flags after CMD belong to it
	c.Flags().StringVar(&cwd, "cwd", "", "`DIR` in which the command runs; default: the task's sandbox")
	o.add(c, "`NAME` of the task and of its process", "simple")
	return c
}

// run creates and starts the task, or follows the existing one with this id.
func (a *app) run(ctx context.Context, o *orderFlags, order launch.Request) error {
	root, err := a.tasksRoot()
	if err != nil {
		return err
	}
	dir, there, err := taskThere(root, order.ID)
	if err != nil {
		return err
	}
	if there && !o.replace {
		return a.runExisting(ctx, o, order, dir)
	}
	programs, err := a.programs()
	if err != nil {
		return err
	}
	if err := launch.EnterScope(ctx, order.Isolation); err != nil {
		a.detail("%v", err)
	}
	l, warnings, err := launch.Prepare(order, time.Now())
	if system := (*launch.SystemError)(nil); err != nil && !errors.As(err, &system) {
		err = misuse(err)
	}
	if err != nil {
		return err
	}
	a.warn(warnings)
	if err := launch.UseImages(&l, order, func(name string) (task.Image, error) { return a.imageFor(ctx, name) }); err != nil {
		return err
	}
	if err := checkIsolation(l.Task, programs); err != nil {
		return err
	}
	outliveReaders()
	if l.Groups == task.NoGroups && order.Isolation != launch.IsolationNone {
		a.note("no control groups here, so limits are not enforced: %s", l.GroupsWhy)
	}
	if l.Task.Announce != nil {
		a.note("this task is not announced: only an executor of Mesos does that")
	}
	if o.replace {
		if err := a.replace(ctx, root, order.ID, l.Task.Name); err != nil {
			return err
		}
	}
	dir, err = launch.Make(root, l)
	if errors.Is(err, launch.ErrExists) { // another program was faster
		return a.runExisting(ctx, o, order, task.Dir(filepath.Join(root, l.ID)))
	}
	if err != nil {
		return err
	}
	if err := launch.Start(dir, programs); err != nil {
		return errors.Join(err, os.RemoveAll(string(dir)))
	}
	a.detail("%s keeps %s", programs.Shim, dir)
	return a.begun(ctx, o, order, l, dir)
}

// taskThere reports whether a task with this id exists. It returns false for an empty
// id.
func taskThere(root, id string) (task.Dir, bool, error) {
	if id == "" {
		return "", false, nil
	}
	if err := task.CheckID(id); err != nil {
		return "", false, misuse(err)
	}
	dir := task.Dir(filepath.Join(root, id))
	_, err := os.Lstat(string(dir))
	if err != nil && !errors.Is(err, fs.ErrNotExist) && !errors.Is(err, syscall.ENOTDIR) {
		return "", false, fmt.Errorf("look for a task of that id: %w", err)
	}
	return dir, err == nil, nil
}

// begun prints which task was started and follows it; with --detach it only waits
// until the task is active.
func (a *app) begun(ctx context.Context, o *orderFlags, order launch.Request, l task.Launch, dir task.Dir) error {
	if o.detach {
		if err := awaitActive(ctx, dir); err != nil {
			return err
		}
		return a.announce(l, dir, order.Ports, o)
	}
	if err := a.announce(l, dir, order.Ports, o); err != nil {
		return err
	}
	return a.follow(ctx, dir, false, o)
}

// warn prints warnings to stderr.
func (a *app) warn(warnings []string) {
	for _, w := range warnings {
		a.note("%s", w)
	}
}

// announcement is what `dewar run --detach --json` prints.
type announcement struct {
	ID        string         `json:"id"`
	Directory string         `json:"directory"`
	Ports     map[string]int `json:"ports"`
}

// announce prints the task's id and the ports that the kernel chose.
func (a *app) announce(l task.Launch, dir task.Dir, given map[string]int, o *orderFlags) error {
	switch {
	case o.detach && o.json:
		return a.json(announcement{l.ID, string(dir), l.Ports})
	case o.json:
		return nil
	}
	if !o.detach {
		a.note("task %s, directory %s", l.ID, dir)
	}
	for _, name := range slices.Sorted(maps.Keys(l.Ports)) {
		if given[name] == 0 {
			a.note("port %s = %d", name, l.Ports[name])
		}
	}
	if o.detach {
		return a.print("%s\n", l.ID)
	}
	return nil
}

// runExisting handles `run` with the id of an existing task.
func (a *app) runExisting(ctx context.Context, o *orderFlags, order launch.Request, dir task.Dir) error {
	v, err := readTask(dir)
	if err != nil {
		return err
	}
	if err := over(v); err != nil {
		return held(fmt.Errorf("%w; to start it anew: %s", err, a.withReplace()))
	}
	if v.Quarantine != nil {
		return fmt.Errorf("task %s is in quarantine: %w; nothing but a kill is possible: dewar kill %s", v.ID, v.Quarantine, v.ID)
	}
	if err := a.same(order, v); err != nil {
		return misuse(err)
	}
	if v.Shim == 0 && v.Supervisor == 0 {
		if err := a.shimStarter(ctx, dir)(); err != nil {
			return a.heldIfEnded(err)
		}
	}
	if o.detach {
		if err := awaitActive(ctx, dir); err != nil {
			return err
		}
		return a.announce(*v.Launch, dir, v.Launch.Ports, o)
	}
	return a.follow(ctx, dir, true, o)
}

// same returns nil if the task was launched from an equal order.
func (a *app) same(order launch.Request, v *observer.View) error {
	diff, warnings, err := launch.Compare(order, *v.Launch)
	a.warn(warnings)
	if err != nil || len(diff) == 0 {
		return err
	}
	what := "what is asked for"
	if order.File != nil {
		what = order.File.Name
	}
	return fmt.Errorf("task %s is active, and %s is not what it was launched from:\n  %s\nto end it and start the new one: %s", v.ID, what, strings.Join(diff, "\n  "), a.withReplace())
}

// heldIfEnded sets the exit status of an error that means that the task has already
// ended.
func (a *app) heldIfEnded(err error) error {
	if finished := (*errOver)(nil); errors.As(err, &finished) {
		return held(err)
	}
	return err
}
