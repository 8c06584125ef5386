//go:build linux

package pull

import (
	"errors"
	"net"
	"net/http"
	"syscall"
	"testing"
	"time"

	"github.com/dewarhq/dewar/test/support/bubble"
)

func TestFailover(t *testing.T) {
	status := func(code int, retryAfter time.Duration) error {
		return &statusError{errors.New(http.StatusText(code)), code, retryAfter}
	}
	refused := &net.OpError{Op: "dial", Err: syscall.ECONNREFUSED}
	unknown := &net.OpError{Op: "dial", Err: &net.DNSError{IsNotFound: true}}
	const never, minute = time.Hour, time.Minute
	for name, c := range map[string]struct {
		mirror, registry error         // mirror nil: there is none
		recovers         time.Duration // when transient errors stop
		down             bool          // the registry has never responded
		fileServer       bool
		want             string
		earliest, latest time.Duration
	}{
		"Retry-After":             {registry: status(429, 2*minute), recovers: time.Second, want: "ok", earliest: 2 * minute, latest: 2 * minute},
		"Retry-After is too long": {registry: status(429, 6*minute), recovers: never, want: "transient"},
		"outage":                  {registry: status(502, 0), recovers: 299 * time.Second, want: "ok", earliest: 4 * minute, latest: 5 * minute},
		"long outage":             {registry: status(503, 0), recovers: never, want: "transient", earliest: 5 * minute, latest: 5 * minute},
		"restart":                 {registry: refused, recovers: minute, want: "ok", earliest: minute, latest: 2 * minute},
		"no server":               {registry: refused, recovers: never, down: true, want: "transient"},
		"file server restarts":    {registry: refused, recovers: 5 * time.Second, down: true, fileServer: true, want: "ok", earliest: 5 * time.Second, latest: 7 * time.Second},
		"no file server":          {registry: refused, recovers: never, down: true, fileServer: true, want: "transient", earliest: 11 * time.Second, latest: 15 * time.Second},
		"proxy restarts":          {registry: proxyError{503}, recovers: 5 * time.Second, down: true, fileServer: true, want: "ok", earliest: 5 * time.Second, latest: 7 * time.Second},
		"proxy outage":            {registry: proxyError{503}, recovers: never, want: "transient", earliest: 5 * minute, latest: 5 * minute},
		"wrong name at a proxy":   {registry: proxyError{503}, recovers: never, down: true, fileServer: true, want: "permanent", earliest: 11 * time.Second, latest: 15 * time.Second},
		"slow progress":           {registry: interruptedError{errors.New("reset"), true}, recovers: 10 * minute, want: "ok", earliest: 10 * minute, latest: 11 * minute},
		"not found":               {registry: status(404, 0), want: "permanent"},
		"mirror is failing":       {mirror: status(503, 0), recovers: never, want: "ok"},
		"mirror lacks the image":  {mirror: status(404, 0), registry: status(503, 0), recovers: never, want: "transient", earliest: 5 * minute, latest: 5 * minute},
		"only the mirror exists":  {mirror: status(429, minute), registry: unknown, recovers: minute, want: "ok", earliest: minute, latest: minute},
		"only a failing mirror":   {mirror: status(429, never), registry: unknown, recovers: never, want: "transient"},
	} {
		t.Run(name, func(t *testing.T) {
			bubble.Test(t, func(t *testing.T) {
				mirror, registry := &endpoint{}, &endpoint{fileServer: c.fileServer}
				mirror.responded.Store(true)
				registry.responded.Store(!c.down)
				f := failover{[]*endpoint{mirror, registry}, func(string, ...any) {}}
				if c.mirror == nil {
					f.endpoints = f.endpoints[1:]
				}
				start := time.Now()
				err := f.do(t.Context(), func(e *endpoint) error {
					err := map[*endpoint]error{mirror: c.mirror, registry: c.registry}[e]
					if isTransient(err) && time.Since(start) >= c.recovers {
						return nil
					}
					return err
				})
				got := "permanent"
				if err == nil {
					got = "ok"
				} else if isTransient(err) {
					got = "transient"
				}
				if elapsed := time.Since(start); got != c.want || elapsed < c.earliest || elapsed > c.latest {
					t.Errorf("got %s (%v) after %v, want %s after %v to %v", got, err, elapsed, c.want, c.earliest, c.latest)
				}
			})
		})
	}
}
