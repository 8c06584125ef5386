package daemon

import (
	"os"
	"os/exec"
	"path/filepath"
	"testing"

	"github.com/dewarhq/dewar/test/support/needs"
	"github.com/dewarhq/dewar/test/support/programs"
)

// The web UI shows a health change that has no journal record.
func TestUIShowsCrashLoopRecovery(t *testing.T) {
	needs.AnyUser(t)
	needs.Time(t)
	h := newHost(t)
	h.run("one", `
processes:
  - name: web
    cmdline: exec sleep 1000
    check: {shell: "true", interval: 1h, timeout: 10s}
  - name: shipper
    cmdline: test -e fixed && exec sleep 1000; exit 1
    restart: always
    min_duration: 10ms
    backoff: {max: 200ms}`)
	h.waitForPage("/", "is-degraded", "crash loop")
	h.waitForPage("/tasks/one", "shipper is in a crash loop")
	h.must(os.WriteFile(filepath.Join(h.root, "one/sandbox/fixed"), nil, 0o644))
	h.waitForPage("/", "is-healthy")
}

func TestUIShowsCauseOfUndo(t *testing.T) {
	needs.AnyUser(t)
	needs.Time(t)
	h := newHost(t)
	file := filepath.Join(t.TempDir(), "shop.yaml")
	h.must(os.WriteFile(file, []byte(`processes: [{name: web, cmdline: "exit 7", restart: always, min_duration: 10ms}]`), 0o644))
	deploy := exec.Command(programs.Path(h, "dewar"), "--root", h.root, "run", "--isolation", "none", "--detach", "--replace", "--atomic", "--task-id", "shop", file)
	if output, err := deploy.CombinedOutput(); err == nil {
		t.Fatalf("the release was accepted:\n%s", output)
	}
	for _, page := range []string{"/", "/tasks/shop"} {
		h.waitForPage(page, "KILLED", "the deployment failed: web exited with status 7")
	}
	h.waitForPage("/", "1 task failed in the last hour", `<h2 class="is-failed">Failed on`)
	h.waitForPage("/?search=failed", `href="/tasks/shop"`)
}
