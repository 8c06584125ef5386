package claim

import (
	"bytes"
	"encoding/json"
	"fmt"
	"os"
	"os/exec"
	"syscall"
	"testing"

	"github.com/dewarhq/dewar/sandbox/cgroup"
	"github.com/dewarhq/dewar/task"
)

// A registration is read by other versions while its task runs. It applies only to the cgroups
// that were created for its directory, in its boot.
func TestRegistrationFormat(t *testing.T) {
	sample, err := os.ReadFile("testdata/registration-1.json")
	if err != nil {
		t.Fatal(err)
	}
	var r Registration
	if err := json.Unmarshal(sample, &r); err != nil {
		t.Fatal(err)
	}
	if got, err := json.Marshal(r); err != nil || !bytes.Equal(got, bytes.TrimSpace(sample)) {
		t.Errorf("got %s, %v; want %s", got, err, sample)
	}
	for _, tc := range []struct {
		dir  task.Dir
		boot string
		want bool
	}{
		{r.Dir, r.Boot, true},
		{r.Dir, "later", false},
		{r.Dir + "-copy", r.Boot, false},
	} {
		if got := r.Cgroups.IsFor(string(tc.dir), tc.boot); got != tc.want {
			t.Errorf("IsFor(%s, %s) = %v, want %v", tc.dir, tc.boot, got, tc.want)
		}
	}
}

// BenchmarkStart measures what orphans add to the start of a task, next to other running tasks.
func BenchmarkStart(b *testing.B) {
	register := func(b *testing.B, shimPid int) *Registration {
		r, err := Register("/task", task.Launch{ID: "web"}, shimPid, cgroup.Location{}, nil)
		if err != nil {
			b.Fatal(err)
		}
		return r
	}
	cpuTime := func() int64 {
		var usage syscall.Rusage
		_ = syscall.Getrusage(syscall.RUSAGE_SELF, &usage) // the arguments are valid
		return usage.Utime.Nano() + usage.Stime.Nano()
	}
	for _, running := range []int{0, 50} {
		b.Run(fmt.Sprint("running=", running), func(b *testing.B) {
			for range running {
				shim := exec.Command("sleep", "100")
				if err := shim.Start(); err != nil {
					b.Fatal(err)
				}
				defer shim.Wait()
				defer shim.Process.Kill()
				defer register(b, shim.Process.Pid).Remove()
			}
			agentDir := b.TempDir()
			start := cpuTime()
			for b.Loop() {
				if _, err := FindOrphanedTasks(b.Context(), agentDir); err != nil {
					b.Fatal(err)
				}
				register(b, os.Getpid()).Remove()
			}
			b.ReportMetric(float64(cpuTime()-start)/float64(b.N), "cpu-ns/op")
		})
	}
}
