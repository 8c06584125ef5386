package scheduler

import (
	"fmt"
	"os"
	"os/user"
	"path/filepath"
	"strings"
	"testing"

	"github.com/dewarhq/dewar/test/support/needs"
	"github.com/dewarhq/dewar/test/support/programs"
)

// createAndWait runs job create --wait for a service with one process, and checks the exit status.
func (c cliUser) createAndWait(want int, name, process string) string {
	c.Helper()
	me, err := user.Current()
	if err != nil {
		c.Fatal(err)
	}
	file := filepath.Join(c.TempDir(), "job.yaml")
	job := fmt.Appendf(nil, `jobs: [{name: %s, role: %s, environment: test, cluster: here, service: true,
  task: {resources: {cpu: 0.1, ram: 64MB, disk: 64MB}, processes: [{name: app, %s}]}}]`, name, me.Username, process)
	if err := os.WriteFile(file, job, 0o600); err != nil {
		c.Fatal(err)
	}
	return c.dewar(want, "job", "create", "--wait", "--timeout", "2m", file)
}

// Without health summaries, RUNNING counts as ready, and a throttled instance as a crash loop.
func TestCreateWaitWithReleasedPrograms(t *testing.T) {
	needs.AnyUser(t)
	needs.Time(t)
	t.Parallel()
	released := programs.Releases[1].Dir(t) // the last one without summaries
	for name, useReleased := range map[string]func(*node){
		"scheduler": func(n *node) { n.bin = released },
		"executor": func(n *node) {
			n.options = append(n.options, "--shim", filepath.Join(released, "dewar-shim"), "--executor", filepath.Join(released, "dewar-executor"))
		},
	} {
		t.Run(name, func(t *testing.T) {
			f := newCluster(t, 1, false)
			f.node = f.newNode()
			useReleased(f.node)
			f.startNode(f.node)
			c := f.newCLIUser()
			c.createAndWait(0, "web", "cmdline: exec sleep 1000")
			if output := c.dewar(0, "job", "status", "*/test/web"); !strings.Contains(output, " yes ") {
				t.Errorf("the instance is not shown as ready:\n%s", output)
			}
			c.createAndWait(1, "broken", "argv: [/nonexistent]") // never RUNNING
		})
	}
}
