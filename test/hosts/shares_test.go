package hosts

import (
	"os"
	"path/filepath"
	"testing"

	"golang.org/x/sys/unix"

	"github.com/dewarhq/dewar/sandbox/cgroup"
	"github.com/dewarhq/dewar/test/support/needs"
	"github.com/dewarhq/dewar/test/support/wait"
)

// Before version 252, systemd does not delegate the cpu and io controllers to users.
func TestSharesWithoutControllers(t *testing.T) {
	needs.Root(t)
	h := newHost(t)
	cgroups, err := cgroup.Detect()
	h.must(err)
	if cgroups.Own[cgroup.UnifiedKey] == "" {
		t.Skip(needs.Prefix + "a unified hierarchy")
	}
	h.privateMounts()
	const nobody = 65534
	h.switchUser(nobody)
	parent := filepath.Join(cgroups.Own[cgroup.UnifiedKey], filepath.Base(h.dir)) // passes on no controller
	h.must(os.Mkdir(parent, 0o755))
	t.Cleanup(func() { wait.RemoveCgroup(t, parent) })

	run := func(name string, status int, file string) string {
		scope := filepath.Join(parent, name)
		h.must(os.Mkdir(scope, 0o755))
		t.Cleanup(func() { wait.RemoveCgroup(t, scope) })
		for _, entry := range []string{".", "cgroup.procs", "cgroup.subtree_control"} {
			h.must(os.Chown(filepath.Join(scope, entry), nobody, nobody))
		}
		fd, err := unix.Open(scope, unix.O_PATH|unix.O_CLOEXEC, 0)
		h.must(err)
		defer unix.Close(fd)
		h.attr.UseCgroupFD = true
		h.attr.CgroupFD = fd
		return h.dewar(status, "run", "--logs", "--isolation", "cgroup", h.write(name+".yaml", file))
	}
	h.wantText(run("shares", 0, `
resources: {cpu: 0.5, io: {weight: 200}}
processes:
  - {name: a, cmdline: 'echo $((6*7))x', resources: {cpu: 0.2, io: {weight: 50}}}
  - {name: b, cmdline: 'true'}
`), "42x", "not applied", "cpu: ", "io.weight: ", "cpu of process a: ", "does not list cpu", "does not list io")
	h.wantText(run("limit", 1, "resources: {cpu_hard: 0.5}\nprocesses: [{name: a, cmdline: 'true'}]"), "cpu_hard", "does not list cpu")
}
