package scheduler

import (
	"fmt"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"strconv"
	"strings"
	"syscall"
	"testing"

	"github.com/dewarhq/dewar/internal/proc"
	"github.com/dewarhq/dewar/internal/safefile"
	"github.com/dewarhq/dewar/local/minimesos"
	"github.com/dewarhq/dewar/scheduler/api/v1"
	"github.com/dewarhq/dewar/test/support/needs"
	"github.com/dewarhq/dewar/test/support/programs"
	"github.com/dewarhq/dewar/test/support/registry"
)

// imageFixture is a `dewar local` with a registry, and an empty store of images.
type imageFixture struct {
	*localFixture
	registry *registry.Registry
}

func newImageFixture(t *testing.T) *imageFixture {
	needs.Root(t)
	programs.Container(t)
	t.Setenv("DEWAR_IMAGES", t.TempDir()+"/images")
	t.Setenv("DOCKER_CONFIG", t.TempDir())
	groups := localCgroups(t)
	f := &imageFixture{registry: registry.Start(t), localFixture: startLocal(t, "--agents", "2")}
	t.Cleanup(func() {
		if err := f.cluster.Process.Signal(syscall.SIGINT); err != nil {
			t.Error(err)
		}
		f.checkExited(0, groups)
	})
	f.waitFor("the cluster", func() bool {
		return f.dewar("token").Run() == nil && f.Do(t.Context(), http.MethodGet, "/v1/jobs", nil, nil) == nil
	})
	return f
}

// checkDewar runs dewar, and checks its exit status and that its output contains a text.
func (f *imageFixture) checkDewar(wantStatus int, want string, args ...string) {
	f.Helper()
	c := exec.Command(programs.Path(f, "dewar"), args...)
	c.Env = append(os.Environ(), "DEWAR_SCHEDULER=http://"+f.address)
	out, err := c.CombinedOutput()
	if c.ProcessState.ExitCode() != wantStatus || !strings.Contains(string(out), want) {
		f.Fatalf("%q printed %q, %v, want %q and exit status %d", args, out, err, want, wantStatus)
	}
}

// file writes a job with an image of the registry, and more fields of the job and of its process.
func (f *imageFixture) file(name, image, job, process string) string {
	path := filepath.Join(f.TempDir(), "job.yaml")
	text := fmt.Appendf(nil, `jobs: [{name: %s, role: www, environment: test, cluster: here, container: {docker: {image: "%s/%s"}}, %s
  task: {resources: {cpu: 0.5, ram: 128MB, disk: 1MB}, processes: [{%s name: p}]}}]`, name, f.registry.Host, image, job, process)
	if err := os.WriteFile(path, text, 0o644); err != nil {
		f.Fatal(err)
	}
	return path
}

// waitForFile waits until the given number of tasks have written a file into their sandboxes.
func (f *imageFixture) waitForFile(name string, tasks int) {
	f.Helper()
	f.waitFor(fmt.Sprintf("%d files %s", tasks, name), func() bool {
		found, _ := filepath.Glob(f.temporary + "/dewar-local-*/mesos/agent-*/slaves/*/frameworks/*/executors/*/runs/latest/sandbox/" + name)
		return len(found) == tasks
	})
}

func (f *imageFixture) waitForExit(name, status, message string) {
	f.Helper()
	var found map[int]v1.Task
	f.waitFor(status, func() bool { found = f.tasks("/v1/jobs/www/test/"+name, status); return len(found) == 1 })
	if output := fmt.Sprintf("%+v", found[0]); !strings.Contains(output, message) {
		f.Errorf("the task is %s, want %q", output, message)
	}
}

// The image is larger than the task's disk limit.
func TestJobKeepsItsImageUntilItIsUpdated(t *testing.T) {
	f := newImageFixture(t)
	push := func(version string) string {
		return f.registry.Push("web:1", registry.Config{User: "web", StopSignal: "SIGUSR1", Env: []string{"V=" + version},
			Entrypoint: []string{"/bin/sh", "-c", `cd $MESOS_SANDBOX; trap '> stopped; exit' USR1; > $V-$(id -u); sleep 1000 & wait`}})
	}
	push("old")
	file := f.file("web", "web:1", "service: true, instances: 2, update_config: {batch_size: 3, watch_secs: 0},", "")
	f.checkDewar(0, "created", "job", "create", file)
	f.waitForFile("old-12", 2)
	digest := push("new")
	f.checkDewar(0, "scaled", "job", "scale", "www/test/web", "3")
	f.waitForFile("old-12", 3)
	f.checkDewar(1, digest, "job", "diff", file)
	f.checkDewar(0, "to update", "job", "update", file)
	f.waitForFile("new-12", 2)
	f.waitForFile("stopped", 3)
}

func TestJobImagePulls(t *testing.T) {
	f := newImageFixture(t)
	digest := f.registry.Push("web:1", registry.Config{Cmd: []string{"/bin/sh", "-c", "> $MESOS_SANDBOX/ran"}})
	f.checkDewar(111, "MANIFEST_UNKNOWN", "job", "create", f.file("typo", "web:2", "", ""))
	f.checkDewar(0, "created", "job", "create", f.file("gone", "web@sha256:"+strings.Repeat("0", 64), "", ""))
	f.waitForExit("gone", "FAILED", "MANIFEST_UNKNOWN")

	stalled := func(n int32) {
		f.waitFor("requests for the image", func() bool { return f.registry.Stalled.Load() == n })
	}
	f.registry.Stall.Store(true)
	f.checkDewar(0, "created", "job", "create", f.file("killed", "web:1", "", ""))
	stalled(1)
	f.waitForExit("killed", "STARTING", "")
	f.checkDewar(0, "pulling image "+f.registry.Host+"/web:1", "job", "why", "www/test/killed")
	f.checkDewar(0, "killed", "job", "kill", "www/test/killed")
	f.waitForExit("killed", "KILLED", "killed by")
	stalled(0)

	// The executor dies during the pull, and the next one goes on.
	f.checkDewar(0, "created", "job", "create", f.file("again", "web:1", "", "daemon: true, min_duration: 1h,"))
	stalled(1)
	f.registry.Stall.Store(false)
	pid, _ := strconv.Atoi(strings.Fields(processes(f.localFixture, "\x00use\x00"+f.registry.Host)[0])[0])
	puller, err := proc.ReadStat(pid)
	if err == nil {
		err = syscall.Kill(puller.Ppid, syscall.SIGKILL)
	}
	if err != nil {
		t.Fatal(err)
	}
	stalled(0)
	f.waitForFile("ran", 1)

	// Between two runs the image stays.
	f.waitFor("the run's end", func() bool { return len(processes(f.localFixture, "\x00run\x00"+f.temporary)) == 0 })
	f.checkDewar(5, "in use by a task", "image", "rm", f.registry.Host+"/web:1@"+digest)
}

// With `dewar local` all roles map to one user, so this test requires a standalone scheduler.
func TestImageUserMapsToRole(t *testing.T) {
	needs.Root(t)
	programs.Container(t)
	const nobody = 65534
	volume, r := t.TempDir(), registry.Start(t)
	if err := os.Chown(volume, nobody, nobody); err != nil {
		t.Fatal(err)
	}
	digest := r.Push("web:1", registry.Config{User: "web", Cmd: []string{"/bin/sh", "-ec", "> $MESOS_SANDBOX/$(id -u); > /data/$(id -u)"}})
	c := minimesos.Config{Agents: 1}
	c.Agent.Environment = map[string]string{"DEWAR_IMAGES": t.TempDir() + "/images"}
	f := newClusterOf(t, c, false)
	f.startNode(f.newNode())
	f.mustDo(http.MethodPost, "/v1/jobs", fmt.Appendf(nil, `jobs: [{name: web, role: nobody, environment: test, cluster: here,
  container: {mesos: {image: {name: "%s/web", tag: %q}, volumes: [{host_path: %q, container_path: /data, mode: RW}]}},
  task: {resources: {cpu: 0.5, ram: 128MB}, processes: [{name: p}]}}]`, r.Host, digest, volume), nil)
	f.waitFor("the task to terminate", func() bool { return len(f.tasks("/v1/jobs/nobody/test/web", "FINISHED")) == 1 })
	sandboxes, err := filepath.Glob(filepath.Dir(volume) + "/*/agent-*/slaves/*/frameworks/*/executors/*/runs/latest/sandbox")
	if len(sandboxes) != 1 {
		t.Fatalf("got %v, %v; want exactly one", sandboxes, err)
	}
	for _, path := range []string{sandboxes[0], sandboxes[0] + "/12", volume + "/12"} {
		if info, err := os.Stat(path); err != nil || safefile.Owner(info) != nobody {
			t.Errorf("%s is not owned by the role: %+v, %v", path, info, err)
		}
	}
}
