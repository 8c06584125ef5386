package service

import (
	"context"

	v1 "github.com/dewarhq/dewar/scheduler/api/v1"
	"github.com/dewarhq/dewar/scheduler/fsm"
	"github.com/dewarhq/dewar/scheduler/leader"
	"github.com/dewarhq/dewar/scheduler/place"
	"github.com/dewarhq/dewar/scheduler/query"
	"github.com/dewarhq/dewar/scheduler/store"
)

// Reader gives a transport direct access to the state, for views that are specific to its
// protocol. Nothing that it returns is redacted; see Redact.
type Reader struct {
	node    *Node
	loop    Loop
	dnsName func(fsm.Key) string // may be nil
}

// NewReader returns a Reader if the principal may read all jobs.
func (s *Service) NewReader(p Principal) (*Reader, error) {
	if err := p.Authorize(Read, NoJob); err != nil {
		return nil, err
	}
	return &Reader{node: s.node, loop: s.config.Loop, dnsName: s.config.DNSName}, nil
}

// View calls fn with the state, which fn must not modify, and returns the state's cursor. The
// log is blocked until fn returns.
func (r *Reader) View(fn func(*fsm.State)) (cursor uint64) { return r.node.store.View(fn) }

// RecentEvents returns the retained events, oldest first.
func (r *Reader) RecentEvents() []store.AppliedEvent { return r.node.store.Recent() }

// DNSName returns the domain name of a job, or "" if it has none.
func (r *Reader) DNSName(key fsm.Key) string {
	if r.dnsName == nil {
		return ""
	}
	return r.dnsName(key)
}

// Peers returns the scheduler's nodes.
func (r *Reader) Peers(ctx context.Context) []store.Peer { return r.node.store.Peers(ctx) }

// Offers returns the outstanding offers. The only error is a *NotLeaderError.
func (r *Reader) Offers(ctx context.Context) ([]place.Offer, error) {
	if r.loop.Offers == nil {
		return nil, nil
	}
	offers, err := r.loop.Offers(ctx)
	return offers, r.node.classify(err)
}

// Vetoes explains why a pending task cannot be placed. The only error is a *NotLeaderError.
func (r *Reader) Vetoes(ctx context.Context, t *fsm.Task) (place.Vetoes, error) {
	if r.loop.Vetoes == nil {
		return place.Vetoes{}, nil
	}
	vetoes, err := r.loop.Vetoes(ctx, t)
	return vetoes, r.node.classify(err)
}

// FreeCapacity returns the capacity that agents last offered, or nil on a follower.
func (r *Reader) FreeCapacity() []place.Free {
	if r.loop.Free == nil {
		return nil
	}
	return r.loop.Free()
}

// Agents is like Service.Agents.
func (r *Reader) Agents() []v1.Agent { return listAgents(r.node, r.loop) }

// Placed returns query.Placed.
func (r *Reader) Placed() (placed v1.Capacity) {
	r.View(func(state *fsm.State) { placed = convertAmount(query.Placed(state)) })
	return placed
}

// KnownAgents returns the agents that have made offers, including idle and lost ones, sorted by
// host. It returns nil on a follower.
func (r *Reader) KnownAgents() []leader.KnownAgent { return r.loop.knownAgents() }
