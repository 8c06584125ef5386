package taskcmd

import (
	"context"
	"errors"
	"os"
	"path/filepath"
	"slices"
	"time"

	"github.com/spf13/cobra"

	"github.com/dewarhq/dewar/cli/cmdutil"
	"github.com/dewarhq/dewar/host/cmdio"
	"github.com/dewarhq/dewar/host/deploy"
	"github.com/dewarhq/dewar/host/launch"
	"github.com/dewarhq/dewar/host/taskctl"
	"github.com/dewarhq/dewar/host/worker"
	"github.com/dewarhq/dewar/taskdir"
)

type resumeOptions struct {
	Deps
	all  bool
	boot bool
	json bool
}

// NewResumeCommand returns "dewar resume".
func NewResumeCommand(deps Deps) *cobra.Command {
	opts := &resumeOptions{Deps: deps}
	cmd := &cobra.Command{
		Use:   "resume TASK... | --all | --boot",
		Short: "Resume tasks after a reboot or crash",
		Long: `Continue unfinished tasks that have lost their shim and supervisor, for example in a reboot,
and wait for the supervisors to respond.

Interrupted runs become LOST, which is not a failure. Tasks stopped by a host shutdown start
from the beginning. A replacement that was interrupted before its new task was ready is undone.
If the disk is too full for that, the command fails, and the task starts when there is space.

With --all, tasks of other users are listed and skipped. With --boot, resume all tasks
that were running when the host went down, except those started by a systemd service.
dewar-resume.service runs this at boot.`,
		Example: "  dewar resume --all",
		RunE:    func(cmd *cobra.Command, args []string) error { return opts.run(cmd.Context(), args) },
	}
	cmd.Flags().BoolVar(&opts.all, "all", false, "resume all unfinished tasks")
	cmd.Flags().BoolVar(&opts.boot, "boot", false, "resume the tasks that were running when the host went down")
	cmdutil.AddJSONFlag(cmd, &opts.json)
	return cmd
}

func (o *resumeOptions) run(ctx context.Context, queries []string) error {
	switch named := len(queries) > 0; {
	case named && !o.all && !o.boot:
		return o.resumeNamed(ctx, queries)
	case o.all && !named && !o.boot:
		return o.resumeSelected(ctx, o.isResumable, taskctl.RequestTimeout)
	case o.boot && !named && !o.all:
		return worker.Call(o.IO, BootOperation, &Boot{RootFlag: o.Finder.Root, JSON: o.json}, nil)
	}
	return cmdio.UsageError(errors.New("resume requires exactly one of TASK..., --all or --boot"))
}

// BootOperation is the name by which a worker knows Boot.
const BootOperation = "resume"

// Boot is "dewar resume --boot". It runs in a worker because it enters the scope of each task. The
// command stays in its service, so that systemd's journal attributes the output to that.
type Boot struct {
	RootFlag string
	JSON     bool
}

// Run resumes the tasks that were running when the host went down.
func (b *Boot) Run(ctx context.Context, streams *cmdio.IOStreams) (any, error) {
	if err := launch.RequireScopes(); err != nil {
		return nil, err
	}
	o := &resumeOptions{boot: true, json: b.JSON, Deps: Deps{
		IO:         streams,
		Finder:     &taskctl.Finder{Root: b.RootFlag, Getenv: os.Getenv},
		Controller: &taskctl.Controller{IO: streams, Getenv: os.Getenv},
	}}
	return nil, o.resumeSelected(ctx, o.isInterruptedByReboot, taskctl.BootTimeout)
}

// resumeNamed resumes tasks. For the new task of an interrupted replacement, it resumes the old one.
func (o *resumeOptions) resumeNamed(ctx context.Context, queries []string) error {
	dirs, err := o.Finder.FindAllActive(queries)
	if err != nil {
		return err
	}
	deferred := &DeferredResume{}
	for i, dir := range dirs {
		for _, u := range deploy.InterruptedReplacements(o.IO, filepath.Dir(string(dir))) {
			if !u.Concerns(dir) {
				continue
			}
			if err := undoInterrupted(ctx, o.Controller, u); err != nil {
				err = deferred.addUndo(u, err)
				return errors.Join(err, deferred.start(o.IO))
			}
			if _, err := os.Lstat(string(u.PreviousDir())); err == nil { // a user may have removed it
				dirs[i] = u.PreviousDir()
			}
		}
		o.Controller.WarnIfNested(filepath.Base(string(dirs[i])))
	}
	errs := o.Controller.ResumeAll(ctx, dirs, taskctl.RequestTimeout, o.json)
	for i, dir := range dirs {
		errs[i] = deferred.addTask(dir, errs[i])
	}
	errs = append(errs, deferred.start(o.IO))
	return errors.Join(errs...)
}

// resumeSelected undoes all interrupted replacements, and then resumes the selected tasks.
func (o *resumeOptions) resumeSelected(ctx context.Context, selects func(*taskdir.View) bool, timeout time.Duration) error {
	root, err := o.Finder.RootDir()
	if err != nil {
		return err
	}
	undos := deploy.InterruptedReplacements(o.IO, root)
	undoErrs := cmdio.Parallel(len(undos), func(i int) error { return undoInterrupted(ctx, o.Controller, undos[i]) })
	views, err := o.Finder.ListStandalone()
	if err != nil {
		return err
	}
	var selected []*taskdir.View
	for _, v := range views {
		if v.Unresumable != nil {
			o.IO.Logf("skipped: task %s cannot be resumed: %v", v.ID, v.Unresumable)
		}
		if selects(v) {
			o.Controller.WarnIfNested(v.ID)
			selected = append(selected, v)
		}
	}
	errs := o.Controller.ResumeUnlessReplaced(ctx, selected, timeout, o.json)
	deferred := &DeferredResume{AtBoot: o.boot}
	for i, v := range selected {
		// An undo that has failed still decides which of its two tasks runs.
		isUndecided := slices.ContainsFunc(undos, func(u *launch.Undo) bool { return u.Concerns(v.Dir) && u.Exists() })
		if !isUndecided {
			errs[i] = deferred.addTask(v.Dir, errs[i])
		}
	}
	for i, u := range undos {
		undoErrs[i] = deferred.addUndo(u, undoErrs[i])
	}
	errs = append(errs, deferred.start(o.IO))
	return errors.Join(append(undoErrs, errs...)...)
}

// undoInterrupted calls deploy.UndoInterrupted under the lock of the name.
func undoInterrupted(ctx context.Context, c *taskctl.Controller, u *launch.Undo) error {
	defer c.LockNameIfPossible(filepath.Dir(u.Path), u.Name, u.Previous)()
	return deploy.UndoInterrupted(ctx, c, u)
}

func (o *resumeOptions) isResumable(v *taskdir.View) bool {
	if !v.Unsupervised() && !v.State.EndedByShutdown() {
		return false
	}
	if ownerErr, ok := errors.AsType[*launch.OwnerError](launch.CheckOwner(v.Dir)); ok {
		o.IO.Logf("skipped: %v", ownerErr)
		return false
	}
	return true
}

// isInterruptedByReboot reports whether a task was running when the host went down, cleanly or not,
// unless a systemd service will restart it.
func (o *resumeOptions) isInterruptedByReboot(v *taskdir.View) bool {
	interrupted := v.State.EndedByShutdown() || (v.Unsupervised() && v.Rebooted)
	if !interrupted || launch.CheckOwner(v.Dir) != nil {
		return false
	}
	if service := launch.ServiceOf(v.Cgroups); service != "" {
		o.IO.Logf("skipped: task %s is managed by %s", v.ID, service)
		return false
	}
	return true
}
