// Package bubble runs tests in the virtual time of testing/synctest.
package bubble

import (
	"runtime"
	"runtime/debug"
	"slices"
	"sync"
	"testing"
	"testing/synctest"
)

var (
	mu      sync.Mutex
	running int // bubbles that require a single thread
	procs   int // GOMAXPROCS before the first of them
)

// Test is like synctest.Test, but is safe under the race detector.
//
// In Go 1.26, the detector crashes if two threads fire timers of one bubble at the same time
// (https://go.dev/issue/78156), so a race build uses one thread meanwhile. The detector still finds
// races, because it looks for missing synchronization and not for simultaneous access.
func Test(t *testing.T, test func(*testing.T)) {
	t.Helper()
	if hasRaceDetector() {
		defer useOneThread()()
	}
	synctest.Test(t, test)
}

func hasRaceDetector() bool {
	info, ok := debug.ReadBuildInfo()
	return ok && slices.Contains(info.Settings, debug.BuildSetting{Key: "-race", Value: "true"})
}

// useOneThread limits GOMAXPROCS to 1 until every caller has called restore.
func useOneThread() (restore func()) {
	mu.Lock()
	defer mu.Unlock()
	if running == 0 {
		procs = runtime.GOMAXPROCS(1)
	}
	running++
	return func() {
		mu.Lock()
		defer mu.Unlock()
		running--
		if running == 0 {
			runtime.GOMAXPROCS(procs)
		}
	}
}
