package cluster_test

import (
	"strings"
	"testing"

	"github.com/dewarhq/dewar/test/cluster"
)

func TestUpdateNamesItsWatchOnce(t *testing.T) {
	run(t, cluster.Config{}, func(f fixture) {
		release := func(config, version string) string {
			return f.appFile("web, update_config: {" + config + "}, " + cluster.Service(version))
		}
		expectCount := func(want int, text string, args ...string) {
			f.Helper()
			output, status := f.TryDewar(args...)
			if status != 0 {
				f.Fatalf("dewar %s: got exit status %d, want 0:\n%s", args, status, output)
			}
			if got := strings.Count(output, text); got != want {
				f.Errorf("dewar %s: %q appears %d times, want %d:\n%s", args, text, got, want, output)
			}
		}
		expectCount(0, "(watch)", "job", "run", release("", "first"))
		expectCount(1, "must stay ready for 45s (watch)", "job", "run", release("", "second"))
		expectCount(1, "must stay ready for 12s (watch)", "job", "update", "--wait", release("watch: 12s", "third"))
		expectCount(0, "(watch)", "job", "run", release("watch: 0s", "fourth"))

		const longerPolicy = "web, update_config: {watch: 5s, sla_aware: true}, sla_policy: {percentage: 50, duration: 20s}, "
		expectCount(1, "must stay ready for 20s (watch)", "job", "run", f.appFile(longerPolicy+cluster.Service("fifth")))
	})
}
