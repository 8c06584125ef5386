package cli

import (
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"testing"
	"time"

	"github.com/dewarhq/dewar/test/support/programs"
)

// BenchmarkWhyWithoutArguments reports the CPU time per task, which must not grow with their number. The tasks
// have no cgroups, so their usage comes from the host's list of processes.
func BenchmarkWhyWithoutArguments(b *testing.B) {
	dir := b.TempDir()
	file := filepath.Join(dir, "task.yaml")
	if err := os.WriteFile(file, []byte("processes: [{name: p, argv: [sleep, '900']}]"), 0o644); err != nil {
		b.Fatal(err)
	}
	dewar := func(b *testing.B, args ...string) (cpu time.Duration) {
		cmd := exec.Command(programs.Path(b, "dewar"), append([]string{"--root", filepath.Join(dir, "tasks")}, args...)...)
		if output, err := cmd.CombinedOutput(); err != nil {
			b.Fatalf("dewar %q: %v\n%s", args, err, output)
		}
		return cmd.ProcessState.UserTime() + cmd.ProcessState.SystemTime()
	}
	started := 0
	for _, tasks := range []int{15, 150} {
		for ; started < tasks; started++ {
			id := fmt.Sprint("task", started)
			dewar(b, "run", "--detach", "--isolation", "none", "--task-id", id, file)
			b.Cleanup(func() { dewar(b, "kill", "--now", id) })
		}
		b.Run(fmt.Sprint(tasks), func(b *testing.B) {
			var cpu time.Duration
			for b.Loop() {
				cpu += dewar(b, "why")
			}
			b.ReportMetric(cpu.Seconds()*1000/float64(b.N*tasks), "cpu-ms/task")
		})
	}
}
