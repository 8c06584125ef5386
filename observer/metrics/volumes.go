package metrics

import (
	"context"
	"os"
	"path/filepath"
	"syscall"
	"time"

	"github.com/dewarhq/dewar/supervisor/metrics"
	"github.com/dewarhq/dewar/taskdir"
)

// volumeWait is how long a scrape waits for the walks of volumes before it uses earlier results.
const volumeWait = 200 * time.Millisecond

// volume is a storage entry of an active task.
type volume struct {
	dir    string
	size   int64
	labels []string
}

// volumesOf returns the volumes of a task, unless it has finished.
func volumesOf(v *taskdir.View) (volumes []volume) {
	if v.Launch == nil || v.Finished() {
		return nil
	}
	for _, entry := range v.Launch.Task.Storage {
		if dir, ok := resolveVolume(filepath.Join(string(v.Dir), entry.ContainerPath())); ok {
			volumes = append(volumes, volume{dir, int64(entry.Size), []string{v.Label(), entry.Name}})
		}
	}
	return volumes
}

// resolveVolume follows the link to a volume. Another user's link must lead to that user's
// directory, or it could reveal the size of any.
func resolveVolume(link string) (dir string, ok bool) {
	dir, err := filepath.EvalSymlinks(link)
	if err != nil {
		return "", false
	}
	var from, to syscall.Stat_t
	if syscall.Lstat(link, &from) != nil || syscall.Lstat(dir, &to) != nil {
		return "", false
	}
	return dir, from.Uid == 0 || from.Uid == to.Uid || int(from.Uid) == os.Geteuid()
}

// measureVolumes returns the samples of those volumes that could be measured.
func (h *host) measureVolumes(volumes []volume) (samples []sample) {
	var dirs []string
	for _, v := range volumes {
		dirs = append(dirs, v.dir)
	}
	ctx, cancel := context.WithTimeout(context.Background(), volumeWait)
	defer cancel()
	for i, space := range h.meter.Measure(ctx, dirs) {
		if v := volumes[i]; space.Error == "" {
			samples = append(samples,
				sample{metrics.VolumeUsed, float64(space.Used), v.labels},
				sample{metrics.VolumeFree, float64(space.Free(v.size)), v.labels},
				sample{metrics.VolumeSize, float64(v.size), v.labels})
		}
	}
	return samples
}
