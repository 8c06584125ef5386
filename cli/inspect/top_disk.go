package inspect

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io/fs"
	"math"

	"github.com/dewarhq/dewar/host/taskctl"
	"github.com/dewarhq/dewar/internal/sorting"
	"github.com/dewarhq/dewar/internal/text"
	"github.com/dewarhq/dewar/sandbox/disk"
	"github.com/dewarhq/dewar/sandbox/image"
	"github.com/dewarhq/dewar/supervisor/machine"
	"github.com/dewarhq/dewar/task"
	"github.com/dewarhq/dewar/taskdir"
	"github.com/dewarhq/dewar/taskdir/usage"
	"github.com/dewarhq/dewar/view/format"
)

// taskFootprint is the output of "dewar top --disk --json" for one task.
type taskFootprint struct {
	ID        string            `json:"id"`
	State     machine.TaskState `json:"state,omitempty"`
	Directory string            `json:"directory"`
	usage.Footprint
}

// printDisk measures the tasks in dirs, or all tasks if dirs is empty, and prints the largest first.
func (o *topOptions) printDisk(ctx context.Context, locations taskdir.Locations, dirs []task.Dir) (err error) {
	if len(dirs) == 0 {
		dirs, err = locations.Dirs()
		if err != nil {
			return err
		}
	}
	var views []*taskdir.View
	for _, dir := range dirs {
		v, err := taskctl.ReadAny(dir)
		if errors.Is(err, fs.ErrNotExist) {
			continue // removed concurrently
		}
		if err != nil {
			return err
		}
		views = append(views, v)
	}
	// A volume counts for the latest of its tasks.
	sorting.Stable(views, func(a, b *taskdir.View) int { return cmp.Compare(lastActive(b), lastActive(a)) })
	counted := map[string]bool{}
	var all []taskFootprint
	for _, v := range views {
		all = append(all, taskFootprint{ID: v.ID, State: v.State.State, Directory: string(v.Dir), Footprint: usage.MeasureDisk(ctx, v, counted)})
	}
	sorting.Stable(all, func(a, b taskFootprint) int { return cmp.Compare(b.Total, a.Total) })
	if !o.json {
		return o.io.Printf("%s", formatFootprints(all, locations))
	}
	for _, f := range all {
		if err := o.io.PrintJSON(f); err != nil {
			return err
		}
	}
	return nil
}

// lastActive returns when a task finished, or the maximum if it has not.
func lastActive(v *taskdir.View) int64 {
	if v.Finished() {
		return v.State.Since.Wall
	}
	return math.MaxInt64
}

// formatFootprints returns a table of the tasks, followed by the usage of their file systems, which
// shows whether something else has filled one.
func formatFootprints(all []taskFootprint, locations taskdir.Locations) string {
	rows := format.Table{{"TASK", "STATE", "TOTAL", "LOGS", "DELETED", "VOLUMES", "INODES", "DIRECTORY"}}
	notes := ""
	var total int64
	for _, f := range all {
		total += f.Total
		rows = append(rows, []string{
			f.ID, string(f.State),
			format.Size(f.Total), format.Size(f.Logs), format.Size(f.Deleted), format.Size(f.Volumes),
			fmt.Sprint(f.Inodes), f.Directory,
		})
		if f.Error != "" {
			notes += fmt.Sprintf("! %s: not all files were counted: %s\n", f.ID, text.Printable(f.Error))
		}
	}
	notes += fmt.Sprintf("\n%s in %s\n", format.Size(total), text.Count(len(all), "task"))
	store := image.DefaultStore()
	var cached int64
	for _, a := range store.Artifacts() {
		cached += a.Size
	}
	if cached > 0 {
		notes += fmt.Sprintf("%s of cached artifacts in %s\n", format.Size(cached), store)
	}
	for _, dir := range []string{locations.Root, locations.Mesos} {
		if space, err := disk.ReadSpace(dir); err == nil { // most hosts have only one of them
			notes += fmt.Sprintf("%s used, %s free on the disk that contains %s\n", format.Size(space.Total-space.FreeForRoot), format.Size(space.Free), dir)
		}
	}
	return rows.String() + notes
}
