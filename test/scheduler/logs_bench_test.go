package scheduler

import (
	"bytes"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/dewarhq/dewar/test/support/ports"
	"github.com/dewarhq/dewar/test/support/programs"
	"github.com/dewarhq/dewar/test/support/wait"
)

// lineCounter counts the lines that are written to it.
type lineCounter int

func (c *lineCounter) Write(p []byte) (int, error) {
	*c += lineCounter(bytes.Count(p, []byte("\n")))
	return len(p), nil
}

// BenchmarkLogs reads a million lines in each way, and reports the CPU time of the client.
func BenchmarkLogs(b *testing.B) {
	const lines = 1_000_000
	dir, address := b.TempDir(), ports.Address(b)
	dewar := func(args ...string) *exec.Cmd {
		cmd := exec.Command(programs.Path(b, "dewar"), args...)
		cmd.Env = append(os.Environ(), "TMPDIR="+dir, "DEWAR_ROOT="+filepath.Join(dir, "tasks"), "DEWAR_SCHEDULER=http://"+address)
		cmd.SysProcAttr = &syscall.SysProcAttr{Pdeathsig: syscall.SIGKILL}
		return cmd
	}
	mustRun := func(args ...string) {
		if output, err := dewar(args...).CombinedOutput(); err != nil {
			b.Fatalf("dewar %q: %v\n%s", args, err, output)
		}
	}
	local := dewar("local", "--listen", address, "--agents", "1")
	if err := local.Start(); err != nil {
		b.Fatal(err)
	}
	b.Cleanup(func() {
		_ = local.Process.Signal(syscall.SIGINT) // Wait reports an earlier exit
		if err := local.Wait(); err != nil {
			b.Error(err)
		}
	})
	wait.Until(b, "the scheduler responds", func() bool { return dewar("job", "list").Run() == nil })

	task := fmt.Sprintf(`{resources: {cpu: 1, ram: 256MB, disk: 1GB},
		processes: [{name: web, cmdline: "seq -f 'level=info method=GET path=/orders/%%.0f status=200 took=3ms' %d"}]}`, lines)
	taskFile, jobFile := filepath.Join(dir, "task.yaml"), filepath.Join(dir, "job.yaml")
	for path, text := range map[string]string{taskFile: task, jobFile: "jobs: [{role: www, environment: prod, name: web, task: " + task + "}]"} {
		if err := os.WriteFile(path, []byte(text), 0o644); err != nil {
			b.Fatal(err)
		}
	}
	mustRun("run", "--detach", "--task-id", "web", taskFile)
	mustRun("wait", "web")
	mustRun("job", "run", jobFile)

	for _, command := range []string{"logs web", "logs --json web", "job logs web", "job logs --json web"} {
		b.Run(command, func(b *testing.B) {
			var cpu time.Duration
			for b.Loop() {
				var got lineCounter
				cmd := dewar(strings.Fields(command)...)
				cmd.Stdout = &got
				cmd.Stderr = b.Output()
				if err := cmd.Run(); err != nil || got != lines {
					b.Fatalf("got %d lines, and the error %v", got, err)
				}
				cpu += cmd.ProcessState.UserTime() + cmd.ProcessState.SystemTime()
			}
			b.ReportMetric(cpu.Seconds()*1000/float64(b.N), "cpu-ms/op")
		})
	}
}
