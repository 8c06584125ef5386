package scheduler

import (
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strconv"
	"strings"
	"syscall"
	"testing"

	"github.com/dewarhq/dewar/internal/minimesos"
	"github.com/dewarhq/dewar/internal/safefile"
	"github.com/dewarhq/dewar/scheduler/api/v1"
	"github.com/dewarhq/dewar/supervisor/shim"
	"github.com/dewarhq/dewar/test/needs"
	"github.com/dewarhq/dewar/test/programs"
	"github.com/dewarhq/dewar/test/registry"
)

// imageWorld is a `dewar local` with a registry, and an empty store of images.
type imageWorld struct {
	*localWorld
	registry *registry.Registry
}

func newImageWorld(t *testing.T) *imageWorld {
	needs.Root(t)
	needs.File(t, programs.Path(t, "dewar-container"))
	t.Setenv("DEWAR_IMAGES", t.TempDir()+"/images")
	t.Setenv("DOCKER_CONFIG", t.TempDir())
	groups := localGroups(t)
	w := &imageWorld{registry: registry.Start(t), localWorld: startLocal(t, "--agents", "2")}
	t.Cleanup(func() {
		if err := w.cluster.Process.Signal(syscall.SIGINT); err != nil {
			t.Error(err)
		}
		w.ended(0, groups)
	})
	w.await("the cluster", func() bool {
		return w.dewar("token").Run() == nil && w.Do(t.Context(), "GET", "/v1/jobs", nil, nil) == nil
	})
	return w
}

// says runs dewar, whose output has to contain a text.
func (w *imageWorld) says(want string, args ...string) {
	w.Helper()
	c := exec.Command(programs.Path(w, "dewar"), args...)
	c.Env = append(os.Environ(), "DEWAR_SCHEDULER=http://"+w.address)
	if out, err := c.CombinedOutput(); !strings.Contains(string(out), want) {
		w.Fatalf("%q says %q, %v, want %q", args, out, err, want)
	}
}

// file writes a job with an image of the registry, and more fields of the job and of its process.
func (w *imageWorld) file(name, image, job, process string) string {
	path := filepath.Join(w.TempDir(), "job.yaml")
	text := fmt.Appendf(nil, `jobs: [{name: %s, role: www, environment: test, cluster: here, container: {docker: {image: "%s/%s"}}, %s
  task: {resources: {cpu: 0.5, ram: 128MB, disk: 1MB}, processes: [{%s name: p}]}}]`, name, w.registry.Host, image, job, process)
	if err := os.WriteFile(path, text, 0o644); err != nil {
		w.Fatal(err)
	}
	return path
}

// written waits until so many tasks have written a file into their sandboxes.
func (w *imageWorld) written(name string, tasks int) {
	w.Helper()
	w.await(fmt.Sprintf("%d files %s", tasks, name), func() bool {
		found, _ := filepath.Glob(w.temporary + "/dewar-local-*/mesos/agent-*/slaves/*/frameworks/*/executors/*/runs/latest/sandbox/" + name)
		return len(found) == tasks
	})
}

func (w *imageWorld) endedAs(name, status, message string) {
	w.Helper()
	var found map[int]v1.Task
	w.await(status, func() bool { found = w.tasks("/v1/jobs/www/test/"+name, status); return len(found) == 1 })
	if said := fmt.Sprintf("%+v", found[0]); !strings.Contains(said, message) {
		w.Errorf("the task is %s, want %q", said, message)
	}
}

// The image is larger than the task's disk limit.
func TestJobKeepsItsImageUntilItIsUpdated(t *testing.T) {
	w := newImageWorld(t)
	push := func(version string) string {
		return w.registry.Push("web:1", registry.Config{User: "web", StopSignal: "SIGUSR1", Env: []string{"V=" + version},
			Entrypoint: []string{"/bin/sh", "-c", `cd $MESOS_SANDBOX; trap '> stopped; exit' USR1; > $V-$(id -u); sleep 1000 & wait`}})
	}
	push("old")
	file := w.file("web", "web:1", "service: true, instances: 2, update_config: {batch_size: 3, watch_secs: 0},", "")
	w.says("created", "job", "create", file)
	w.written("old-12", 2)
	digest := push("new")
	w.says("scaled", "job", "scale", "www/test/web", "3")
	w.written("old-12", 3)
	w.says(digest, "job", "diff", file)
	w.says("to update", "job", "update", file)
	w.written("new-12", 2)
	w.written("stopped", 3)
}

func TestPullsOfJobs(t *testing.T) {
	w := newImageWorld(t)
	digest := w.registry.Push("web:1", registry.Config{Cmd: []string{"/bin/sh", "-c", "> $MESOS_SANDBOX/ran"}})
	w.says("MANIFEST_UNKNOWN", "job", "create", w.file("typo", "web:2", "", ""))
	w.says("created", "job", "create", w.file("gone", "web@sha256:"+strings.Repeat("0", 64), "", ""))
	w.endedAs("gone", "FAILED", "MANIFEST_UNKNOWN")

	stalled := func(n int32) {
		w.await("requests for the image", func() bool { return w.registry.Stalled.Load() == n })
	}
	w.registry.Stall.Store(true)
	w.says("created", "job", "create", w.file("killed", "web:1", "", ""))
	stalled(1)
	w.says("killed", "job", "kill", "www/test/killed")
	w.endedAs("killed", "KILLED", "killed by")
	stalled(0)

	// The executor dies during the pull, and the next one goes on.
	w.says("created", "job", "create", w.file("again", "web:1", "", "daemon: true, min_duration: 1h,"))
	stalled(1)
	w.registry.Stall.Store(false)
	pid, _ := strconv.Atoi(strings.Fields(processes(w.localWorld, "\x00use\x00"+w.registry.Host)[0])[0])
	puller, err := shim.ReadStat(pid)
	if err == nil {
		err = syscall.Kill(puller.Ppid, syscall.SIGKILL)
	}
	if err != nil {
		t.Fatal(err)
	}
	stalled(0)
	w.written("ran", 1)

	// Between two runs the image stays.
	w.await("the run's end", func() bool { return len(processes(w.localWorld, "\x00run\x00"+w.temporary)) == 0 })
	w.says("a task uses it", "image", "rm", w.registry.Host+"/web:1@"+digest)
}

// With `dewar local` all roles are one user, so this takes a scheduler as it is installed.
func TestUserOfAnImageIsTheRoleOutside(t *testing.T) {
	needs.Root(t)
	needs.File(t, programs.Path(t, "dewar-container"))
	const nobody = 65534
	volume, r := t.TempDir(), registry.Start(t)
	if err := os.Chown(volume, nobody, nobody); err != nil {
		t.Fatal(err)
	}
	digest := r.Push("web:1", registry.Config{User: "web", Cmd: []string{"/bin/sh", "-ec", "> $MESOS_SANDBOX/$(id -u); > /data/$(id -u)"}})
	c := minimesos.Config{Agents: 1}
	c.Agent.Environment = map[string]string{"DEWAR_IMAGES": t.TempDir() + "/images"}
	w := newClusterOf(t, c, false)
	w.begin(w.newNode())
	w.do("POST", "/v1/jobs", fmt.Appendf(nil, `jobs: [{name: web, role: nobody, environment: test, cluster: here,
  container: {mesos: {image: {name: "%s/web", tag: %q}, volumes: [{host_path: %q, container_path: /data, mode: RW}]}},
  task: {resources: {cpu: 0.5, ram: 128MB}, processes: [{name: p}]}}]`, r.Host, digest, volume), nil)
	w.await("its end", func() bool { return len(w.tasks("/v1/jobs/nobody/test/web", "FINISHED")) == 1 })
	boxes, err := filepath.Glob(filepath.Dir(volume) + "/*/agent-*/slaves/*/frameworks/*/executors/*/runs/latest/sandbox")
	if len(boxes) != 1 {
		t.Fatal(boxes, err)
	}
	for _, path := range []string{boxes[0], boxes[0] + "/12", volume + "/12"} {
		if info, err := os.Stat(path); err != nil || safefile.Owner(info) != nobody {
			t.Errorf("%s is not the role's: %+v, %v", path, info, err)
		}
	}
}
