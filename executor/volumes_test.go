package executor

import (
	"os"
	"os/exec"
	"path/filepath"
	"syscall"
	"testing"

	mesos "github.com/mesos/mesos-go/api/v1/lib"

	"github.com/dewarhq/dewar/test/support/programs"
)

// In a container with an image, the directory is at $MESOS_SANDBOX, and $MESOS_DIRECTORY is a path
// of the host that does not exist in the container. The agent's persistent volumes, of the
// executor and of the task, stay where the agent has put them, and the task finds them in its
// working directory.
func TestImageAndVolumes(t *testing.T) {
	f := newFixture(t, "MESOS_DIRECTORY=/no/such/directory")
	volumes := filepath.Join(filepath.Dir(string(f.dir)), "volumes")
	persistent := func(name string) mesos.Resource {
		for _, err := range []error{os.MkdirAll(filepath.Join(volumes, name+"-id"), 0o755), os.Symlink(filepath.Join(volumes, name+"-id"), filepath.Join(string(f.dir), name))} {
			if err != nil {
				t.Fatal(err)
			}
		}
		return mesos.Resource{Name: "disk", Type: mesos.SCALAR.Enum(), Scalar: &mesos.Value_Scalar{Value: 64}, Disk: &mesos.Resource_DiskInfo{
			Persistence: &mesos.Resource_DiskInfo_Persistence{ID: name + "-id"}, Volume: &mesos.Volume{ContainerPath: name, Mode: mesos.RW.Enum()},
		}}
	}
	if err := os.Chmod(filepath.Dir(string(f.dir)), 0o755); err != nil {
		t.Fatal(err)
	}
	early := persistent("early")
	f.startIn(exec.Command(programs.Path(t, "dewar-shim"), "--", os.Args[0]))
	f.waitForSubscriptions(1)
	late := persistent("late")
	f.launch("t1", "touch early/file late/file", func(i *mesos.TaskInfo) {
		i.Executor, i.Resources = &mesos.ExecutorInfo{Resources: []mesos.Resource{early}}, []mesos.Resource{late}
		if os.Geteuid() == 0 {
			i.Command.User = new("nobody")
		}
	})
	f.waitForState("t1", mesos.TASK_FINISHED)
	f.waitForExit()
	for _, name := range []string{"early", "late"} {
		link, err := os.Readlink(filepath.Join(string(f.dir), name))
		if want := filepath.Join(volumes, name+"-id"); err != nil || link != want {
			t.Errorf("the agent's link points to %q, want %s (error: %v)", link, want, err)
		}
		info, err := os.Stat(filepath.Join(volumes, name+"-id", "file"))
		if err != nil || os.Geteuid() == 0 && info.Sys().(*syscall.Stat_t).Uid == 0 {
			t.Errorf("the task has not written into the volume %s: %v", name, err)
		}
	}
}
