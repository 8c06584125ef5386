package taskinfo

import (
	"fmt"
	"slices"
	"strings"

	mesos "github.com/mesos/mesos-go/api/v1/lib"

	"github.com/dewarhq/dewar/task"
)

// readPersistentVolumes finds the persistent volumes of the task and its executor. Like the
// agent, it skips paths with more than one element. A task with its own root file system sees
// only its sandbox, so the volumes are mounted there.
//
// Each storage entry of the task requires a volume, which package sandbox attaches.
func (r *reader) readPersistentVolumes() error {
	storage := r.req.Launch.Task.Storage
	r.req.Launch.StrictStorage = len(storage) > 0
	var seen []string
	for _, res := range slices.Concat(r.info.Resources, r.info.GetExecutor().GetResources()) {
		name := res.GetDisk().GetVolume().GetContainerPath()
		if res.GetDisk().GetPersistence() == nil || name == "" || name == "." || name == ".." || strings.Contains(name, "/") || slices.Contains(seen, name) {
			continue
		}
		seen = append(seen, name)
		if i := slices.IndexFunc(storage, func(s task.Storage) bool { return s.ContainerPath() == name }); i >= 0 {
			id := res.Disk.Persistence.ID
			r.req.Storage = append(r.req.Storage, StorageVolume{Entry: storage[i], ID: id, Identity: r.identities[id]})
			continue
		}
		v := Volume{Name: name, ID: res.Disk.Persistence.ID}
		if s := res.Disk.Source; s != nil && s.Type == mesos.Resource_DiskInfo_Source_MOUNT {
			v.Disk = s.GetMount().GetRoot()
		}
		r.req.Volumes = append(r.req.Volumes, v)
		if i := r.req.Launch.Task.Isolation; r.req.HasRootFS() {
			i.Volumes = append(i.Volumes, task.Volume{
				Source: string(r.host.Dir) + "/" + name, Target: r.host.Dir.Sandbox() + "/" + name,
				ReadOnly: res.Disk.Volume.GetMode() == mesos.RO,
			})
		}
	}
	for _, s := range storage {
		if !slices.Contains(seen, s.ContainerPath()) {
			return fmt.Errorf("storage %s requires a persistent volume with the container_path %s in the task's resources", task.Quote(s.Name), task.Quote(s.ContainerPath()))
		}
	}
	return nil
}
