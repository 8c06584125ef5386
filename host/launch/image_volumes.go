package launch

import (
	"cmp"
	"fmt"
	"path"
	"slices"
	"strings"

	"github.com/dewarhq/dewar/task"
)

// CheckImageVolumes returns an error if a task has storage, but its images would keep their data outside
// it. An image declares the directories of its data as VOLUMEs, which here are removed with the task.
//
// Not every VOLUME holds data that matters, so it is enough that storage covers one, or that the task
// directs its processes to the storage itself. The templates of t must not be bound yet. volumesOf
// returns the VOLUMEs of an image, or nil if it cannot be read; it is called only if they matter.
func CheckImageVolumes(t *task.Task, volumesOf func(image string) []string) error {
	if len(t.Storage) == 0 || len(t.ImageNames()) == 0 || t.RefersToStorage() {
		return nil
	}
	var lost error
	for _, image := range t.ImageNames() {
		var unmounted []string
		for _, volume := range volumesOf(image) {
			volume = path.Join("/", volume)
			if slices.ContainsFunc(t.Storage, func(s task.Storage) bool { return covers(s.Path, volume) }) {
				return nil
			}
			if !isMounted(t, volume) {
				unmounted = append(unmounted, task.Quote(volume))
			}
		}
		if lost == nil && len(unmounted) > 0 && canUseStorage(t, image) {
			lost = fmt.Errorf("task %s has storage, but image %s keeps its data in %s, which would be lost with the task: %s",
				task.Quote(t.Name), image, strings.Join(unmounted, " or "), volumeRemedy(t.Storage))
		}
	}
	return lost
}

// volumeRemedy returns the advice of CheckImageVolumes. A server that already writes to a path would start
// empty if that were changed.
func volumeRemedy(storage []task.Storage) string {
	for _, s := range storage {
		if s.Path == "" {
			return fmt.Sprintf("set that as the path of the storage, or direct the process to {{storage.%s}}", s.Name)
		}
	}
	dir := task.Quote(storage[0].Path)
	return fmt.Sprintf("if the data is already in %s, do not change that path, but name it in the task, as in env: {DATA: %s}; otherwise add or move storage to the image's directory", dir, dir)
}

// covers reports whether a mount at target, which may be empty, contains all of dir.
func covers(target, dir string) bool {
	return target != "" && strings.HasPrefix(dir+"/", target+"/")
}

func isMounted(t *task.Task, dir string) bool {
	return t.Isolation != nil && slices.ContainsFunc(t.Isolation.Volumes, func(v task.Volume) bool { return covers(v.Target, dir) })
}

// canUseStorage reports whether a process with an image may be able to write to the task's storage. One
// that has its own user cannot, unless that is root or the owner of a volume.
func canUseStorage(t *task.Task, image string) bool {
	userName := func(userAndGroup string) string {
		name, _, _ := strings.Cut(userAndGroup, ":")
		return name
	}
	users := []string{"", "root", "0"}
	for _, s := range t.Storage {
		users = append(users, userName(cmp.Or(s.User, t.User)))
	}
	return slices.ContainsFunc(t.Processes, func(p task.Process) bool {
		return t.ImageOf(p) == image && slices.Contains(users, userName(p.User))
	})
}

// CheckImageVolumes is the function CheckImageVolumes for the request's task.
func (r *Request) CheckImageVolumes(volumesOf func(image string) []string) error {
	info, err := r.inspect()
	if err != nil {
		return err
	}
	return CheckImageVolumes(&info.draft, volumesOf)
}
