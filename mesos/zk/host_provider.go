package zk

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"net"
	"strings"
	"sync/atomic"
	"time"
)

const dialTimeout = 2 * time.Second

var errLookupPending = errors.New("no host name has been resolved yet")

// hostProvider chooses and dials servers for the library, which calls it from one goroutine.
// The address that Next returns is not used: dial chooses one after the back-off.
type hostProvider struct {
	Config
	ctx    context.Context
	cancel context.CancelFunc    // ends lookups and the connection, but not the session
	err    atomic.Pointer[error] // of the last lookup or connection attempt

	resolver *resolver
	inRound  bool      // a round has started and may have more addresses
	rounds   int       // unsuccessful rounds since a server last responded
	since    time.Time // when the connection was lost or first attempted; zero while connected
	logged   bool      // the outage has been logged
}

func newHostProvider(c Config) *hostProvider {
	h := &hostProvider{Config: c}
	h.ctx, h.cancel = context.WithCancel(context.Background())
	h.reset()
	return h
}

// reset makes the next attempt start without a back-off, and with new lookups.
func (h *hostProvider) reset() {
	h.resolver = newResolver(&h.Config, h.lookupFailed)
	h.inRound = false
	h.rounds = 0
}

func (h *hostProvider) setError(err error) { h.err.Store(&err) }

// lookupFailed records err, unless this round has already reached a server or failed otherwise.
func (h *hostProvider) lookupFailed(err error) {
	if errors.Is(h.lastError(), errLookupPending) {
		h.setError(err)
	}
}

func (h *hostProvider) lastError() error {
	if err := h.err.Load(); err != nil {
		return *err
	}
	return nil
}

// Init implements zk.HostProvider.
func (h *hostProvider) Init([]string) error { return nil }

// Len implements zk.HostProvider.
func (h *hostProvider) Len() int { return len(h.Servers) }

// Next implements zk.HostProvider. If exhausted is true, the library fails the waiting requests,
// pauses for a second, and stops if it has been closed.
func (h *hostProvider) Next() (_ string, exhausted bool) {
	if h.since.IsZero() {
		h.since = time.Now()
	}
	if h.ctx.Err() != nil {
		return "", true
	}
	if !h.inRound || h.resolver.wait(h.ctx) {
		return "", false
	}
	h.inRound = false
	h.rounds++
	return "", h.resolver.complete()
}

// Connected implements zk.HostProvider.
func (h *hostProvider) Connected() {
	h.reset()
	h.since = time.Time{}
	if h.logged {
		h.Log("ZooKeeper is reachable again")
		h.logged = false
	}
}

// dial connects to the next address of this round, or starts a new round.
func (h *hostProvider) dial(network, _ string, _ time.Duration) (net.Conn, error) {
	if !h.inRound {
		h.backOff()
		h.setError(errLookupPending)
		h.resolver.startRound(h.ctx)
		h.inRound = true
	}
	if !h.resolver.wait(h.ctx) {
		return nil, h.lastError()
	}
	address := h.resolver.pop()
	dialer := net.Dialer{Timeout: min(h.SessionTimeout, dialTimeout)}
	conn, err := dialer.DialContext(h.ctx, network, address)
	if err != nil {
		h.setError(err)
		return nil, err
	}
	h.setError(fmt.Errorf("%s accepted the connection but did not start a session", address)) // unless it does
	return &serverConn{Conn: conn, hosts: h}, nil
}

// backOff waits after an unsuccessful round. It logs the first one of an outage.
func (h *hostProvider) backOff() {
	if h.rounds == 0 || !h.resolver.complete() {
		return
	}
	if !h.logged {
		h.Log("ZooKeeper cannot be reached at %s; retrying: %v", strings.Join(h.Servers, ", "), h.lastError())
		h.logged = true
	}
	select {
	case <-time.After(h.retryDelay(h.rounds)):
	case <-h.ctx.Done():
	}
}

// retryDelay returns the wait after a number of unsuccessful rounds. It is at most half of the
// session timeout, so that there is a session again within one timeout when ZooKeeper is back.
func (h *hostProvider) retryDelay(rounds int) time.Duration {
	delay := min(h.SessionTimeout/2, time.Second<<min(rounds-1, 5))
	delay = delay/2 + rand.N(delay/2)
	if left := time.Until(h.since.Add(h.SessionTimeout)); left > 0 { // then serverConn.write changes the session request
		delay = min(delay, left)
	}
	return delay
}
