//go:build linux && cgo

package runtime

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/dewarhq/dewar/sandbox/container"
	"github.com/dewarhq/dewar/task"
	"github.com/dewarhq/dewar/test/support/needs"
	"github.com/dewarhq/dewar/test/support/programs"
	"github.com/dewarhq/dewar/test/support/wait"
)

// Changing IDs clears the parent-death signal of libcontainer's init until it has set its
// capabilities. strace prolongs that moment so that the parent can be killed in it.
func TestKilledWhileInitChangesIDs(t *testing.T) {
	needs.Time(t)
	f := newFixture(t)
	f.wrapper = []string{needs.Program(t, "strace"), "-D", "-f", "-o", os.DevNull, "-e", "trace=capset", "-e", "inject=capset:delay_enter=500ms"}
	r := f.start(withPid(task.Private), nobody, "sleep", "60")
	wait.Until(t, "init to change its group", func() bool { return childHasGroup(r.cmd.Process.Pid, nobody) })
	f.must(r.cmd.Process.Kill())
	r.wait()
	waitForNoProcess(t, programs.Path(t, container.Program)+"\x00init")
}

// childHasGroup reports whether a child of the process has the group ID gid.
func childHasGroup(pid, gid int) bool {
	lists, _ := filepath.Glob(fmt.Sprintf("/proc/%d/task/*/children", pid))
	for _, list := range lists {
		children, _ := os.ReadFile(list)
		for child := range strings.FieldsSeq(string(children)) {
			status, _ := os.ReadFile("/proc/" + child + "/status")
			if strings.Contains(string(status), fmt.Sprintf("\nGid:\t%d\t", gid)) {
				return true
			}
		}
	}
	return false
}
