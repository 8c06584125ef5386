package wait

import (
	"testing"
	"time"

	"github.com/dewarhq/dewar/test/support/bubble"
)

func TestPollStopsAtFirstSuccess(t *testing.T) {
	calls := 0
	ok := Poll(DefaultTimeout, func() bool {
		calls++
		return calls == 3
	})
	if !ok || calls != 3 {
		t.Errorf("Poll() = %v after %d calls, want true after 3", ok, calls)
	}
}

func TestPollTimesOut(t *testing.T) {
	bubble.Test(t, func(t *testing.T) {
		start := time.Now()
		ok := Poll(time.Second, func() bool { return false })
		if elapsed := time.Since(start); ok || elapsed < time.Second || elapsed > time.Second+maxInterval {
			t.Errorf("Poll() = %v after %v, want false after 1s", ok, elapsed)
		}
	})
}
