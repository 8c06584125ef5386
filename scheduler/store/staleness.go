package store

import (
	"context"
	"fmt"
	"time"

	"github.com/dewarhq/dewar/scheduler/fsm"
)

const (
	stalenessTTL = time.Second // how long a follower reuses the leader's response
	syncTimeout  = time.Second // how long it waits for that response, and for the state that it describes
)

// Staleness describes which tasks may differ from the state. It is not in the log, because a log
// that cannot be written is one of its causes. The zero value means that the state is current.
type Staleness struct {
	Since       time.Time         `json:"since,omitzero"`
	Reason      string            `json:"reason,omitempty"`      // set if all tasks are affected
	Unconfirmed map[fsm.Key][]int `json:"unconfirmed,omitempty"` // otherwise, the instances that the master has not confirmed
}

// leaderStaleness is the result of a follower's last query.
type leaderStaleness struct {
	Staleness
	expires time.Time
	failed  bool
}

// SetStalenessSource sets the function that Staleness calls while this node leads.
func (s *Store) SetStalenessSource(source func() Staleness) { s.stalenessSource.Store(&source) }

// Staleness reports what may be out of date in a subsequent View, in which it must not be called.
// A follower queries the leader.
func (s *Store) Staleness() Staleness {
	age := s.Age()
	if age == 0 {
		return s.ownStaleness()
	}
	leader, known := s.Leader()
	if !known || s.peers == nil {
		return Staleness{Since: time.Now().Add(-age), Reason: "this scheduler node knows no leader"}
	}
	last := s.leaderStaleness.Load()
	if last != nil && time.Now().Before(last.expires) {
		return last.Staleness
	}
	since := time.Now().Add(-age)
	resp, err := s.syncWithLeader(context.Background(), leader, peerRequest{Staleness: true})
	staleness := resp.Staleness
	if err != nil {
		if last != nil && last.failed {
			since = last.Since
		}
		staleness = Staleness{Since: since, Reason: fmt.Sprintf("this scheduler node cannot synchronize with the leader: %v", err)}
	}
	s.leaderStaleness.Store(&leaderStaleness{Staleness: staleness, expires: time.Now().Add(stalenessTTL), failed: err != nil})
	return staleness
}

func (s *Store) ownStaleness() Staleness {
	if hang := s.writes.hangTime(); hang > 0 {
		return Staleness{Since: time.Now().Add(-hang), Reason: "the scheduler cannot record status updates: " + errDiskHangs.Error()}
	}
	if source := s.stalenessSource.Load(); source != nil {
		return (*source)()
	}
	return Staleness{}
}
