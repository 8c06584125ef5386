package store

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"math"
	"slices"
	"time"

	"github.com/hashicorp/raft"
)

const (
	// baseElectionTimeout is the election timeout with a RaftMultiplier of 1.
	baseElectionTimeout = time.Second
	// leaseDuration is the time after a node's response to its leader in which no other leader
	// can be elected. It is shorter than the election timeout to allow for clock drift, and is not
	// scaled, because other nodes may have a lower multiplier. A node may have sent such a response
	// just before a restart, so it accepts no raft connections until this time has passed.
	leaseDuration = 3 * baseElectionTimeout / 4
)

// Open opens the store in c.Dir, or creates one. It returns when the last snapshot is
// loaded. A single node without Bind becomes the leader a few milliseconds later.
func Open(c Config) (*Store, error) {
	if err := c.validate(); err != nil {
		return nil, fmt.Errorf("open store: %w", err)
	}
	f, err := openFiles(&c)
	if err != nil {
		return nil, err
	}
	s := &Store{config: c, files: f, leading: make(chan *Term, 1), ended: make(chan struct{})}
	s.gate = newWaitLock()
	s.termStartMu = newWaitLock()
	s.formatMu = newWaitLock()
	s.identityMu = newWaitLock()
	s.openedAt = time.Now()
	s.leaderSeen.Store(&s.openedAt)
	s.quietSince.Store(&s.openedAt)
	s.syncedAt.Store(&time.Time{})
	s.writes = newWriteMonitor(&s.config)
	s.fsm = newStateMachine(&s.config, s.halt)
	if err := s.open(); err != nil {
		return nil, errors.Join(err, s.Close())
	}
	return s, nil
}

func (s *Store) open() error {
	self, fresh, err := s.loadIdentity()
	if err != nil {
		return err
	}
	if s.indexAtOpen, err = s.files.log.LastIndex(); err != nil {
		return fmt.Errorf("read log: %w", err)
	}
	s.node = Node{ID: self.ID, Address: s.config.Advertise, URL: s.config.URL}
	s.self = self
	s.wasMember = self.Member
	transport, err := s.newTransport(fresh)
	if err != nil {
		return err
	}
	defer func() {
		if t, ok := transport.(raft.WithClose); ok && s.raft == nil {
			t.Close() // only the listener can fail to close, and Store.Close reports that
		}
	}()
	leaderCh := make(chan bool)
	config := s.raftConfig(leaderCh)
	switch {
	case self.Cluster != "":
	case fresh: // a node that was killed while founding has a term already, which raft would reject
		if err := s.files.vote.SetUint64([]byte("CurrentTerm"), 0); err != nil {
			return fmt.Errorf("initialize log: %w", err)
		}
	default: // it was killed a moment later
		if err := s.saveIdentity(founderIdentity(self.ID)); err != nil {
			return err
		}
	}
	log := monitoredDB{s.files.log, s.writes}
	vote := monitoredDB{s.files.vote, s.writes}
	err = catchPanic(func() (err error) {
		s.raft, err = raft.NewRaft(config, s.fsm, log, vote, s.files.snapshots, transport)
		return err
	})
	if isNewerFormat(s.Err()) { // of a snapshot
		return s.Err()
	}
	if err != nil {
		return s.files.corruptionError("", err)
	}
	if s.peers != nil {
		s.peers.cluster.Store(s.self.Cluster)
		s.peers.wg.Go(func() { s.replication.run(s.peers.ctx, s.raft.AppliedIndex) })
		s.peers.wg.Go(s.peers.serve)
	}
	return s.start(leaderCh)
}

// raftConfig returns raft's configuration. leaderCh receives true when this node gains the
// leadership, and false when it loses it.
func (s *Store) raftConfig(leaderCh chan<- bool) *raft.Config {
	c := raft.DefaultConfig()
	c.LocalID = raft.ServerID(s.node.ID)
	c.Logger = newLogger(s.config.Log.Log)
	c.ElectionTimeout = s.config.electionTimeout() + time.Millisecond
	c.HeartbeatTimeout = c.ElectionTimeout
	c.LeaderLeaseTimeout = s.config.electionTimeout() / 2
	c.CommitTimeout = cmp.Or(s.config.CommitInterval, c.CommitTimeout)
	c.MaxAppendEntries = 256
	c.BatchApplyCh = true
	c.ShutdownOnRemove = false
	c.SnapshotInterval, c.SnapshotThreshold = 1000*time.Hour, math.MaxUint64 // never: compact decides
	c.NoLegacyTelemetry = true
	c.NotifyCh = leaderCh
	return c
}

// loadIdentity returns the node's identity, and whether its log is empty.
func (s *Store) loadIdentity() (self identity, fresh bool, err error) {
	if fresh, err = s.files.isFresh(); err != nil {
		return self, fresh, err
	}
	if self, err = s.files.loadIdentity(s.config.Name, fresh); err != nil {
		return self, fresh, err
	}
	if self.Superseded && (!fresh || len(s.config.Join) == 0) {
		return self, fresh, s.otherClusterError()
	}
	self.Superseded = false
	if fresh && self.Cluster != "" && len(s.config.Join) == 0 {
		return self, fresh, errors.New("this node was added to a cluster but has not received its log yet; specify a node to join")
	}
	return self, fresh, nil
}

// saveIdentity replaces the node's identity. Once raft runs, the caller holds identityMu.
func (s *Store) saveIdentity(self identity) error {
	if err := s.files.saveIdentity(self); err != nil {
		return err
	}
	s.self = self
	if s.peers != nil {
		s.peers.cluster.Store(self.Cluster)
	}
	return nil
}

func (s *Store) newTransport(fresh bool) (raft.Transport, error) {
	if s.config.Bind == "" {
		_, t := raft.NewInmemTransport(placeholderAddress)
		return t, nil
	}
	t, err := listen(&s.config, s.handleRequest)
	if err != nil {
		return nil, err
	}
	if !fresh {
		t.acceptAfter = time.Now().Add(leaseDuration)
	}
	t.onForeignCall = s.handleForeignCall
	s.peers = t
	network := raft.NewNetworkTransportWithConfig(&raft.NetworkTransportConfig{
		Stream:  t,
		MaxPool: 3,
		Timeout: rpcTimeout,
		Logger:  newLogger(t.logUnlessClosed),
		// No pipelining, because of a bug in raft 1.7.3: when a partitioned leader learns of
		// its successor, raft stops reading the responses. It may then wait forever to send the
		// next entries (netPipeline.AppendEntries), and so may Shutdown.
		MaxRPCsInFlight: 1,
	})
	s.replication = newReplicationMonitor(raftTransport{
		NetworkTransport: network,
		mayCampaign:      s.mayCampaign,
		stallError:       s.StallError,
		whenHung:         s.writes.whenHung,
	})
	return s.replication, nil
}

// start starts the background goroutines, and then campaigns, or founds or joins a cluster as needed.
func (s *Store) start(leaderCh <-chan bool) error {
	ctx, stop := context.WithCancel(context.Background())
	s.cancel = stop
	s.raft.RegisterObserver(s.leaderObserver())
	s.wg.Go(func() { s.watchLeadership(ctx, leaderCh) })
	s.wg.Go(func() { s.compact(ctx) })
	s.wg.Go(func() { s.watchDisk(ctx) })
	if s.peers != nil {
		s.wg.Go(func() { s.watchLeader(ctx) })
		s.wg.Go(func() { s.watchSync(ctx) })
	}
	alone := s.servers().voterCount() == 1 && len(s.servers()) == 1 && string(s.servers()[0].ID) == s.node.ID
	founder := s.raft.LastIndex() == 0 && len(s.config.Join) == 0
	switch {
	case founder && s.peers == nil:
		return s.found()
	case founder:
		s.wg.Go(func() { s.foundAfterListening(ctx) })
	case alone:
		if slices.ContainsFunc(s.config.Join, func(address string) bool { return address != s.node.Address }) {
			s.config.Log.Warn("warning: join is ignored, because this node already has a cluster of its own; " +
				"to form one cluster, keep the state directory of one node, and start the others with empty ones")
		}
		// No other node can lead, so do not wait for one.
		if err := s.checkLeaderTimeout(); err != nil {
			return fmt.Errorf("take over leadership: %w", err)
		}
	case s.peers == nil && !slices.ContainsFunc(s.servers(), func(n raft.Server) bool { return n.Address != placeholderAddress && n.Address != "" }):
		return s.files.corruptionError("log.db", errors.New("the membership list has neither this node nor the address of another node"))
	case s.peers == nil:
		return fmt.Errorf("this node belongs to a cluster of %d nodes and requires a peer address", len(s.servers()))
	case s.wasMember && !s.servers().has(s.node):
		s.config.Log.Error("this node was removed from its cluster; to rejoin, start it with an empty directory")
	case !s.wasMember || !s.servers().hasVoter(s.node):
		s.wg.Go(func() { s.join(ctx) })
	}
	return nil
}

// Close stops this node. If it leads a cluster, it first transfers the leadership. It
// waits for proposals in progress.
func (s *Store) Close() error {
	s.gate.Lock()
	wasClosed := s.closed
	s.closed = true
	s.gate.Unlock()
	if wasClosed {
		return nil
	}
	s.halt(errors.New("the store is closed"))
	var errs []error
	if s.raft != nil {
		if s.raft.State() == raft.Leader && s.servers().voterCount() > 1 {
			if err := s.transferOnClose(); err != nil {
				s.config.Log.Warn(fmt.Sprintf("transfer leadership: %v", err))
			}
		}
		if s.peers != nil { // Shutdown waits for requests in progress, which take long on a slow link
			defer time.AfterFunc(time.Second, s.peers.cancel).Stop()
		}
		errs = append(errs, s.raft.Shutdown().Error())
	}
	if s.cancel != nil {
		s.cancel()
	}
	if s.peers != nil {
		errs = append(errs, s.peers.Close())
		s.peers.wg.Wait()
	}
	s.wg.Wait()
	return errors.Join(append(errs, s.files.close())...)
}
