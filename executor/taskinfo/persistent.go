package taskinfo

import (
	"slices"
	"strings"

	mesos "github.com/mesos/mesos-go/api/v1/lib"

	"github.com/dewarhq/dewar/task"
)

// persistent finds the persistent volumes of the task and of its executor. Paths with more than one
// element are skipped, as agents do. If the task has a root file system of its own, it sees only
// its sandbox, so the volumes are mounted there.
func (r *reader) persistent() {
	var own []string
	for _, res := range slices.Concat(r.info.Resources, r.info.GetExecutor().GetResources()) {
		name := res.GetDisk().GetVolume().GetContainerPath()
		if res.GetDisk().GetPersistence() == nil || name == "" || name == "." || name == ".." || strings.Contains(name, "/") || slices.Contains(own, name) {
			continue
		}
		own = append(own, name)
		v := Volume{Name: name, ID: res.Disk.Persistence.ID}
		if s := res.Disk.Source; s != nil && s.Type == mesos.Resource_DiskInfo_Source_MOUNT {
			v.Disk = s.GetMount().GetRoot()
		}
		r.o.Volumes = append(r.o.Volumes, v)
		if i := r.o.Launch.Task.Isolation; r.o.OwnRoot() {
			i.Volumes = append(i.Volumes, task.Volume{
				Source: string(r.at.Dir) + "/" + name, Target: r.at.Dir.Sandbox() + "/" + name,
				ReadOnly: res.Disk.Volume.GetMode() == mesos.RO,
			})
		}
	}
}
