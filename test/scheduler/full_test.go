package scheduler

import (
	"errors"
	"fmt"
	"io"
	"net/http"
	"os"
	"path/filepath"
	"strings"
	"syscall"
	"testing"

	"github.com/dewarhq/dewar/scheduler/api/v1"
	"github.com/dewarhq/dewar/scheduler/client"
	"github.com/dewarhq/dewar/test/support/needs"
)

// While its disk is full the scheduler makes no decisions, because an unrecorded decision could be
// lost. It catches up when space is available again.
func TestFullDisk(t *testing.T) {
	needs.Root(t)
	f := newFixture(t, 2, true)
	f.kill()
	disk := t.TempDir()
	f.wrapper = []string{"unshare", "--mount", "sh", "-c", `mount -t tmpfs -o size=60m small "$0" && exec "$@"`, disk}
	f.options = append(f.options, "--dir", disk)
	f.start()
	job := f.create("web", 4, "serve")
	f.waitFor("4 tasks", func() bool { return len(f.running(job)) == 4 })
	ballast := fmt.Sprintf("/proc/%d/root%s", f.process.Process.Pid, filepath.Join(disk, "ballast"))
	if err := os.WriteFile(ballast, make([]byte, 60<<20), 0o600); !errors.Is(err, syscall.ENOSPC) {
		t.Fatal(err)
	}
	requireDiskReported(t, f)
	before := f.running(job)
	if err := f.StopAgent(0); err != nil {
		t.Fatal(err)
	}
	err := f.Do(t.Context(), http.MethodPost, job+"/scale", v1.Scale{Instances: 5}, nil)
	if refused, ok := errors.AsType[*client.StatusError](err); !ok || refused.Code != http.StatusInsufficientStorage {
		t.Errorf("changing a job on a full disk: got %v, want status 507", err)
	}
	f.waitFor("the scheduler to leave the master", func() bool {
		var c v1.Cluster
		f.mustDo(http.MethodGet, "/v1/cluster", nil, &c)
		return c.Mesos != v1.Connected
	})
	f.waitFor("the job to be stale because of the disk", func() bool {
		var status v1.JobStatus
		f.mustDo(http.MethodGet, job, nil, &status)
		return status.Stale != nil && strings.Contains(status.Stale.Message, "disk is almost full")
	})
	if now := f.running(job); len(now) != 4 || now[0].ID != before[0].ID {
		t.Errorf("running tasks changed from %v to %v", before, now)
	}
	if err := os.Remove(ballast); err != nil {
		t.Fatal(err)
	}
	f.waitFor("all instances on the other agent", func() bool {
		now := f.running(job)
		return len(now) == 4 && now[0].Agent == now[1].Agent && now[1].Agent == now[2].Agent && now[2].Agent == now[3].Agent
	})
	f.mustDo(http.MethodGet, "/health", nil, &v1.Health{})
}

// requireDiskReported checks that every view of a leader without free space reports it.
func requireDiskReported(t *testing.T, f *fixture) {
	t.Helper()
	const reason = "disk is almost full (0 MB free, 16 MB required)"
	for _, c := range []struct {
		path string
		code int
		want string
	}{
		{"/health", 503, reason},
		{"/leader", 200, reason},
		{"/v1/cluster", 200, `"lag":0,"disk_error":"` + reason},
		{"/cluster", 200, reason},
		{"/metrics", 200, "dewar_scheduler_disk_free_bytes 0\n"},
		{"/metrics", 200, "dewar_scheduler_disk_required_bytes 1.6777216e+07\n"},
		{"/metrics", 200, `dewar_scheduler_node_lag_entries{node="`},
	} {
		response, err := http.Get(f.URLs[0] + c.path)
		if err != nil {
			t.Fatal(err)
		}
		body, err := io.ReadAll(response.Body)
		response.Body.Close()
		if err != nil || response.StatusCode != c.code || !strings.Contains(string(body), c.want) {
			t.Errorf("GET %s: %s, %v; want %d with %q in:\n%.2000s", c.path, response.Status, err, c.code, c.want, body)
		}
	}
}
