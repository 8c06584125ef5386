package stopsignal

import (
	"context"
	"os"
	"syscall"
	"testing"
	"time"

	"github.com/dewarhq/dewar/test/support/bubble"
)

func TestDiscardEchoes(t *testing.T) {
	const ms = time.Millisecond
	type arrivals map[time.Duration]os.Signal
	for name, c := range map[string]struct {
		first      os.Signal
		later      arrivals
		wantSecond os.Signal
		wantWait   time.Duration
		wantQueued int
	}{
		"no echo":                {first: syscall.SIGTERM, wantWait: 250 * ms},
		"closed terminal":        {first: syscall.SIGHUP, later: arrivals{ms: syscall.SIGHUP}, wantWait: 250 * ms},
		"several echoes":         {first: syscall.SIGTERM, later: arrivals{ms: syscall.SIGTERM, 249 * ms: syscall.SIGHUP}, wantWait: 250 * ms},
		"SIGHUP overtakes":       {first: syscall.SIGHUP, later: arrivals{ms: syscall.SIGTERM}, wantWait: 250 * ms},
		"SIGHUP and two others":  {first: syscall.SIGHUP, later: arrivals{ms: syscall.SIGTERM, 2 * ms: syscall.SIGINT}, wantSecond: syscall.SIGINT, wantWait: 2 * ms},
		"forwarded Ctrl-C":       {first: syscall.SIGINT, later: arrivals{99 * ms: syscall.SIGINT}, wantWait: 100 * ms},
		"Ctrl-C twice":           {first: syscall.SIGINT, later: arrivals{101 * ms: syscall.SIGINT}, wantWait: 100 * ms, wantQueued: 1},
		"SIGHUP after the delay": {first: syscall.SIGTERM, later: arrivals{251 * ms: syscall.SIGHUP}, wantWait: 250 * ms, wantQueued: 1},
		"another signal":         {first: syscall.SIGTERM, later: arrivals{ms: syscall.SIGINT}, wantSecond: syscall.SIGINT, wantWait: ms},
	} {
		t.Run(name, func(t *testing.T) {
			bubble.Test(t, func(t *testing.T) {
				signals := make(chan os.Signal, len(c.later))
				for delay, sig := range c.later {
					time.AfterFunc(delay, func() { signals <- sig })
				}
				start := time.Now()
				second := DiscardEchoes(t.Context(), c.first, signals)
				if waited := time.Since(start); second != c.wantSecond || waited != c.wantWait {
					t.Errorf("got %v after %v, want %v after %v", second, waited, c.wantSecond, c.wantWait)
				}
				time.Sleep(time.Second)
				if len(signals) != c.wantQueued {
					t.Errorf("%d signals are left, want %d", len(signals), c.wantQueued)
				}
			})
		})
	}
}

func TestDiscardEchoesEmptiesQueueAfterWait(t *testing.T) {
	expired, cancel := context.WithCancel(t.Context())
	cancel()
	signals := make(chan os.Signal, 2)
	signals <- syscall.SIGTERM
	signals <- syscall.SIGHUP
	if second := DiscardEchoes(expired, syscall.SIGTERM, signals); second != nil || len(signals) != 0 {
		t.Errorf("got %v with %d signals left, want nil and none", second, len(signals))
	}
}
