package store

import (
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/hashicorp/raft"
)

// minFounders is the number of nodes that a join list must name to found a cluster.
const minFounders = 3

// ErrOtherCluster means that a node without Config.Join has stopped, because another cluster
// counts it as a member. The node has probably lost its directory.
var ErrOtherCluster = errors.New("another cluster has a member at this node's address")

func (s *Store) otherClusterError() error {
	return fmt.Errorf("%w, so this node will not run a second cluster; if its disk is not mounted, mount it; otherwise empty %s and set join to the addresses of all nodes (to replace the other cluster instead, stop all its nodes first)",
		ErrOtherCluster, s.files.dir)
}

// isEmpty reports whether this node has neither founded a cluster nor been invited to one.
func (s *Store) isEmpty() bool { return s.peers.clusterID() == "" && s.raft.LastIndex() == 0 }

// found creates a cluster that consists of this node, unless the node was invited to one or has
// stopped.
func (s *Store) found() error {
	s.identityMu.Lock()
	defer s.identityMu.Unlock()
	if s.self.Cluster != "" || s.Err() != nil {
		return nil
	}
	self := raft.Server{ID: raft.ServerID(s.node.ID), Address: s.node.raftAddress()}
	if err := s.raft.BootstrapCluster(raft.Configuration{Servers: []raft.Server{self}}).Error(); err != nil {
		return fmt.Errorf("initialize log: %w", err)
	}
	if err := s.saveIdentity(founderIdentity(s.node.ID)); err != nil {
		return err
	}
	if s.peers != nil {
		s.config.Log.Info("founded a new cluster")
	}
	return s.checkLeaderTimeout() // no other node can lead, so do not wait for one
}

// founderIdentity returns the identity of the first member of a new cluster.
func founderIdentity(node string) identity {
	return identity{ID: node, Cluster: strings.ToLower(rand.Text()[:clusterIDSize]), Member: true}
}

// foundAfterListening founds a cluster without a join list. Until then, a call from another cluster
// stops the node.
func (s *Store) foundAfterListening(ctx context.Context) {
	s.config.Log.Info(fmt.Sprintf("no state in %s and no join setting: founding a new cluster in %v, unless an existing one calls", s.files.dir, s.config.listenTime))
	select {
	case <-time.After(s.config.listenTime):
	case <-ctx.Done():
		return
	}
	if err := s.found(); err != nil {
		s.halt(err)
	}
}

// handleForeignCall handles a raft connection from a cluster to which this node does not belong.
// With TLS, the caller has been authenticated.
func (s *Store) handleForeignCall() {
	s.quietSince.Store(new(time.Now()))
	if len(s.config.Join) > 0 {
		return
	}
	s.identityMu.Lock()
	defer s.identityMu.Unlock()
	// A cluster that holds a user's data is never stopped. A restarted node knows whether it does only
	// when it has applied its log.
	mayBeUsed := (s.indexAtOpen > 0 && !s.Ready()) || s.fsm.used.Load()
	if mayBeUsed || s.Err() != nil {
		return
	}
	self := s.self
	self.Superseded = true
	s.halt(errors.Join(s.otherClusterError(), s.saveIdentity(self)))
}

// joinList returns Config.Join in the form in which nodes compare it.
func (c *Config) joinList() []string { return slices.Compact(slices.Sorted(slices.Values(c.Join))) }

// foundFromList founds a cluster if the join list allows it: the list names at least minFounders nodes,
// and each of them reports the same list and no state. Only the first node of the list does so, and
// the others join it. If the list names this node and others, the error says what it is waiting for.
func (s *Store) foundFromList(ctx context.Context) (founded bool, _ error) {
	list := s.config.joinList()
	if len(list) < minFounders || !s.isEmpty() {
		return false, nil
	}
	ctx, cancel := context.WithTimeout(ctx, peerTimeout)
	defer cancel()
	ids := make([]string, len(list))
	obstacles := make([]string, len(list))
	var wg sync.WaitGroup
	for i, address := range list {
		wg.Go(func() {
			resp, err := s.peers.call(ctx, address, peerRequest{})
			ids[i] = resp.ID
			switch {
			case err != nil:
				obstacles[i] = fmt.Sprintf("%s does not respond (%s)", address, oneLine(err))
			case resp.EmptyWithJoin == nil:
				obstacles[i] = address + " belongs to a cluster, or has no join list"
			case !slices.Equal(resp.EmptyWithJoin, list):
				obstacles[i] = fmt.Sprintf("%s has a different join list (%s)", address, strings.Join(resp.EmptyWithJoin, ", "))
			}
		})
	}
	wg.Wait()
	obstacles = slices.DeleteFunc(obstacles, func(obstacle string) bool { return obstacle == "" })
	switch {
	case !slices.Contains(ids, s.node.ID):
		return false, nil
	case len(obstacles) > 0:
		return false, errors.New(strings.Join(obstacles, "; "))
	case len(slices.Compact(slices.Sorted(slices.Values(ids)))) < minFounders:
		return false, fmt.Errorf("the join list names fewer than %d different nodes", minFounders)
	case ids[0] != s.node.ID:
		return false, fmt.Errorf("%s has yet to found the cluster", list[0])
	case time.Since(*s.quietSince.Load()) < s.config.listenTime:
		return false, errors.New("members of an existing cluster may still be calling this node")
	}
	err := s.found()
	if err != nil {
		s.halt(err)
	}
	return err == nil && s.servers().hasVoter(s.node), err
}

func oneLine(err error) string { return strings.ReplaceAll(err.Error(), "\n", ": ") }
