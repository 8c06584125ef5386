package bubble

import (
	"runtime"
	"sync"
	"testing"
	"time"
)

// With synctest.Test instead, the race detector crashes on a host with several CPUs.
func TestSimultaneousTimers(t *testing.T) {
	const ticks = 2000
	before := runtime.GOMAXPROCS(0)
	Test(t, func(t *testing.T) {
		start := time.Now()
		var wg sync.WaitGroup
		for range 20 {
			wg.Go(func() {
				ticker := time.NewTicker(time.Second)
				defer ticker.Stop()
				for range ticks {
					time.Sleep(time.Second)
					<-ticker.C
					<-time.After(0)
				}
			})
		}
		wg.Wait()
		if got := time.Since(start); got != ticks*time.Second {
			t.Errorf("%v of virtual time passed, want %v", got, ticks*time.Second)
		}
	})
	if got := runtime.GOMAXPROCS(0); got != before {
		t.Errorf("GOMAXPROCS is %d afterward, want %d", got, before)
	}
}
