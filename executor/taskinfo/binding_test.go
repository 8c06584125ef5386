package taskinfo

import (
	"bytes"
	"os"
	"os/user"
	"path/filepath"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"
	mesos "github.com/mesos/mesos-go/api/v1/lib"

	"github.com/dewarhq/dewar/host/launch"
	"github.com/dewarhq/dewar/sandbox"
	"github.com/dewarhq/dewar/task"
	"github.com/dewarhq/dewar/task/file"
)

// portMapTasks use a port map in each way that a task can.
var portMapTasks = map[string]string{
	"alias":    `{announce: {portmap: {web: http}}, processes: [{name: p, cmdline: "echo {{thermos.ports[http]}} {{thermos.ports[web]}}"}]}`,
	"chain":    `{announce: {portmap: {a: b, b: http}}, processes: [{name: p, argv: [echo, "{{thermos.ports[a]}}"], env: {B: "{{thermos.ports[b]}}"}}]}`,
	"fixed":    `{announce: {portmap: {http: 8080, web: http}}, processes: [{name: p, cmdline: "echo {{thermos.ports[http]}} {{thermos.ports[web]}}"}]}`,
	"mixed":    `{announce: {portmap: {admin: 9000}}, processes: [{name: p, cmdline: "echo {{thermos.ports[admin]}} {{thermos.ports[http]}}"}]}`,
	"check":    `{announce: {portmap: {health: http}}, health_check_config: {}, processes: [{name: p, cmdline: "echo {{thermos.ports[http]}}"}]}`,
	"hook":     `{announce: {portmap: {health: 8080}}, lifecycle: {http: {}}, processes: [{name: p, cmdline: "echo {{thermos.ports[http]}}"}]}`,
	"plain":    `{announce: {}, processes: [{name: p, cmdline: "echo {{thermos.ports[aurora]}}"}]}`,
	"host":     `{name: p, storage: [{name: data, size: 1GB}], processes: [{name: p, cmdline: "echo {{task.address}} {{storage.data}}"}]}`,
	"isolated": `{name: p, storage: [{name: data, size: 1GB}], isolation: {}, processes: [{name: p, cmdline: "echo {{storage.data}}"}]}`,
	"publish": `{announce: {portmap: {web: http}}, isolation: {network: private}, publish: {web: 80},
  processes: [{name: p, cmdline: "echo {{thermos.ports[http]}}"}]}`,
}

var exampleBindings = map[string]string{"profile.image": "/srv/images/web", "profile.ca": "/etc/ssl/ca.pem", "profile.repo": "https://repo.example", "profile.sha256": "9cc3d2e4140149ddfe8413a62309b36bd69de0da50a6a8ee59a26c7157c107f3"}

// TestBindingMatchesRun checks that a task gets the same commands, environment and ports from an
// executor as from "dewar run".
func TestBindingMatchesRun(t *testing.T) {
	sources := map[string][]byte{}
	for name, text := range portMapTasks {
		sources[name] = []byte(text)
	}
	for _, pattern := range []string{"../../examples/*.yaml", "../../examples/fields/*.yaml"} {
		paths, err := filepath.Glob(pattern)
		if err != nil || len(paths) == 0 {
			t.Fatalf("no files match %s: %v", pattern, err)
		}
		for _, path := range paths {
			if sources[path], err = os.ReadFile(path); err != nil {
				t.Fatal(err)
			}
		}
	}
	self, err := user.Current()
	if err != nil {
		t.Fatal(err)
	}
	for name, source := range sources {
		t.Run(filepath.Base(name), func(t *testing.T) {
			if os.Geteuid() != 0 { // only root can prepare a task for another user
				source = bytes.ReplaceAll(source, []byte("nobody"), []byte(self.Username))
			}
			f, err := file.Parse(name, source)
			if err != nil {
				t.Fatal(err)
			}
			f.ReadFile = os.ReadFile
			f.Stat = os.Stat
			contents, err := f.Check(exampleBindings)
			if err != nil {
				t.Fatal(err)
			}
			for _, entry := range contents.Entries {
				compareBinding(t, f, entry)
			}
		})
	}
}

func compareBinding(t *testing.T, f *file.File, entry file.Entry) {
	// As a scheduler does, assign only the ports that the entry requires.
	ports := map[string]int{}
	for i, name := range entry.Ports {
		ports[name] = 31000 + i
	}
	selector := entry.Name()
	if entry.Job != nil {
		selector = entry.Job.Key()
	}
	want, _, err := launch.Prepare(launch.Request{File: f, Task: selector, ID: "one", Ports: ports, Bindings: exampleBindings, Isolation: launch.IsolationNone}, time.Now())
	if err != nil {
		t.Fatalf("%s under dewar run: %v", selector, err)
	}
	data, err := task.Assignment{Task: entry.Task, Ports: ports}.Encode()
	if err != nil {
		t.Fatal(err)
	}
	info := mesos.TaskInfo{TaskID: mesos.TaskID{Value: "one"}, Data: data}
	for _, s := range entry.Task.Storage {
		info.Resources = append(info.Resources, mesos.Resource{Name: "disk", Disk: &mesos.Resource_DiskInfo{
			Persistence: &mesos.Resource_DiskInfo_Persistence{ID: s.Name}, Volume: &mesos.Volume{ContainerPath: s.ContainerPath()},
		}})
	}
	got, err := Read(&info, Host{Hostname: want.Hostname, User: want.Owner, IP: "127.0.0.1", StoragePaths: func(t *task.Task) map[string]string {
		return sandbox.StoragePaths("one", t, func(_ task.Dir, s task.Storage) string { return launch.Volume{Task: t.Name, Name: s.Name}.Path() })
	}})
	if err != nil {
		t.Fatalf("%s under an executor: %v", selector, err)
	}
	if diff := cmp.Diff(summarizeBinding(want), summarizeBinding(got.Launch)); diff != "" {
		t.Errorf("%s differs (-dewar run +executor):\n%s", selector, diff)
	}
}

func summarizeBinding(l task.Launch) map[string]any {
	summary := map[string]any{}
	for name, number := range l.Ports {
		summary["port "+name] = number
	}
	for _, p := range l.Task.Processes {
		summary["process "+p.Name] = []any{p.Cmdline, p.Argv, p.Env, p.PreStop, p.Checks}
	}
	return summary
}
