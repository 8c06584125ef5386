package scheduler

import (
	"fmt"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"syscall"
	"testing"

	"github.com/dewarhq/dewar/local/minimesos"
	v1 "github.com/dewarhq/dewar/scheduler/api/v1"
	"github.com/dewarhq/dewar/test/support/mesostest"
	"github.com/dewarhq/dewar/test/support/needs"
	"github.com/dewarhq/dewar/test/support/programs"
)

// openingJob is a service that makes its data as open as modes can. Its arguments are its name, its role,
// and the user of its process and its volume.
const openingJob = `jobs:
- name: %s
  role: %s
  environment: test
  service: true
  task:
    resources: {cpu: 0.1, ram: 64MB, disk: 16MB}
    files: [{path: app.conf, content: setting}]
    storage: [{name: data, size: 1MB, user: %[3]s}]
    processes:
    - {name: main, user: %[3]s, cmdline: 'chmod 755 data/ && cat $HOME/app.conf >{{storage.data}}/rows && exec sleep 1000'}
`

// Accounts of every Debian host, and one that no job names.
const (
	daemonUID   = 1
	nobodyUID   = 65534
	strangerUID = 54321
)

// privacyFixture is an agent whose work directory every account can enter.
type privacyFixture struct{ *fixture }

// newPrivacyFixture starts the scheduler in bin, with the tree's executor.
func newPrivacyFixture(t *testing.T, c minimesos.Config, bin string) privacyFixture {
	c.Dir = t.TempDir()
	if err := os.Chmod(filepath.Dir(c.Dir), 0o755); err != nil {
		t.Fatal(err)
	}
	f := newClusterOf(t, c, false)
	f.node = f.newNode()
	f.bin = bin
	f.options = append(f.options, "--role", "dewar", "--shim", programs.Path(t, "dewar-shim"), "--executor", programs.Path(t, "dewar-executor"))
	f.startNode(f.node)
	return privacyFixture{f}
}

// deploy starts an openingJob, and returns the paths of a file in its sandbox and of one in its volume.
func (f privacyFixture) deploy(name, role, user string) (config, rows string) {
	f.Helper()
	f.mustDo(http.MethodPost, "/v1/jobs", fmt.Appendf(nil, openingJob, name, role, user), nil)
	find := func(pattern string) (path string) {
		f.waitFor(pattern, func() bool {
			paths, _ := filepath.Glob(f.WorkDir(0) + pattern) // the pattern is valid
			if len(paths) > 0 {
				path = paths[0]
			}
			return path != ""
		})
		return path
	}
	rows = find("/volumes/roles/dewar/" + role + "-test-" + name + "-*/rows")
	return find("/slaves/*/frameworks/*/executors/*-test-" + name + "-*/runs/*/sandbox/app.conf"), rows
}

func (f privacyFixture) wantReadable(uid uint32, want bool, paths ...string) {
	f.Helper()
	for _, path := range paths {
		cmd := exec.Command("cat", path)
		cmd.SysProcAttr = &syscall.SysProcAttr{Credential: &syscall.Credential{Uid: uid, Gid: uid}}
		if out, err := cmd.CombinedOutput(); (err == nil) != want {
			f.Errorf("user %d reads %s: got %q, want success: %v", uid, path, out, want)
		}
	}
}

func TestJobDataIsClosed(t *testing.T) {
	needs.Root(t)
	needs.Time(t)
	t.Parallel()
	newPrivacyFixture(t, minimesos.Config{}, tree).checkClosed()
}

// Here the agent mounts the volumes instead of linking them.
func TestJobDataIsClosedWithIsolators(t *testing.T) {
	needs.Root(t)
	needs.Time(t)
	needs.CgroupV1(t, "cpu", "memory")
	t.Parallel()
	var c minimesos.Config
	c.Agent.Cgroup = mesostest.NewAgentCgroup(t, mesostest.OwnCgroup(t))
	c.Agent.Isolators = true
	newPrivacyFixture(t, c, tree).checkClosed()
}

// A job that 0.15 has stored stays open, and so does the parent of its volume.
func TestStoredJobStaysOpen(t *testing.T) {
	needs.Root(t)
	needs.Time(t)
	t.Parallel()
	f := newPrivacyFixture(t, minimesos.Config{}, programs.Version(15).Dir(t))
	oldConfig, oldRows := f.deploy("old", "root", "daemon")
	f.node.stop()
	f.bin = tree
	f.node.start()
	f.waitFor("the new format", func() bool {
		var diff v1.Diff
		f.mustDo(http.MethodPost, "/v1/jobs/root/test/old/diff", fmt.Appendf(nil, openingJob, "old", "root", "daemon"), &diff)
		return len(diff.Lines) > 0
	})
	newConfig, _ := f.deploy("new", "root", "daemon")
	f.wantReadable(strangerUID, true, oldConfig, oldRows)
	f.wantReadable(strangerUID, false, newConfig)
}

func (f privacyFixture) checkClosed() {
	shopConfig, shopRows := f.deploy("shop", "root", "daemon")
	blogConfig, blogRows := f.deploy("blog", "nobody", "nobody")
	f.wantReadable(daemonUID, true, shopConfig, shopRows)
	f.wantReadable(nobodyUID, true, blogConfig, blogRows)
	f.wantReadable(nobodyUID, false, shopConfig)
	f.wantReadable(strangerUID, false, shopConfig, shopRows, blogConfig, blogRows)

	// A job of only root may have opened its volume for any account.
	_, rootRows := f.deploy("open", "root", "root")
	f.wantReadable(strangerUID, true, rootRows)
	f.wantReadable(strangerUID, false, shopConfig)
}
