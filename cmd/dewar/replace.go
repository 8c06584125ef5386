package main

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"path/filepath"
	"slices"

	"github.com/spf13/cobra"

	"github.com/dewarhq/dewar/internal/launch"
	"github.com/dewarhq/dewar/observer"
	"github.com/dewarhq/dewar/supervisor/control"
	"github.com/dewarhq/dewar/task"
)

// replace makes room for a new task: it ends and removes the task with the given id. If
// no id was given, it ends the active task of this name.
func (a *app) replace(ctx context.Context, root, id, name string) error {
	dir, there, err := taskThere(root, id)
	if id == "" {
		dir, err = observer.Places{Root: root}.Active(name)
		there = dir != ""
		if several := (*observer.NotFound)(nil); errors.As(err, &several) {
			err = misuse(fmt.Errorf("%w; end one of them, or both, with dewar kill", err))
		}
	}
	if err != nil || !there {
		return err
	}
	if err := a.end(ctx, &killFlags{reason: "it is replaced"}, dir); err != nil || id == "" {
		return err
	}
	return a.remove(ctx, dir)
}

// end ends a task in its order, and waits for that. What it prints is a remark and not
// the command's output.
func (a *app) end(ctx context.Context, k *killFlags, dir task.Dir) error {
	k.grace = span(control.DefaultGrace)
	remark := *a
	remark.out = a.err
	return remark.killAll(ctx, k, []task.Dir{dir})
}

// withReplace returns the command line of run or simplerun with --replace.
func (a *app) withReplace() string {
	verb := slices.IndexFunc(a.args, func(word string) bool { return word == "run" || word == "simplerun" })
	return "dewar " + commandLine(slices.Insert(slices.Clone(a.args), verb+1, "--replace"))
}

func (a *app) rmCommand() *cobra.Command {
	return &cobra.Command{
		Use:   "rm TASK…",
		Short: "Remove finished tasks, with their logs",
		Long: `Rm removes the directories of finished tasks. It prints the id of each. Tasks that
are active stay, and so do those of a Mesos agent, which removes them itself.`,
		Args: atLeast(1, "TASK…"),
		RunE: func(c *cobra.Command, args []string) error {
			dirs, err := a.findAllActive(args)
			if err != nil {
				return err
			}
			var errs []error
			for _, dir := range dirs {
				err := a.remove(c.Context(), dir)
				if err == nil {
					err = a.print("removed %s\n", filepath.Base(string(dir)))
				}
				errs = append(errs, err)
			}
			return errors.Join(errs...)
		},
	}
}

// remove removes the directory of a finished task.
func (a *app) remove(ctx context.Context, dir task.Dir) error {
	v, err := readTask(dir)
	switch {
	case err != nil:
		return err
	case v.Container != nil:
		return held(fmt.Errorf("remove task %s: it belongs to a Mesos agent, which removes it itself", v.ID))
	case !v.Over():
		return held(fmt.Errorf("remove task %s: it has not ended; dewar kill %s ends it", v.ID, v.ID))
	}
	if err := a.dismissKeepers(ctx, dir); err != nil {
		return err
	}
	err = launch.Remove(filepath.Dir(string(dir)), v.ID, stillOver)
	if errors.Is(err, fs.ErrNotExist) {
		return nil // another program was faster
	}
	return err
}

// dismissKeepers waits for the shim and the supervisor of a finished task. A supervisor that
// stays is still trying to notify people, and is asked to give that up.
func (a *app) dismissKeepers(ctx context.Context, dir task.Dir) error {
	if err := a.awaitKeepers(ctx, dir); err != nil {
		return err
	}
	asking, cancel := context.WithTimeout(ctx, endTimeout)
	defer cancel()
	if err := control.Do(asking, dir, control.PathKill, control.Kill{}, nil); err != nil && !errors.Is(err, control.ErrNoSupervisor) {
		a.detail("%v", err) // the task is over, so the kill itself is refused
	}
	return a.awaitKeepers(ctx, dir)
}
