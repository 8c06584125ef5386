package hostcmd

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"github.com/dewarhq/dewar/cli/cmdutil"
	"github.com/dewarhq/dewar/host/cmdio"
	"github.com/dewarhq/dewar/host/launch"
	"github.com/dewarhq/dewar/host/taskctl"
	"github.com/dewarhq/dewar/internal/filelock"
	"github.com/dewarhq/dewar/internal/text"
	"github.com/dewarhq/dewar/sandbox/disk"
	"github.com/dewarhq/dewar/sandbox/image"
	"github.com/dewarhq/dewar/sandbox/mounts"
	"github.com/dewarhq/dewar/shim/client"
	"github.com/dewarhq/dewar/supervisor/claim"
	"github.com/dewarhq/dewar/task"
	"github.com/dewarhq/dewar/taskdir"
	"github.com/dewarhq/dewar/view/format"
)

const defaultMaxAge = 14 * 24 * time.Hour

// gcResult is the output of "dewar gc --json" for one task, directory or image.
type gcResult struct {
	launch.ExpiredTask
	Removed bool `json:"removed"` // false with --dry-run
}

type gcOptions struct {
	io         *cmdio.IOStreams
	finder     *taskctl.Finder
	controller *taskctl.Controller

	policy launch.RetentionPolicy
	dryRun bool
	json   bool
}

// NewGCCommand returns "dewar gc".
func NewGCCommand(streams *cmdio.IOStreams, finder *taskctl.Finder, controller *taskctl.Controller) *cobra.Command {
	opts := &gcOptions{io: streams, finder: finder, controller: controller, policy: launch.RetentionPolicy{Age: defaultMaxAge}}
	cmd := &cobra.Command{
		Use:   "gc",
		Short: "Remove old finished tasks and unused images",
		Long: `Remove finished tasks that exceed the age, count or total size limit, oldest first. Also
remove incomplete task directories, unused images pulled more than --max-age ago, and cached
artifacts unused for as long. The artifacts of active tasks are kept. Those that no remaining
task has are also removed if they do not fit into --max-size.

Tasks that are active, wait to be resumed or are in an unknown state are kept, as are those
that still have a shim or supervisor.
Mesos tasks are removed by the agent; this command only stops orphaned ones, and removes
the cgroups and sockets that killed containers have left.`,
		Example: `  dewar gc --max-age 7d
  dewar gc --max-size 10GB --dry-run`,
		Args: cmdutil.NoArgs,
		RunE: func(cmd *cobra.Command, _ []string) error { return opts.run(cmd.Context()) },
	}
	flags := cmd.Flags()
	flags.Var((*cmdio.Duration)(&opts.policy.Age), "max-age", "remove tasks that finished more than `DURATION` ago, such as 36h or 14d; 0 means no limit")
	flags.IntVar(&opts.policy.Count, "max-count", 0, "keep at most `N` finished tasks; 0 means no limit")
	flags.Var((*cmdio.Size)(&opts.policy.Size), "max-size", "limit the total size of finished tasks and unused artifacts, not counting images, to `SIZE`, such as 10GB; 0 means no limit")
	flags.BoolVarP(&opts.dryRun, "dry-run", "n", false, "list what would be removed without removing it")
	cmdutil.AddJSONFlag(cmd, &opts.json)
	return cmd
}

func (o *gcOptions) run(ctx context.Context) error {
	if o.policy.Count < 0 {
		return cmdio.UsageError(errors.New("--max-count must not be negative"))
	}
	root, err := o.finder.RootDir()
	if err != nil {
		return err
	}
	candidates, err := o.finishedTasks(ctx, root)
	if err != nil {
		return err
	}
	now := time.Now()
	errs := []error{o.stopOrphans(ctx), o.removeMesosLeftovers(ctx)}
	var keptBytes int64
	for _, t := range candidates {
		keptBytes += t.Size
	}
	removedIDs := make(map[string]bool)
	for _, expired := range launch.SelectExpired(candidates, o.policy, now) {
		keptBytes -= expired.Size
		removedIDs[expired.ID] = true
		errs = append(errs, o.removeTask(root, expired, now))
	}
	errs = append(errs, o.removePartialDirs(root, now), o.removeImages(root, now), o.removeArtifacts(now, keptBytes, removedIDs))
	return errors.Join(errs...)
}

// finishedTasks returns the tasks that may be removed. Unless this is a dry run, it also
// removes their remaining cgroups.
func (o *gcOptions) finishedTasks(ctx context.Context, root string) ([]launch.FinishedTask, error) {
	views, err := o.finder.ListStandalone()
	if err != nil {
		return nil, err
	}
	undos, _ := launch.ListUndos(root) // removePartialDirs reports the error
	var finished []launch.FinishedTask
	for _, v := range views {
		neededForUndo := slices.ContainsFunc(undos, func(u *launch.Undo) bool { return u.Concerns(v.Dir) })
		if !v.Finished() || v.Shim != 0 || v.Supervisor != 0 || neededForUndo {
			continue
		}
		if v.Unresumable != nil {
			continue // a repair, or a newer release, can still resume it
		}
		if !o.dryRun {
			o.controller.RemoveCgroups(ctx, v.Dir)
		}
		if v.State.EndedByShutdown() {
			continue // it waits to be resumed
		}
		usage, err := disk.Count(ctx, string(v.Dir))
		switch {
		case ctx.Err() != nil:
			return nil, context.Cause(ctx)
		case errors.Is(err, fs.ErrNotExist), errors.Is(err, fs.ErrPermission):
			o.io.Debugf("%v", err) // removed concurrently, or another user's
			continue
		case err != nil:
			o.io.Logf("warning: skipped task %s: %v", v.ID, err)
			continue
		}
		finished = append(finished, launch.FinishedTask{ID: v.ID, Ended: time.Unix(0, v.State.Since.Wall), Size: usage.Bytes})
	}
	return finished, nil
}

func (o *gcOptions) removeTask(root string, t launch.ExpiredTask, now time.Time) error {
	if !o.dryRun {
		err := taskctl.RemoveExpired(root, t.ID)
		if locked, ok := errors.AsType[*filelock.HeldError](err); ok {
			o.io.Debugf("skipped: task %s is in use by process %d", t.ID, locked.Pid)
			return nil
		}
		if errors.Is(err, fs.ErrNotExist) || errors.Is(err, taskctl.ErrAwaitsResume) {
			return nil // another command has removed or reinstated it meanwhile
		}
		if err != nil {
			return err
		}
	} else if err := mounts.CheckNone(filepath.Join(root, t.ID)); err != nil {
		return o.printKept(t.ID, err)
	}
	return o.print(t, fmt.Sprintf(" (%s, finished %s ago)", format.Size(t.Size), format.Duration(now.Sub(t.Ended))))
}

// stopOrphans stops the processes of Mesos tasks that have no shim or supervisor.
func (o *gcOptions) stopOrphans(ctx context.Context) error {
	orphans, findErr := o.finder.Orphans(ctx)
	reasons := make([]string, len(orphans))
	for i, orphan := range orphans {
		reasons[i] = "orphaned: " + text.Printable(orphan.Processes())
	}
	errs := make([]error, len(orphans))
	if !o.dryRun {
		errs = taskctl.StopOrphans(ctx, orphans)
	}
	for i, orphan := range orphans {
		if errs[i] == nil {
			errs[i] = o.printOther("processes of "+orphan.ID, reasons[i])
		}
	}
	return errors.Join(append(errs, findErr)...)
}

// removeMesosLeftovers removes the cgroups, sockets and shared memory of finished Mesos tasks. An executor
// that is killed with its container leaves cgroups in hierarchies that the agent does not manage.
func (o *gcOptions) removeMesosLeftovers(ctx context.Context) error {
	if o.dryRun {
		return nil
	}
	locations, err := o.finder.Locations()
	if err != nil {
		return err
	}
	refs, err := taskdir.Locations{Mesos: locations.Mesos}.Tasks()
	for _, ref := range refs {
		if !ref.Hidden {
			o.controller.RemoveCgroups(ctx, ref.Dir)
			o.removeNotifyDir(ref.Dir)
		}
	}
	return errors.Join(err, claim.RemoveAbandonedShm(""))
}

// removeNotifyDir removes the directory of notify sockets that the shim of a killed container has left. No
// other shim can use it later, because a container is never resumed. Like the container's cgroups, the
// sockets are found through its sandbox, and so only until the agent has removed that.
func (o *gcOptions) removeNotifyDir(dir task.Dir) {
	v, err := taskdir.Read(dir)
	if err != nil || !v.Finished() || v.Shim != 0 {
		return
	}
	// Its name derives from the path that the agent gave the shim, which may lack the symlinks of dir.
	paths := []task.Dir{dir}
	if resolved, err := filepath.EvalSymlinks(string(dir)); err == nil && resolved != string(dir) {
		paths = append(paths, task.Dir(resolved))
	}
	for _, path := range paths {
		if err := client.RemoveNotify(path); err != nil {
			o.io.Debugf("%v", err)
		}
	}
}

// removePartialDirs removes directories whose creation or removal was interrupted.
func (o *gcOptions) removePartialDirs(root string, now time.Time) error {
	names, err := launch.ListPartial(root, now)
	errs := []error{err}
	for _, name := range names {
		if !o.dryRun {
			if err := launch.RemovePartial(root, name); err != nil {
				errs = append(errs, err)
				continue
			}
		} else if err := mounts.CheckNone(filepath.Join(root, name)); err != nil {
			errs = append(errs, o.printKept(name, err))
			continue
		}
		errs = append(errs, o.printOther(name, "incomplete task directory"))
	}
	return errors.Join(errs...)
}

// removeImages removes the images that are older than the age limit and that no task on this
// host refers to.
func (o *gcOptions) removeImages(root string, now time.Time) error {
	if o.policy.Age == 0 {
		return nil
	}
	unlock := launch.LockSwitch(root) // a replacement renames tasks
	views, err := o.finder.List()
	views = append(views, launch.ListSetAside(root)...)
	unlock()
	if err != nil {
		return err
	}
	inUse := map[string]bool{}
	for _, v := range views {
		if v.Launch == nil { // an unreadable task could be using any image
			return nil
		}
		for _, img := range v.Launch.Images {
			inUse[img.Path] = true
		}
	}
	removed, err := image.DefaultStore().Collect(o.dryRun, func(img image.Image) bool {
		return inUse[img.Path()] || now.Sub(img.Pulled) < o.policy.Age
	})
	if errors.Is(err, image.ErrPulling) {
		o.io.Debugf("skipped images: %v", err)
		return nil
	}
	errs := []error{err}
	for _, img := range removed {
		errs = append(errs, o.printOther("image "+strings.Join(append(img.Names, img.ID), " "), "not used by any task"))
	}
	return errors.Join(errs...)
}

// printKept reports, in a dry run, why a directory could not be removed.
func (o *gcOptions) printKept(name string, cause error) error {
	if o.json { // each object stands for a removal
		o.io.Logf("would keep %s: %v", name, cause)
		return nil
	}
	return o.io.Printf("would keep %s: %v\n", name, cause)
}

// printOther reports the removal of something other than a finished task.
func (o *gcOptions) printOther(name, reason string) error {
	return o.print(launch.ExpiredTask{FinishedTask: launch.FinishedTask{ID: name}, Reason: reason}, "")
}

func (o *gcOptions) print(t launch.ExpiredTask, details string) error {
	if o.json {
		return o.io.PrintJSON(gcResult{t, !o.dryRun})
	}
	verb := "removed"
	if o.dryRun {
		verb = "would remove"
	}
	return o.io.Printf("%s %s%s: %s\n", verb, t.ID, details, t.Reason)
}
