package released

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"
)

// testEdits adapt the last release's tests to their lane. An edit never changes an expectation;
// DifferencesFile is for those.
var testEdits = []struct{ file, old, new string }{
	// A CLI script continues after a failed command, so that an accepted difference does not hide
	// the rest of it. testscript has no flag for that.
	{file: ScriptRunner, old: "testscript.Params{", new: "testscript.Params{ContinueOnError: true,"},

	// Where orphans are reaped at once, a process that dies with its shim is gone before the kill.
	{file: "test/hosts/crash_test.go", old: "h.must(unix.Kill(pid, unix.SIGKILL))", new: "_ = unix.Kill(pid, unix.SIGKILL)"},

	// Tests must not install and stop units on a contributor's host.
	{file: "test/support/needs/kernel_linux.go", old: "/run/systemd/system", new: "/run/dewar-vm"},

	// With only cgroup v2, newgroups has already moved the test out of its tasks' parent cgroup.
	{file: "test/mesos/faults_test.go", old: "if host.Mode == cgroup.V2 {", new: "if inParent, _ := host.ForeignProcs(); len(inParent) > 0 {"},

	// A command that runs as another user must not inherit the USER of root's login.
	{file: "test/hosts/host_test.go", old: "append(os.Environ(),", new: `append(os.Environ(), "USER=",`},
}

// EditTests applies testEdits to the extracted source of the last release.
func EditTests(source string) error {
	for _, edit := range testEdits {
		path := filepath.Join(source, edit.file)
		text, err := os.ReadFile(path)
		if err != nil {
			return err
		}
		if !strings.Contains(string(text), edit.old) {
			return fmt.Errorf("the release's %s does not contain %q; update test/released/edits.go", edit.file, edit.old)
		}
		if err := os.WriteFile(path, []byte(strings.ReplaceAll(string(text), edit.old, edit.new)), 0o644); err != nil {
			return err
		}
	}
	return nil
}
