package scheduler

import (
	"fmt"
	"os"
	"os/user"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/dewarhq/dewar/scheduler/client"
	"github.com/dewarhq/dewar/test/support/needs"
	"github.com/dewarhq/dewar/test/support/programs"
)

// An unchanged file replaces no task at any step of an upgrade, although its explicit log mode now
// has a meaning. Afterward, a service outlives its logs unless it has that mode.
func TestLogTrimmingAfterUpgrade(t *testing.T) {
	needs.AnyUser(t)
	needs.Time(t)
	t.Parallel()
	me, err := user.Current()
	if err != nil {
		t.Fatal(err)
	}
	prefix := me.Username + "/test/"
	file := filepath.Join(t.TempDir(), "jobs.yaml")
	job := func(name string, service bool, process string) string {
		return fmt.Sprintf(`
  - {role: %s, environment: test, name: %s, service: %v, update_config: {watch: 0s},
     task: {resources: {cpu: 0.1, ram: 64MB, disk: 1MB}, processes: [{name: p, %s}]}}`, me.Username, name, service, process)
	}
	const standard = ", logger: {mode: standard}"
	server := fmt.Sprintf(`cmdline: "test -e %s || seq 400000; until grep -qs discarded .logs/p/0/*; do sleep 1; done; touch %[1]s.trimmed; sleep 600"`, file)
	content := "jobs:" + job("batch", false, "cmdline: exit"+standard) + job("default", true, server) + job("standard", true, server+standard)
	if err := os.WriteFile(file, []byte(content), 0o644); err != nil {
		t.Fatal(err)
	}

	f := newCluster(t, 2, false)
	n := f.newNode()
	n.bin = programs.Releases[4].Dir(t) // the last one without keep_logs
	f.startNode(n)
	f.node = n
	c := f.newCLIUser()
	deploy := func(c cliUser) (ids []string) {
		c.dewar(0, "job", "run", file)
		tasks, err := c.ListTasks(t.Context(), client.TaskFilter{Job: prefix + "*"})
		if err != nil {
			t.Fatal(err)
		}
		for _, task := range tasks {
			ids = append(ids, task.ID)
		}
		slices.Sort(ids)
		return ids
	}
	released := c
	released.program = filepath.Join(n.bin, "dewar")
	before := deploy(released)
	for _, format := range []string{"", "5", "6"} { // the client is upgraded first
		if format != "" {
			n.kill()
			n.bin = ""
			n.wrapper = []string{"env", "DEWAR_MAX_LOG_FORMAT=" + format}
			n.start()
		}
		if after := deploy(c); len(after) != 3 || !slices.Equal(after, before) {
			t.Fatalf("with log format %q, the tasks are %q, want %q", format, after, before)
		}
	}

	if err := os.Remove(file); err != nil {
		t.Fatal(err)
	}
	c.dewar(0, "job", "restart", prefix+"default/0")
	c.dewar(0, "job", "restart", prefix+"standard/0")
	exceeded := func(name string) bool {
		return strings.Contains(c.dewar(0, "job", "history", prefix+name), "Disk limit exceeded")
	}
	f.waitFor("a trimmed log, and the failure of the other service", func() bool {
		_, err := os.Stat(file + ".trimmed")
		return err == nil && exceeded("standard")
	})
	if exceeded("default") {
		t.Error("the service with the default logger has failed")
	}
}
