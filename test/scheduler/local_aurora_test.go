package scheduler

import (
	"os"
	"testing"

	"github.com/dewarhq/dewar/task"
	"github.com/dewarhq/dewar/test/support/needs"
)

// A cluster that root started warns about a job from Aurora, unless it runs the job as its role.
func TestLocalSwitchUser(t *testing.T) {
	needs.Root(t)
	t.Parallel()
	for flag, want := range map[string]struct {
		user     string
		warnings int
	}{"--switch-user=false": {"root", 1}, "--switch-user": {"nobody", 0}} {
		t.Run(flag, func(t *testing.T) {
			t.Parallel()
			dir, err := os.MkdirTemp("", "cluster") // unlike t.TempDir, it has no private parent
			if err != nil {
				t.Fatal(err)
			}
			t.Cleanup(func() { os.RemoveAll(dir) })
			if err := os.Chmod(dir, 0o755); err != nil {
				t.Fatal(err)
			}
			f := startLocal(t, "--agents=1", "--dir="+dir, flag)
			job, process := task.DefaultJob(), task.DefaultProcess()
			process.Name, process.Cmdline = "who", `test "$(id -un)" = `+want.user+` && [[ $PWD = */executors/thermos-nobody-test-who-0-* ]]`
			job.Cluster, job.Role, job.Environment, job.Name = "c", "nobody", "test", "who"
			job.Compatibility = task.AuroraCompatible
			job.Task.Processes, job.Task.Resources = []task.Process{process}, &task.Resources{CPU: 0.1, RAM: 64 << 20}
			job.Task.FillIn()
			done, err := f.CreateJob(t.Context(), &job)
			if err != nil || (done.Warning != "") != (want.warnings > 0) {
				t.Fatalf("got %+v, %v; want %d warnings", done, err, want.warnings)
			}
			f.waitFor("the task to finish as "+want.user, func() bool {
				status, err := f.JobStatus(t.Context(), done.Job)
				return err == nil && status.Tasks["FINISHED"] == 1
			})
			if err := f.cluster.Process.Signal(os.Interrupt); err != nil {
				t.Fatal(err)
			}
			if err := f.cluster.Wait(); err != nil {
				t.Error(err)
			}
		})
	}
}
