package images

import (
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"
)

// BenchmarkStart alternately runs a short process from an image with private users, and from a
// directory with the same files and the host's users. It reports the median time until the
// command's output, from the request for the process and from the start of dewar run.
func BenchmarkStart(b *testing.B) {
	image := pushSmallImage(b, "")
	for _, seccomp := range []string{"default", "none"} {
		b.Run("seccomp="+seccomp, func(b *testing.B) {
			f := newFixture(b, asRoot)
			f.dewar("image", "pull", image)
			file := "name: t\nprocesses: [{name: p, argv: [/bin/echo]}]\nisolation:\n  pid: private\n  ipc: private\n  uts: private\n  shm: private\n  seccomp: " + seccomp
			files := []string{
				f.write("image.yaml", file+"\nimage: "+image),
				f.write("rootfs.yaml", file+"\n  rootfs: "+filepath.Dir(busyboxLayer(b))+"/root"),
			}
			var process, task [2][]time.Duration
			for round := 0; b.Loop(); round++ {
				for n, file := range files {
					id, start := fmt.Sprint("t", round, "-", n), time.Now()
					f.dewar("run", "--task-id", id, file)
					ran := f.modTime("tasks/" + id + "/sandbox/.logs/p/0/stdout")
					process[n] = append(process[n], ran.Sub(f.modTime("tasks/"+id+"/runs/p/0/spec")))
					task[n] = append(task[n], ran.Sub(start))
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

func (f *fixture) modTime(name string) time.Time {
	info, err := os.Stat(filepath.Join(f.dir, name))
	f.must(err)
	return info.ModTime()
}

func TestCmdlineWithoutShell(t *testing.T) {
	requireImages(t)
	f := newFixture(t, asRoot)
	f.must(os.Mkdir(f.dir+"/image", 0o755))
	f.write("image/server", "")
	for command, wantHint := range map[string]bool{"cmdline: /server": true, "argv: [/bin/sh]": false} {
		out, err := f.try("run", f.write("task.yaml", "image: "+f.dir+"/image\nprocesses: [{name: main, "+command+"}]"))
		if got := fmt.Sprint(out, err); !strings.Contains(got, "/bin/sh") || strings.Contains(got, "as argv") != wantHint {
			t.Errorf("%s: got %s; want a hint: %t", command, got, wantHint)
		}
	}
}
