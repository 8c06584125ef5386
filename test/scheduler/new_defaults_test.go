package scheduler

import (
	"fmt"
	"net"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync/atomic"
	"testing"

	"github.com/dewarhq/dewar/test/support/needs"
	"github.com/dewarhq/dewar/test/support/programs"
	"github.com/dewarhq/dewar/test/support/registry"
)

// jobsWithNewDefaults has a batch job whose final process fails, and a service whose check is redirected.
const jobsWithNewDefaults = `jobs:
  - {role: %[1]s, environment: test, name: report, task: {resources: {cpu: 0.1, ram: 64MB, disk: 64MB},
      processes: [{name: work, cmdline: "true"}, {name: upload, final: true, cmdline: "echo no space >&2; exit 3"}]}}
  - {role: %[1]s, environment: test, name: web, service: true, update_config: {watch: 0s},
     task: {resources: {cpu: 0.1, ram: 64MB, disk: 64MB}, processes: [{name: web, cmdline: exec sleep 1000,
      check: {interval: 10s, timeout: 10s, initial_interval: 0s, http: {port: %[2]d, path: "/to/{{page}}"}}}]}}
`

// Jobs that 0.15 has stored get the new defaults only when their file is deployed after the upgrade. The
// dewar of the last release sees the same differences as the tree's.
func TestNewDefaultsThroughUpgrade(t *testing.T) {
	needs.AnyUser(t)
	needs.Time(t)
	t.Parallel()
	var followed atomic.Bool
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if target, redirects := strings.CutPrefix(r.URL.Path, "/to"); redirects {
			http.Redirect(w, r, target, http.StatusFound)
			return
		}
		followed.Store(true)
		if r.URL.Path == "/broken" {
			w.WriteHeader(http.StatusInternalServerError)
		}
	}))
	t.Cleanup(server.Close)

	released := programs.Version(15).Dir(t)
	f := newCluster(t, 1, false)
	f.node = f.newNode()
	upgraded := f.options
	f.bin = released
	f.options = append(slices.Clip(upgraded), "--shim", released+"/dewar-shim", "--executor", released+"/dewar-executor")
	f.startNode(f.node)
	path := filepath.Join(t.TempDir(), "jobs.yaml")
	f.must(os.WriteFile(path, fmt.Appendf(nil, jobsWithNewDefaults, f.ownRole(), server.Listener.Addr().(*net.TCPAddr).Port), 0o600))
	web, report := f.ownRole()+"/test/web", f.ownRole()+"/test/report"
	user := f.newCLIUser()
	firstUser := user
	firstUser.program = released + "/dewar"
	oldUser := user
	oldUser.program = programs.LastRelease().Program(t, "dewar")

	firstUser.dewar(0, "job", "run", "--bind", "page=good", path)
	f.node.stop()
	f.bin = tree
	f.options = upgraded
	f.start()
	user.dewar(0, "job", "restart", "--wait", web)
	user.dewar(0, "job", "wait", "--ready", web)
	if followed.Load() {
		t.Fatal("a job that 0.15 has stored has followed a redirect")
	}
	const newDefault = `task.behaviors: nothing → ["follow_redirects"`
	for _, u := range []cliUser{user, oldUser} {
		u.checkContains(u.dewar(1, "job", "diff", "--bind", "page=good", path), newDefault, "(new default)")
		u.dewar(0, "job", "diff", "--bind", "page=good", path, report)
	}
	user.checkContains(user.dewar(0, "job", "run", "--bind", "page=good", path), "already succeeded", "1 instance to update")
	if !followed.Load() {
		t.Error("the deployed job has not followed the redirect")
	}
	oldUser.dewar(0, "job", "diff", "--bind", "page=good", path)
	oldUser.dewar(0, "job", "inspect", web)

	user.checkContains(user.dewar(1, "job", "run", "--bind", "page=broken", path, web), "HTTP status 500 after a redirect to /broken")
	user.checkContains(user.dewar(1, "job", "run", "--rerun", "--bind", "page=good", path, report), "process upload exited with status 3", "no space")
}

// The command of a job's image alone gets the stop signal, and its storage must cover the image's VOLUME.
func TestJobImageDefaults(t *testing.T) {
	f := newImageFixture(t)
	const pool = `cd $MESOS_SANDBOX; trap 'kill -USR1 $!; wait $!; exit' TERM
sh -c 'trap "> finished; exit" USR1; > started; while :; do sleep 0.1; done' & wait`
	f.registry.Push("pool", registry.Config{Cmd: []string{"/bin/sh", "-c", pool}, Volumes: map[string]struct{}{"/var/lib/db": {}}})
	withStorage := func(path string) string {
		file := f.file("db", "pool", "service: true,", "")
		text, err := os.ReadFile(file)
		f.must(err)
		storage := fmt.Sprintf("task: {storage: [{name: data, size: 1MB, path: %s}], ", path)
		f.must(os.WriteFile(file, []byte(strings.Replace(string(text), "task: {", storage, 1)), 0o644))
		return file
	}
	f.checkDewar(100, `keeps its data in "/var/lib/db"`, "job", "run", withStorage("/srv"))
	f.checkDewar(0, "created", "job", "create", withStorage("/var/lib"))
	f.waitForFile("started", 1)
	f.checkDewar(0, "", "job", "stop", "--wait", "www/test/db")
	f.waitForFile("finished", 1)
}
