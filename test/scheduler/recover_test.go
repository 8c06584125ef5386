package scheduler

import (
	"errors"
	"maps"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	v1 "github.com/dewarhq/dewar/scheduler/api/v1"
	"github.com/dewarhq/dewar/scheduler/client"
	"github.com/dewarhq/dewar/test/support/idleexecutor"
	"github.com/dewarhq/dewar/test/support/needs"
	"github.com/dewarhq/dewar/test/support/programs"
)

// An event panics on three nodes. The operator runs the command that a node prints, and
// follows the steps in docs/operations/high-availability.md. No task is stopped.
func TestRecoverFromPanic(t *testing.T) {
	needs.AnyUser(t)
	t.Parallel()
	c := newStableHACluster(t)
	logs := t.TempDir()
	logOf := func(n *node) string { return filepath.Join(logs, strings.TrimPrefix(n.url, "http://")) }
	for range 3 {
		n := c.newNode()
		n.wrapper = []string{"sh", "-c", `exec "$@" 2>>"$0"`, logOf(n)}
		c.addLocalNode(n)
	}
	c.waitFor("three nodes", func() bool { return c.voters() == 3 })
	web := c.create("web", 2, "serve")
	c.waitFor("2 tasks", func() bool { return len(c.running(web)) == 2 })
	before := c.running(web)

	var leader *node
	c.waitFor("a leader", func() bool { leader = c.leader(nil); return leader != nil })
	once := client.Client{URLs: []string{leader.url}, RetryTimeout: time.Nanosecond}
	if err := once.Do(t.Context(), http.MethodPost, web+"/kill", []byte(`{"reason": "panic"}`), nil); err == nil {
		t.Fatal("the kill was acknowledged")
	}
	if status := leader.exitStatus(); status != 111 {
		t.Errorf("exit status after the first panic = %d, want 111", status)
	}
	others := slices.DeleteFunc(slices.Clone(c.nodes), func(n *node) bool { return n == leader })
	for _, n := range others { // they have exited too, or have no quorum
		n.kill()
	}
	backup := runPrintedRecovery(t, logOf(restartUntilFailed(t, leader, others[0])))
	for _, n := range c.nodes {
		if err := os.Rename(n.dir(), n.dir()+".old"); err != nil {
			t.Fatal(err)
		}
	}
	c.node.start()
	c.waitFor("a session", func() bool { return masterSession(c.fixture, c.url) == v1.Connected })
	restore := exec.Command(programs.Path(t, "dewar"), "cluster", "restore", backup)
	restore.Env = append(os.Environ(), "DEWAR_SCHEDULER="+c.url)
	if out, err := restore.CombinedOutput(); err != nil {
		t.Fatalf("restore: %v\n%s", err, out)
	}
	for _, n := range c.nodes[1:] {
		n.start()
	}
	c.waitFor("three nodes", func() bool { return c.voters() == 3 })
	late := c.create("late", 1, "serve")
	c.waitFor("a new task", func() bool { return len(c.running(late)) == 1 })
	if now := c.running(web); !maps.EqualFunc(before, now, func(a, b v1.Task) bool { return a.ID == b.ID }) {
		t.Errorf("running tasks = %v, want %v", now, before)
	}
	if live, err := idleexecutor.LiveTasks(c.notes); err != nil || len(live) != 3 {
		t.Errorf("living tasks = %v, %v; want 3", live, err)
	}
}

// restartUntilFailed starts two of three nodes, and returns one that exits with the status
// after which systemd gives up. The other may never learn that the entry is committed.
func restartUntilFailed(t *testing.T, a, b *node) *node {
	t.Helper()
	a.start()
	b.start()
	for {
		exited, other := a, b
		select {
		case <-a.exited:
		case <-b.exited:
			exited, other = b, a
		case <-time.After(waitTimeout):
			t.Fatal("no node exited with status 100")
		}
		switch status := exited.process.ProcessState.ExitCode(); {
		case status == 100:
			other.kill()
			return exited
		case status == 111 && exited == b: // it did not have the entry before
			b.start()
		default:
			t.Fatalf("exit status after a restart = %d, want 100", status)
		}
	}
}

// exitStatus waits until the node exits by itself.
func (n *node) exitStatus() int {
	n.t.Helper()
	select {
	case <-n.exited:
	case <-time.After(waitTimeout):
		n.t.Fatal("the scheduler did not exit")
	}
	return n.process.ProcessState.ExitCode()
}

// runPrintedRecovery runs the command in a node's log, and returns the path of the backup.
func runPrintedRecovery(t *testing.T, logFile string) string {
	t.Helper()
	log, err := os.ReadFile(logFile)
	if err != nil {
		t.Fatal(err)
	}
	t.Logf("log of the node:\n%s", log)
	const event = `log entry \d+, event 1 of 1 \("killed", job \S+/test/web`
	found := regexp.MustCompile(`(?s)panic in ` + event + `.*goroutine \d+.*\n    (\S+ recover --dir (\S+) )(\S+)\n`).FindSubmatch(log) // Raft may log later
	if found == nil {
		t.Fatal("the log lacks the event, the stack or the command")
	}
	command, dir, file, workDir := string(found[1]), string(found[2]), string(found[3]), t.TempDir()
	run := func(file string, wantStatus int, want string) {
		t.Helper()
		cmd := exec.Command("sh", "-c", command+file)
		cmd.Dir = workDir
		out, err := cmd.CombinedOutput()
		t.Logf("%s:\n%s", command+file, out)
		if _, exited := errors.AsType[*exec.ExitError](err); err != nil && !exited {
			t.Fatal(err)
		}
		if status := cmd.ProcessState.ExitCode(); status != wantStatus || !regexp.MustCompile(want).Match(out) {
			t.Fatalf("exit status %d, want %d and output that matches %q", status, wantStatus, want)
		}
	}
	run(dir+"/snapshots/x", 100, "inside the scheduler's directory")
	run(file, 0, "1 job and 2 tasks.*\n  omitted: "+event)
	run(file, 100, "already exists")
	path := filepath.Join(workDir, file)
	if info, err := os.Stat(path); err != nil || info.Mode().Perm() != 0o600 {
		t.Errorf("backup: %v, %v; want mode 0600", info, err)
	}
	return path
}

// newStableHACluster is like newHACluster for a test in which no agent fails.
func newStableHACluster(t *testing.T) *haCluster {
	t.Helper()
	return &haCluster{workload: workload{fixture: newCluster(t, 3, true)}, doors: map[*node]*masterProxy{}}
}

// masterSession returns the state of the Mesos session of the scheduler at a URL.
func masterSession(f *fixture, url string) string {
	var is v1.Cluster
	one := client.Client{URLs: []string{url}, RetryTimeout: waitTimeout}
	if err := one.Do(f.Context(), http.MethodGet, "/v1/cluster", nil, &is); err != nil {
		f.Error(err)
	}
	return is.Mesos
}
