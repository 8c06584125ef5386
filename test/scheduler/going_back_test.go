package scheduler

import (
	"fmt"
	"os"
	"os/user"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/dewarhq/dewar/test/support/needs"
	"github.com/dewarhq/dewar/test/support/programs"
	"github.com/dewarhq/dewar/test/support/wait"
)

// An update adds storage and CPUs, and the reservation of one new task leaves too little for the old one that it
// has replaced. Another service is pending.
func TestRollbackKeepsDataAndRestoresSiblings(t *testing.T) {
	needs.Time(t)
	t.Parallel()
	f := &writerFixture{fixture: newCluster(t, 1, false)}
	f.node = f.newNode()
	f.options = append(f.options, "--role", "dewar", releasedLogFormatFlag())
	f.startNode(f.node)
	c := f.newCLIUser()
	c.dewar(0, "job", "create", "--wait", f.writeServiceFile("web", "instances: 2", sleeperTask(1)))
	c.dewar(0, "job", "create", f.writeServiceFile("rival", "instances: 1", sleeperTask(2.5)))

	// The watch keeps the rollback from ending, which would release the reservation in any case.
	const fields = "instances: 2, update_config: {batch_size: 2, watch: 1h}"
	const writer = `resources: {cpu: %g, ram: 64MB, disk: 64MB}, storage: [{name: data, size: 1MB}],
  processes: [{name: p, cmdline: 'echo up >>data/log && exec sleep 1000'}]`
	c.dewar(0, "job", "update", f.writeServiceFile("web", fields, fmt.Sprintf(writer, 2.5)))
	var logs []string
	f.waitFor("a file in a volume", func() bool {
		logs, _ = filepath.Glob(f.WorkDir(0) + "/volumes/roles/dewar/*/log") // the pattern is valid
		return len(logs) > 0
	})
	f.volume = filepath.Dir(logs[0])
	f.waitForLog("up")

	key := f.ownRole() + "/test/web"
	c.dewar(0, "job", "rollback", key)
	f.waitFor("both instances to run revision 1", func() bool {
		running := f.running("/v1/jobs/" + key)
		return running[0].Revision == 1 && running[1].Revision == 1
	})
	c.dewar(0, "update", "abort", key)

	c.dewar(0, "job", "update", "--wait", f.writeServiceFile("web", "instances: 2, update_config: {watch: 0}", fmt.Sprintf(writer, 1.0)))
	f.waitForLog("up up")
	t.Run("replay", f.checkReplayByLastRelease)
}

func sleeperTask(cpu float64) string {
	return fmt.Sprintf("resources: {cpu: %g, ram: 64MB, disk: 64MB}, processes: [{name: p, cmdline: exec sleep 1000}]", cpu)
}

// ownRole returns the role whose tasks run as the current user.
func (f *fixture) ownRole() string {
	f.Helper()
	me, err := user.Current()
	if err != nil {
		f.Fatal(err)
	}
	return me.Username
}

// writeServiceFile writes a new job file with one service, and returns its path.
func (f *fixture) writeServiceFile(name, fields, taskFields string) string {
	f.Helper()
	const format = "jobs: [{role: %s, environment: test, name: %s, service: true, %s, task: {%s}}]\n"
	path := filepath.Join(f.TempDir(), name+".yaml")
	if err := os.WriteFile(path, fmt.Appendf(nil, format, f.ownRole(), name, fields, taskFields), 0o600); err != nil {
		f.Fatal(err)
	}
	return path
}

// releasedLogFormatFlag returns the flag that keeps a log readable for the last release.
func releasedLogFormatFlag() string {
	return fmt.Sprintf("--max-log-format=%d", programs.LastRelease().LogFormat)
}

// checkReplayByLastRelease replaces the scheduler by that of the last release, which must compute the same
// state from the log.
func (f *fixture) checkReplayByLastRelease(t *testing.T) {
	released := programs.LastRelease().Dir(t)
	want := f.desiredState(t)
	if want == "" {
		t.Fatal("the backup has no jobs")
	}
	f.node.kill() // so that it takes no snapshot
	f.node.bin = released
	f.node.start()
	if !wait.Poll(waitTimeout, func() bool { return f.desiredState(t) == want }) {
		t.Errorf("the release has the state\n%s\nwant\n%s", f.desiredState(t), want)
	}
}

// desiredState returns the jobs, instances and volumes of a backup. It omits tasks, which any report changes.
func (f *fixture) desiredState(t *testing.T) string {
	var backup strings.Builder
	if err := f.Backup(t.Context(), &backup); err != nil {
		t.Fatal(err)
	}
	var records []string
	for line := range strings.Lines(backup.String()) {
		switch kind, _, _ := strings.Cut(line, ":"); kind {
		case `{"job"`, `{"slot"`, `{"volume"`:
			records = append(records, line)
		}
	}
	slices.Sort(records)
	return strings.Join(records, "")
}
