//go:build linux

package pull

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"net/http"
	"slices"
	"syscall"
	"time"
)

const (
	retryWindow        = 5 * time.Minute // how long a request is retried without progress
	initialRetryDelay  = time.Second
	maxRetryDelay      = 30 * time.Second
	maxConnectAttempts = 3 // for a registry that has never responded

	// maxFileServerAttempts is for the server of an artifact. Unlike a registry, it is often a
	// single process, which refuses connections while it restarts. With the doubling delays, it
	// has about 15 seconds to come back.
	maxFileServerAttempts = 5
)

// failover sends requests to a registry's mirrors and to the registry, and retries them.
type failover struct {
	endpoints []*endpoint // the registry is last
	logf      func(format string, args ...any)
}

// attempts is the history of one request at one endpoint.
type attempts struct {
	endpoint *endpoint
	failures int
	next     time.Time // earliest time of the next attempt
}

// do calls request with each endpoint in order until it succeeds. Endpoints that fail
// transiently are retried for retryWindow, which restarts whenever a download makes progress.
func (f *failover) do(ctx context.Context, request func(*endpoint) error) error {
	var queue []*attempts
	for _, e := range f.endpoints {
		queue = append(queue, &attempts{endpoint: e})
	}
	registry := f.endpoints[len(f.endpoints)-1]
	var deadline time.Time
	var final error
	for len(queue) > 0 {
		a := slices.MinFunc(queue, func(a, b *attempts) int { return a.next.Compare(b.next) })
		select {
		case <-ctx.Done():
			return ctx.Err()
		case <-time.After(time.Until(a.next)):
		}
		err := request(a.endpoint)
		if err == nil || ctx.Err() != nil || isDiskFull(err) {
			return err
		}
		if a.endpoint == registry && statusOf(err) != 0 && !isTransient(err) {
			return err // no mirror can know better
		}
		if interrupted, _ := errors.AsType[interruptedError](err); interrupted.progressed || deadline.IsZero() {
			deadline = time.Now().Add(retryWindow)
			a.failures = 0
		}
		if a.endpoint != registry {
			err = fmt.Errorf("mirror %s: %w", a.endpoint.host, err)
		}
		if err := a.scheduleRetry(err, deadline); err != nil {
			queue = slices.DeleteFunc(queue, func(b *attempts) bool { return b == a })
			if a.endpoint == registry || isTransient(err) {
				final = errors.Join(err, final)
			} else if statusOf(err) != http.StatusNotFound {
				f.logf("%v", err)
			}
			continue
		}
		f.logf("%v; retrying in %v", err, time.Until(a.next).Round(time.Second))
	}
	return final
}

// scheduleRetry sets the time of the next attempt after a failure. It returns the error to
// report if there is no further attempt.
//
// A server's Retry-After lengthens the delay. One that lies beyond the deadline fails the request
// at once, because waiting could not help.
func (a *attempts) scheduleRetry(err error, deadline time.Time) error {
	a.failures++
	if errors.As(err, new(proxyError)) && a.isUnreachable(err) {
		// A proxy reports a misspelled name with the same statuses as an outage. The error is not
		// wrapped, which makes it permanent, so that a wrong name is not blamed on this host.
		return fmt.Errorf("%v; check the host name, and that the proxy can reach it", err)
	}
	if !isTransient(err) || a.isUnreachable(err) {
		return err
	}
	left := time.Until(deadline)
	if left <= 0 {
		return fmt.Errorf("%w (retried for %v)", err, retryWindow)
	}
	delay := min(initialRetryDelay<<min(a.failures-1, 10), maxRetryDelay)
	delay = min(delay-rand.N(delay/4), left) // jitter, because all hosts of a job pull at once
	if response, ok := errors.AsType[*statusError](err); ok {
		if response.retryAfter > left {
			return fmt.Errorf("%w (the server asks to retry in %v)", err, response.retryAfter)
		}
		delay = max(delay, response.retryAfter)
	}
	a.next = time.Now().Add(delay)
	return nil
}

// isUnreachable reports whether to give up on a server that has never responded.
func (a *attempts) isUnreachable(err error) bool {
	switch {
	case a.endpoint.responded.Load():
		return false
	case a.endpoint.fileServer:
		return a.failures >= maxFileServerAttempts
	}
	return a.failures >= maxConnectAttempts || errors.Is(err, syscall.ECONNREFUSED)
}
