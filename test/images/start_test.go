package images

import (
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"testing"
	"time"
)

// BenchmarkStart runs a task of one short process in turn from an image with private users, and from a
// directory with the same files and the machine's users. It reports the medians of the time until the
// command's output: from the request for the process, and from the start of dewar run.
func BenchmarkStart(b *testing.B) {
	image := small(b, "")
	for _, seccomp := range []string{"default", "none"} {
		b.Run("seccomp="+seccomp, func(b *testing.B) {
			h := newHome(b, asRoot)
			h.dewar("image", "pull", image)
			file := "name: t\nprocesses: [{name: p, argv: [/bin/echo]}]\nisolation:\n  pid: private\n  ipc: private\n  uts: private\n  shm: private\n  seccomp: " + seccomp
			files := []string{
				h.write("image.yaml", file+"\nimage: "+image),
				h.write("rootfs.yaml", file+"\n  rootfs: "+filepath.Dir(busybox(b))+"/root"),
			}
			var process, task [2][]time.Duration
			for round := 0; b.Loop(); round++ {
				for n, file := range files {
					id, begun := fmt.Sprint("t", round, "-", n), time.Now()
					h.dewar("run", "--task-id", id, file)
					ran := h.changed("tasks/" + id + "/sandbox/.logs/p/0/stdout")
					process[n] = append(process[n], ran.Sub(h.changed("tasks/"+id+"/runs/p/0/spec")))
					task[n] = append(task[n], ran.Sub(begun))
				}
			}
			for name, took := range map[string][2][]time.Duration{"process": process, "task": task} {
				b.ReportMetric(median(took[0]), name+"-image-ms")
				b.ReportMetric(median(took[1]), name+"-rootfs-ms")
				b.ReportMetric(median(took[0])/median(took[1]), name+"-ratio")
			}
		})
	}
}

// median returns milliseconds.
func median(all []time.Duration) float64 {
	slices.Sort(all)
	return all[len(all)/2].Seconds() * 1000
}

func (h *home) changed(name string) time.Time {
	info, err := os.Stat(filepath.Join(h.dir, name))
	h.must(err)
	return info.ModTime()
}
