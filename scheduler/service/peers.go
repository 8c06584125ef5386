package service

import (
	"context"
	"slices"
	"time"

	v1 "github.com/dewarhq/dewar/scheduler/api/v1"
	"github.com/dewarhq/dewar/scheduler/fsm"
	"github.com/dewarhq/dewar/scheduler/store"
)

// AddPeer adds the node that is waiting at an address to the scheduler.
func (s *Service) AddPeer(ctx context.Context, c Caller, in v1.Peer) (v1.Cluster, error) {
	if err := s.authorizeOnLeader(c.Principal, Admin, NoJob); err != nil {
		return v1.Cluster{}, err
	}
	if in.Address == "" {
		return v1.Cluster{}, errorf(Invalid, "address", "address is required: the HOST:PORT at which the new node listens for its peers")
	}
	if err := s.store.AddPeer(ctx, in.Address); err != nil {
		return v1.Cluster{}, errorf(Conflict, "address", "%v", err)
	}
	Request{By: c.Name, Operation: "add the node at " + in.Address}.Log(s.config.Log)
	return s.Cluster(ctx, c.Principal)
}

// RemovePeer removes a node permanently. It records the request in the log first, so that if the
// node is the leader itself and the client retries, the next leader can report success.
func (s *Service) RemovePeer(ctx context.Context, c Caller, id string) (v1.Cluster, error) {
	if err := s.authorizeOnLeader(c.Principal, Admin, NoJob); err != nil {
		return v1.Cluster{}, err
	}
	request, err := requestID(s.store, c, "remove node "+id)
	if err != nil {
		return v1.Cluster{}, err
	}
	if request != "" {
		event := fsm.Event{At: time.Now(), By: c.Name, Woken: &fsm.Woken{}}
		isMember := slices.ContainsFunc(s.store.Peers(ctx), func(p store.Peer) bool { return p.ID == id })
		if isMember {
			event.Request = request
		}
		if _, err := s.store.Propose(ctx, event); err != nil { // after this, all earlier events are applied on this node
			return v1.Cluster{}, s.node.classify(err)
		}
		recorded := false
		s.store.View(func(state *fsm.State) { _, recorded = state.Requests[request] })
		if recorded && !isMember {
			return s.Cluster(ctx, c.Principal)
		}
	}
	if err := s.store.RemovePeer(ctx, id); err != nil {
		return v1.Cluster{}, errorf(Conflict, "", "%v", err)
	}
	Request{By: c.Name, Operation: "remove node " + id}.Log(s.config.Log)
	return s.Cluster(ctx, c.Principal)
}
