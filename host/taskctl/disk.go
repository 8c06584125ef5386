package taskctl

import (
	"context"
	"fmt"
	"os"
	"path/filepath"

	"github.com/dewarhq/dewar/host/launch"
	"github.com/dewarhq/dewar/sandbox/disk"
	"github.com/dewarhq/dewar/shim/client"
	"github.com/dewarhq/dewar/supervisor/machine"
	"github.com/dewarhq/dewar/taskdir"
	"github.com/dewarhq/dewar/view/taskview"
)

// minFreedBytes is the size of the deleted files that a task must hold to be restarted on a full disk.
// Servers such as MySQL and nginx always hold small ones, whose space would not last for a start.
const minFreedBytes = 32 << 20

// CheckSpace returns an error if a task is active on a disk that is too full to start it again, or
// to start its replacement.
func CheckSpace(v *taskdir.View) error {
	if !isDiskFull(v) {
		return nil
	}
	return fmt.Errorf("the disk of %s is full, so nothing could start; task %s was not stopped; %s", v.Dir, v.ID, taskview.DiskFullFix)
}

// CheckSpaceForRestart is like CheckSpace, but accepts a full disk on which the stop frees enough space.
func CheckSpaceForRestart(v *taskdir.View) error {
	err := CheckSpace(v)
	if err == nil || stopFreesSpace(v, v.Shim) {
		return nil
	}
	return fmt.Errorf(`%w, or "dewar stop %s" to stop it anyway`, err, v.ID)
}

// CheckSpaceForProcessRestart is CheckSpaceForRestart for one process. It accepts a process that is not
// running, because its restart stops nothing.
func CheckSpaceForProcessRestart(v *taskdir.View, process string) error {
	for _, p := range v.State.Processes {
		run := p.Last()
		if p.Name != process || run == nil || run.State != machine.Running {
			continue
		}
		if isDiskFull(v) && !stopFreesSpace(v, v.MainPID(run)) {
			return fmt.Errorf(`the disk of %s is full, so nothing could start; process %s was not stopped; %s, or "dewar stop %s %[2]s" to stop it anyway`,
				v.Dir, process, taskview.DiskFullFix, v.ID)
		}
	}
	return nil
}

// isDiskFull reports whether a task is active on a full disk. It writes to that disk, so it is only for
// commands that are about to stop something.
func isDiskFull(v *taskdir.View) bool {
	if v.Finished() {
		return false
	}
	return v.State.DiskFull || disk.ProbeFull(filepath.Dir(string(v.Dir)))
}

// stopFreesSpace reports whether a task is known to have space once pid and its descendants have closed
// their deleted files. That is known only for root's tasks: another user's files may merely refill the
// blocks reserved for root, or be open in a process that the user cannot see.
func stopFreesSpace(v *taskdir.View, pid int) bool {
	if os.Geteuid() != 0 || launch.CheckOwner(v.Dir) != nil {
		return false
	}
	space, err := disk.ReadSpace(string(v.Dir))
	if err != nil || !space.HasInodes() {
		return false
	}
	freed, err := disk.CountFreedByExit(pid, string(v.Dir))
	return err == nil && freed >= minFreedBytes
}

// stopUnrecorded has the shim stop a task on a read-only disk. It always returns an error: the task
// stays active in its journal, so it would be resumed after the repair.
func stopUnrecorded(ctx context.Context, v *taskdir.View, request taskdir.StopRequest) error {
	if err := launch.Shutdown(v.Dir, request); err != nil {
		return fmt.Errorf("kill task %s: %w", v.ID, WrapLaunchError(err))
	}
	ctx, cancel := context.WithTimeout(ctx, RequestTimeout)
	defer cancel()
	progress := "has stopped"
	if err := client.WaitForExit(ctx, v.Shim); err != nil {
		progress = "is still stopping"
	}
	return fmt.Errorf("the disk of task %s is read-only, so the stop cannot be recorded; the shim %s its processes; repair the file system, then stop the task again", v.ID, progress)
}
