package zk

import (
	"context"
	"math/rand/v2"
	"net"
	"slices"
	"time"
)

const (
	// lookupTimeout leaves time to query a second name server after the first has timed out.
	lookupTimeout = 8 * time.Second
	// lookupWait is how long a round waits for its lookups. A slower lookup continues, and a
	// later round uses its result.
	lookupWait = time.Second
)

type lookupFunc func(ctx context.Context, host string) ([]string, error)

type lookupResult struct {
	server    string
	addresses []string // ip:port
	err       error
}

// resolver supplies the addresses to try until a connection succeeds. It is not safe for
// concurrent use.
type resolver struct {
	servers    []string // without duplicates
	lookupHost lookupFunc
	onError    func(error) // called for each failed lookup

	results   chan lookupResult // has capacity for all servers, so a lookup never blocks
	pending   map[string]bool   // servers whose lookup has not been received from results
	finished  map[string]bool   // servers for which at least one lookup has been received
	addresses []string          // not yet tried in this round
	deadline  time.Time         // when this round stops waiting for lookups
}

func newResolver(c *Config, onError func(error)) *resolver {
	servers := slices.Compact(slices.Sorted(slices.Values(c.Servers)))
	return &resolver{
		servers: servers, lookupHost: c.lookupHost, onError: onError,
		results: make(chan lookupResult, len(servers)), pending: map[string]bool{}, finished: map[string]bool{},
	}
}

// startRound looks up every server that has no lookup in progress.
func (r *resolver) startRound(ctx context.Context) {
	r.deadline = time.Now().Add(lookupWait)
	for _, i := range rand.Perm(len(r.servers)) { // random, to spread clients over the servers
		if server := r.servers[i]; !r.pending[server] {
			r.pending[server] = true
			go func() { r.results <- r.lookup(ctx, server) }()
		}
	}
}

func (r *resolver) lookup(ctx context.Context, server string) lookupResult {
	host, port, err := net.SplitHostPort(server)
	if err != nil {
		return lookupResult{server: server, err: err}
	}
	ctx, cancel := context.WithTimeout(ctx, lookupTimeout)
	defer cancel()
	ips, err := r.lookupHost(ctx, host)
	result := lookupResult{server: server, err: err}
	for _, ip := range ips {
		result.addresses = append(result.addresses, net.JoinHostPort(ip, port))
	}
	return result
}

// wait reports whether this round has another address, waiting for lookups if necessary.
func (r *resolver) wait(ctx context.Context) bool {
	for len(r.results) > 0 {
		r.add(<-r.results)
	}
	for len(r.addresses) == 0 && len(r.pending) > 0 {
		select {
		case result := <-r.results:
			r.add(result)
		case <-time.After(time.Until(r.deadline)):
			return false
		case <-ctx.Done():
			return false
		}
	}
	return len(r.addresses) > 0
}

func (r *resolver) add(result lookupResult) {
	delete(r.pending, result.server)
	r.finished[result.server] = true
	r.addresses = append(r.addresses, result.addresses...)
	if result.err != nil {
		r.onError(result.err)
	}
}

// pop removes and returns a random address. wait must have returned true.
func (r *resolver) pop() string {
	i := rand.N(len(r.addresses))
	address := r.addresses[i]
	r.addresses = slices.Delete(r.addresses, i, i+1)
	return address
}

// complete reports whether every name has been resolved, or has failed to, at least once.
func (r *resolver) complete() bool { return len(r.finished) == len(r.servers) }
