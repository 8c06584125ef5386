package launch

import (
	"slices"

	"github.com/dewarhq/dewar/task"
	"github.com/dewarhq/dewar/taskdir"
)

// Handover lists the volumes that a new task takes over from the one that it replaces.
//
// Before a task gets a volume, all task directories are searched for its current user and its
// identity. In a replacement, the service would be down during that search. It is skipped for these
// volumes, because no other task can have had them until the previous one was stopped. If one takes a
// volume just after that stop, the supervisors still let only one of them use it (package claim).
//
// The zero value hands over nothing.
type Handover struct {
	From    task.Dir
	Volumes []Volume
}

// HandoverFrom returns the volumes that a task under root is using. Call it before the task is stopped.
func HandoverFrom(root string, v *taskdir.View) Handover {
	if v.Finished() || v.Launch == nil {
		return Handover{}
	}
	h := Handover{From: v.Dir}
	for _, s := range v.Launch.Task.Storage {
		h.Volumes = append(h.Volumes, Volume{Root: root, Task: v.Launch.VolumeOwner(), Name: s.Name})
	}
	return h
}

func (h Handover) includes(v Volume) bool { return slices.Contains(h.Volumes, v) }
