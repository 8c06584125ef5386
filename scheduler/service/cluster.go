package service

import (
	"cmp"
	"context"
	"slices"
	"time"

	v1 "github.com/dewarhq/dewar/scheduler/api/v1"
	"github.com/dewarhq/dewar/scheduler/fsm"
	"github.com/dewarhq/dewar/scheduler/store"
)

// Offers lists the outstanding offers. Only the leader has them.
func (s *Service) Offers(ctx context.Context, p Principal) (v1.Offers, error) {
	reader, err := s.NewReader(p)
	if err := cmp.Or(err, s.node.RequireLeader()); err != nil {
		return v1.Offers{}, err
	}
	held, err := reader.Offers(ctx)
	if err != nil {
		return v1.Offers{}, err
	}
	out := v1.Offers{Offers: []v1.Offer{}}
	for _, o := range held {
		ports := 0
		for _, r := range o.Ports {
			ports += r.Last - r.First + 1
		}
		out.Offers = append(out.Offers, v1.Offer{
			ID: o.ID, Agent: o.Agent.ID, Host: o.Agent.Host, Attributes: o.Agent.Attributes,
			CPU: o.CPU, RAM: int64(o.RAM), Disk: int64(o.Disk), GPU: o.GPU, Ports: ports,
		})
	}
	return redacted(p, NoJob, out), nil
}

// peerStatusTimeout is how long a silent node delays the description of the cluster. Together with
// the time that a client loses to that node, it is less than two seconds.
const peerStatusTimeout = 1200 * time.Millisecond

// Cluster describes the scheduler's nodes.
func (s *Service) Cluster(ctx context.Context, p Principal) (v1.Cluster, error) {
	if err := p.Authorize(Read, NoJob); err != nil {
		return v1.Cluster{}, err
	}
	out := v1.Cluster{Version: s.config.Version, Mesos: s.node.MesosStatus(), Age: s.store.Age().Seconds(), Peers: []v1.Peer{}}
	if leader, ok := s.store.Leader(); ok {
		out.Leader, out.URL = leader.ID, leader.URL
	}
	if s.config.Loop.Master != nil {
		out.Master = s.config.Loop.Master()
	}
	if s.config.Loop.Warnings != nil {
		out.Warnings = s.config.Loop.Warnings()
	}
	s.store.View(func(state *fsm.State) { out.Framework = state.Framework })
	if s.store.Ready() { // a replay passes through the earlier formats
		out.LogFormat = s.store.Format()
	}
	ctx, cancel := context.WithTimeout(ctx, peerStatusTimeout)
	defer cancel()
	peers := s.store.Peers(ctx)
	for _, peer := range peers {
		out.Peers = append(out.Peers, peerStatus(peer))
		out.Warnings = slices.Concat(out.Warnings, certificateWarnings(peer.ID, peer.Certificate, time.Now()))
	}
	if out.Leader == "" {
		out.Warnings = append(out.Warnings, explainNoLeader(s.store.Outage(), peers)...)
	}
	return redacted(p, NoJob, out), nil
}

func peerStatus(p store.Peer) v1.Peer {
	out := v1.Peer{ID: p.ID, Address: p.Address, URL: p.URL, Voter: p.Voter, Leader: p.Leader, Trouble: p.Trouble, Version: p.Version}
	if p.Trouble == "" {
		out.Lag = new(int(p.Lag))
	}
	if err := p.Disk.Err(); err != nil {
		out.DiskError = err.Error()
	}
	out.DiskError = cmp.Or(p.Stall, out.DiskError)
	return out
}
