package hosts

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/dewarhq/dewar/internal/filelock"
	"github.com/dewarhq/dewar/task"
	"github.com/dewarhq/dewar/test/support/needs"
	"github.com/dewarhq/dewar/test/support/programs"
	"github.com/dewarhq/dewar/test/support/registry"
	"github.com/dewarhq/dewar/test/support/wait"
)

// The process "other" keeps the task's user namespace alive while "main" restarts.
const printsPrivateIDs = "isolation: {users: private}\n" + printsIDs + "  - {name: other, cmdline: touch started; exec sleep 300}\n"

func TestGroupsThatCannotBeMapped(t *testing.T) {
	needs.Root(t)
	programs.Container(t)
	var many strings.Builder
	for i := range 400 {
		fmt.Fprintf(&many, "team%d:x:%d:nobody\n", i, 1234500000+2*i)
	}
	for name, c := range map[string]struct{ groups, want, warning string }{
		"too many":    {many.String(), "<65534 70010 1234500000 1234500002 ", "ID map is full"},
		"in the pool": {"high:x:1879048200:nobody\n", "<65534 70010>", "ID 1879048200 is in the pool"},
	} {
		t.Run(name, func(t *testing.T) {
			h := newDirectoryHost(t, "files extrausers")
			h.setDirectory(directoryUsers, oneGroup+c.groups)
			file := h.write("ids.yaml", `{isolation: {users: private}, processes: [{name: main, cmdline: 'echo "<$(id -G)>"'}]}`)
			h.wantText(h.dewar(0, "run", "--logs", "--user", "nobody", file), c.want, "not applied: groups of user nobody", c.warning)
		})
	}
}

// The image and the directory each have a group 6001.
func TestDirectoryGroupIsApartFromImageGroup(t *testing.T) {
	needs.Root(t)
	programs.Container(t)
	h := newDirectoryHost(t, "files extrausers")
	r := registry.Start(t)
	r.Push("db", registry.Config{})
	teamFile := h.write("team", "readable")
	h.must(errors.Join(os.Chown(teamFile, 0, 6001), os.Chmod(teamFile, 0o040)))
	file := h.write("db.yaml", fmt.Sprintf(`name: db
image: %s/db
isolation: {volumes: [{source: %s, target: /team}]}
storage: [{name: data, size: 1MB, path: /srv}]
processes: [{name: main, cmdline: 'mkdir -p /srv/db && chown 1000:6001 /srv/db && echo "<$(cat /team)>"'}]`, r.Host, teamFile))
	h.wantText(h.dewar(0, "run", "--logs", "--user", "nobody", file), "<>")
	h.setDirectory(directoryUsers, "team:x:6001:nobody\n")
	h.wantText(h.dewar(0, "run", "--logs", "--user", "nobody", file), "<readable>")
}

// A supervisor can find groups that the running task's user namespace lacks, for example because its
// predecessor did not search the directory.
func TestNewSupervisorKeepsGroupMap(t *testing.T) {
	needs.Root(t)
	programs.Container(t)
	h := newDirectoryHost(t, "files extrausers")
	h.setDirectory(directoryUsers, oneGroup)
	if out := h.start(printsPrivateIDs, "--user", "nobody"); strings.Contains(out, "groups of user") {
		t.Errorf("unexpected warning:\n%s", out)
	}
	h.waitForLog("0 nobody 65534 65534 70010")
	dir := task.Dir(filepath.Join(h.root, "svc"))
	wait.Until(t, "the other process", func() bool {
		_, err := os.Stat(filepath.Join(dir.Sandbox(), "started"))
		return err == nil
	})
	h.setDirectory(directoryUsers, bothGroups)
	h.must(os.Remove(dir.Users())) // version 0.6 has no such file
	supervisor, err := filelock.Holder(dir.Lock())
	h.must(err)
	wait.KillTogether(t, supervisor)
	wait.Until(t, "the next supervisor", func() bool {
		pid, _ := filelock.Holder(dir.Lock())
		return pid != 0 && pid != supervisor
	})

	h.dewar(0, "restart", "svc", "main")
	h.waitForLog("1 nobody 65534 65534 70010")
	h.wantText(h.dewar(0, "status", "svc"), "group 70011 requires a restart")
	h.dewar(0, "restart", "svc")
	h.waitForLog("2 nobody 65534 65534 70010 70011")
}
