package daemon

import (
	"os"
	"path/filepath"
	"testing"

	"github.com/dewarhq/dewar/test/support/needs"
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
