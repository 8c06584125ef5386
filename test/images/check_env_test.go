package images

import (
	"os"
	"strings"
	"testing"

	"github.com/dewarhq/dewar/test/support/needs"
)

// The env of an isolated check reaches its command, but no command line, and does not configure the
// programs that start the command: a Go program does not start with this GOMEMLIMIT.
func TestCheckEnvStaysPrivate(t *testing.T) {
	requireImages(t)
	strace := needs.Program(t, "strace")
	forEachMode(t, []mode{forRole, asOrdinary}, func(t *testing.T, f *fixture) {
		f.must(os.Chmod(f.dir, 0o755))
		file := f.write("task.yaml", `user: nobody
isolation: {users: private}
processes:
  - name: main
    argv: [sleep, "100"]
    ephemeral: true
    env: {EMPTY: of the run}
    check:
      shell: echo "$PASSWORD,$GOMEMLIMIT,$EMPTY," >probed
      env: {PASSWORD: "made-up = password", GOMEMLIMIT: plenty, EMPTY: ""}
      interval: 1m
      timeout: 1m
  - {name: next, after: [{process: main, when: healthy}], ready_timeout: 1m, argv: ["true"]}
`)
		f.prefix = append([]string{strace, "--follow-forks", "--trace=execve", "--string-limit=999", "--output=trace"}, f.prefix...)
		f.dewar("run", "--task-id", "a", file)
		f.checkEqual("the check's variables", f.read("tasks/a/sandbox/probed"), "made-up = password,plenty,,")
		commandLines := f.read("trace")
		f.checkEqual("the check was traced", strings.Contains(commandLines, `"enter"`), true)
		f.checkEqual("a command line has the password", strings.Contains(commandLines, "made-up"), false)
	})
}
