package dns

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"maps"
	"net/netip"
	"sync"
	"time"

	"golang.org/x/sync/errgroup"

	"github.com/dewarhq/dewar/scheduler/fsm"
	"github.com/dewarhq/dewar/scheduler/query"
)

const (
	scanInterval   = time.Second // between searches for agents without an address
	refreshAge     = time.Minute // of a resolved host name
	resolveTimeout = 5 * time.Second
	maxResolves    = 16 // in parallel
)

// addressBook resolves the host names of agents whose address is not in the state, because their
// tasks were placed before log format 3. It is safe for concurrent use.
type addressBook struct {
	resolver Resolver
	log      *slog.Logger

	mu    sync.RWMutex
	hosts map[string]hostEntry
}

type hostEntry struct {
	addrs      []netip.Addr
	resolvedAt time.Time
}

// addresses returns the addresses of a target. It does not block.
func (b *addressBook) addresses(t target) []netip.Addr {
	if addr, err := netip.ParseAddr(t.IP); err == nil {
		return []netip.Addr{addr}
	}
	b.mu.RLock()
	defer b.mu.RUnlock()
	return b.hosts[t.Host].addrs
}

// run keeps the book current until ctx is done.
func (b *addressBook) run(ctx context.Context, source Source) error {
	ticker := time.NewTicker(scanInterval)
	defer ticker.Stop()
	for {
		b.refresh(ctx, source)
		select {
		case <-ctx.Done():
			return nil
		case <-ticker.C:
		}
	}
}

// refresh resolves the host names that are new or stale, and forgets those no longer needed.
func (b *addressBook) refresh(ctx context.Context, source Source) {
	needed := map[string]bool{}
	source.View(func(s *fsm.State) {
		for _, a := range s.Agents {
			if a.IP == "" && a.Host != "" {
				needed[a.Host] = true
			}
		}
		for _, v := range s.Volumes {
			if query.VolumeIP(s, v) == "" {
				needed[v.Host] = true
			}
		}
	})
	b.mu.Lock()
	maps.DeleteFunc(b.hosts, func(host string, _ hostEntry) bool { return !needed[host] })
	maps.DeleteFunc(needed, func(host string, _ bool) bool { return time.Since(b.hosts[host].resolvedAt) < refreshAge })
	b.mu.Unlock()

	var group errgroup.Group
	group.SetLimit(maxResolves)
	for host := range needed {
		group.Go(func() error {
			b.resolve(ctx, host)
			return nil
		})
	}
	_ = group.Wait() // the functions return no errors
}

// resolve looks up a host name. After a failure, the previous addresses remain.
func (b *addressBook) resolve(ctx context.Context, host string) {
	ctx, cancel := context.WithTimeout(ctx, resolveTimeout)
	defer cancel()
	addrs, err := b.resolver.LookupNetIP(ctx, "ip", host)
	if errors.Is(ctx.Err(), context.Canceled) {
		return
	}
	for i, addr := range addrs {
		addrs[i] = addr.Unmap()
	}
	b.mu.Lock()
	defer b.mu.Unlock()
	previous, known := b.hosts[host]
	if err != nil {
		addrs = previous.addrs
		if !known {
			b.log.Warn(fmt.Sprintf("tasks on %s have no DNS records: %v", host, err), "host", host)
		}
	}
	b.hosts[host] = hostEntry{addrs: addrs, resolvedAt: time.Now()}
}
