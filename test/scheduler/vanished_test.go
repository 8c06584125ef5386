package scheduler

import (
	"fmt"
	"net/http"
	"os"
	"os/exec"
	"os/user"
	"path/filepath"
	"strings"
	"syscall"
	"testing"

	"github.com/dewarhq/dewar/test/support/needs"
	"github.com/dewarhq/dewar/test/support/programs"
)

// Mesos writes the slash of the role as a space in the volume's path, which the command does not quote.
func TestVanishedVolume(t *testing.T) {
	needs.Time(t)
	me, err := user.Current()
	if err != nil {
		t.Fatal(err)
	}
	for name, leavesDirectory := range map[string]bool{"empty": true, "missing": false} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			f := &writerFixture{fixture: newCluster(t, 1, false), job: "/v1/jobs/" + me.Username + "/test/db"}
			f.node = f.newNode()
			f.options = append(f.options, "--role", "eng/dewar")
			f.startNode(f.node)
			f.mustDo(http.MethodPost, "/v1/jobs", fmt.Appendf(nil, `{"jobs": [{"role": %q, "environment": "test", "name": "db", "service": true, "task": {
				"processes": [{"name": "db", "cmdline": "cd {{storage.data}} && echo up >>log && exec sleep 1000"}], "storage": [{"name": "data", "size": "1MB"}],
				"resources": {"cpu": 0.1, "ram": "64MB", "disk": "64MB"}}}]}`, me.Username), nil)
			f.waitFor("the first task", func() bool { return len(f.running(f.job)) == 1 })
			volumes, _ := filepath.Glob(f.WorkDir(0) + "/volumes/roles/eng dewar/[^.]*") // the pattern is valid
			if len(volumes) != 1 {
				t.Fatalf("got the volumes %q", volumes)
			}
			f.volume = volumes[0]
			f.waitForLog("up")

			dewar := func(args ...string) string {
				out, _ := exec.Command(programs.Path(t, "dewar"), append(args, "--scheduler", f.url, "db")...).CombinedOutput() // the caller checks the effect
				return string(out)
			}
			unmounted := f.volume + ".unmounted"
			f.must(os.Rename(f.volume, unmounted))
			if leavesDirectory {
				f.must(os.MkdirAll(f.volume, 0o755))
			}
			t.Log(dewar("job", "restart", "--yes"))
			f.waitFor("job why to name the volume", func() bool {
				why := dewar("job", "why")
				return (strings.Contains(why, "not mounted") && strings.Contains(why, f.volume)) || f.read("log") != ""
			})
			if entries, _ := os.ReadDir(f.volume); len(entries) > 0 {
				t.Fatalf("a task has written %v to the empty directory", entries)
			}
			t.Log(dewar("job", "why"))
			f.must(syscall.Rename(unmounted, f.volume)) // it replaces an empty directory, which the agent may create at any time
			f.waitForLog("up up")
		})
	}
}
