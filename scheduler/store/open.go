package store

import (
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"math"
	"slices"
	"strings"
	"time"

	"github.com/hashicorp/raft"
)

const (
	// silence is the minimum time without contact to the leader after which a node starts
	// an election. A random part is added.
	silence = time.Second
	// promised is the time after a node's answer to its leader in which no other leader
	// can be elected. It is shorter than silence because clocks differ. A node may have
	// given such an answer before it was restarted, so it accepts no connections for raft
	// until this time has passed.
	promised = 3 * silence / 4
)

// Open opens the store in c.Dir, or creates one. It returns when the last snapshot is
// loaded. A single node becomes the leader a few milliseconds later.
func Open(c Config) (*Store, error) {
	if err := c.check(); err != nil {
		return nil, fmt.Errorf("open the store: %w", err)
	}
	f, err := openFiles(&c)
	if err != nil {
		return nil, err
	}
	s := &Store{config: c, files: f, leading: make(chan *Term, 1), ended: make(chan struct{})}
	s.fold = newFold(s.end)
	if err := s.open(); err != nil {
		return nil, errors.Join(err, s.Close())
	}
	return s, nil
}

func (s *Store) open() error {
	me, fresh, err := s.introduce()
	if err != nil {
		return err
	}
	if s.opened, err = s.files.log.LastIndex(); err != nil {
		return fmt.Errorf("read the log: %w", err)
	}
	s.node = Node{ID: me.ID, Address: s.config.Advertise, URL: s.config.URL}
	s.member = me.Member
	transport, err := s.transport(fresh)
	if err != nil {
		return err
	}
	defer func() {
		if t, ok := transport.(raft.WithClose); ok && s.raft == nil {
			t.Close() // cannot lose an error: the part that can fail belongs to talk, which is closed with s
		}
	}()
	news := make(chan bool)
	config := s.settings(news)
	if fresh && len(s.config.Join) == 0 {
		if err := s.bootstrap(config, transport); err != nil {
			return err
		}
	}
	if me.Cluster == "" && (!fresh || len(s.config.Join) == 0) {
		me.Cluster, me.Member = strings.ToLower(rand.Text()[:clusterSize]), true
		if err := s.files.identify(me); err != nil {
			return err
		}
	}
	err = catchPanic(func() (err error) {
		s.raft, err = raft.NewRaft(config, s.fold, s.files.log, s.files.vote, s.files.snapshots, transport)
		return err
	})
	if err != nil {
		return s.files.damaged("", err)
	}
	if s.talk != nil {
		s.talk.cluster.Store(me.Cluster)
		s.talk.work.Go(s.talk.serve)
	}
	return s.run(news)
}

// settings returns raft's configuration. news receives true when this node becomes the
// leader, and false when it stops.
func (s *Store) settings(news chan<- bool) *raft.Config {
	c := raft.DefaultConfig()
	c.LocalID = raft.ServerID(s.node.ID)
	c.Logger = newLogger(s.config.Log)
	c.HeartbeatTimeout, c.ElectionTimeout = silence+time.Millisecond, silence+time.Millisecond
	c.LeaderLeaseTimeout = silence / 2
	c.MaxAppendEntries = 256
	c.BatchApplyCh = true
	c.ShutdownOnRemove = false
	c.SnapshotInterval, c.SnapshotThreshold = 1000*time.Hour, math.MaxUint64 // never: compact decides
	c.NoLegacyTelemetry = true
	c.NotifyCh = news
	return c
}

// introduce returns the node's identity, and whether its log is empty.
func (s *Store) introduce() (me identity, fresh bool, err error) {
	if fresh, err = s.files.fresh(); err != nil {
		return me, fresh, err
	}
	if me, err = s.files.identity(s.config.Name, fresh); err != nil {
		return me, fresh, err
	}
	if fresh && me.Cluster != "" && len(s.config.Join) == 0 {
		return me, fresh, errors.New("this node was let into a cluster and has nothing of its log yet: say which other node it is to join")
	}
	return me, fresh, nil
}

func (s *Store) transport(fresh bool) (raft.Transport, error) {
	if s.config.Bind == "" {
		_, t := raft.NewInmemTransport(nobody)
		return t, nil
	}
	t, err := listen(&s.config, s.reply)
	if err != nil {
		return nil, err
	}
	if !fresh {
		t.silent = time.Now().Add(promised)
	}
	s.talk = t
	return raft.NewNetworkTransportWithConfig(&raft.NetworkTransportConfig{
		Stream:  t,
		MaxPool: 3,
		Timeout: 5 * time.Second,
		Logger:  newLogger(s.config.Log),
		// No pipelining, because of a bug in raft 1.7.3: when a leader that was cut off
		// learns of its successor, raft stops reading the answers. It may then wait
		// forever to send the next entries (netPipeline.AppendEntries), and so may
		// Shutdown.
		MaxRPCsInFlight: 1,
	}), nil
}

// bootstrap creates a cluster that consists of this node.
func (s *Store) bootstrap(config *raft.Config, transport raft.Transport) error {
	// A node that was killed during this has a term already, which BootstrapCluster would
	// reject.
	if err := s.files.vote.SetUint64([]byte("CurrentTerm"), 0); err != nil {
		return fmt.Errorf("begin a log: %w", err)
	}
	err := raft.BootstrapCluster(config, s.files.log, s.files.vote, s.files.snapshots, transport, raft.Configuration{
		Servers: []raft.Server{{ID: config.LocalID, Address: s.address()}},
	})
	if err != nil {
		return fmt.Errorf("begin a log: %w", err)
	}
	return nil
}

func (s *Store) run(news <-chan bool) error {
	ctx, stop := context.WithCancel(context.Background())
	s.stop = stop
	s.raft.RegisterObserver(s.watch())
	s.work.Go(func() { s.watchLeadership(ctx, news) })
	s.work.Go(func() { s.compact(ctx) })
	if s.talk != nil {
		s.work.Go(func() { s.watchLeader(ctx) })
	}
	switch alone := s.voters() == 1 && len(s.servers()) == 1 && string(s.servers()[0].ID) == s.node.ID; {
	case alone:
		// No other node can lead, so do not wait for one.
		if err := s.checkLeaderTimeout(); err != nil {
			return fmt.Errorf("begin to lead: %w", err)
		}
	case s.talk == nil && !slices.ContainsFunc(s.servers(), func(n raft.Server) bool { return n.Address != nobody && n.Address != "" }):
		return s.files.damaged("log.db", errors.New("its list of nodes has neither this one nor the address of another"))
	case s.talk == nil:
		return fmt.Errorf("this node is one of %d: it needs an address where the others reach it", len(s.servers()))
	case s.member && !s.listed():
		s.config.Log("this node was taken out of its cluster: to join it anew, it has to start with an empty directory")
	case !s.member || !s.settled():
		s.work.Go(func() { s.join(ctx) })
	}
	return nil
}

// Close stops this node. If it leads a cluster, it first transfers the leadership. It
// waits for proposals in progress.
func (s *Store) Close() error {
	s.gate.Lock()
	was := s.closed
	s.closed = true
	s.gate.Unlock()
	if was {
		return nil
	}
	s.end(errors.New("the store is closed"))
	var errs []error
	if s.raft != nil {
		if s.raft.State() == raft.Leader && s.voters() > 1 {
			if err := s.raft.LeadershipTransfer().Error(); err != nil {
				s.config.Log("hand over the lead: %v", err)
			}
		}
		errs = append(errs, s.raft.Shutdown().Error())
	}
	if s.stop != nil {
		s.stop()
	}
	if s.talk != nil {
		errs = append(errs, s.talk.Close())
		s.talk.work.Wait()
	}
	s.work.Wait()
	return errors.Join(append(errs, s.files.close())...)
}
