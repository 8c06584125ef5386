package store

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"time"

	"github.com/dewarhq/dewar/scheduler/core"
)

// ErrOldNodes says that some node of the cluster could not read an event: it would stop.
// Nothing was recorded.
var ErrOldNodes = errors.New("every scheduler of the cluster has to know this request")

// require returns nil if every node can read what needs a format of core.State. When that
// is needed for the first time, it asks all nodes, and records that they know the format.
// A cluster whose events need nothing new can still go back to the older version.
func (s *Store) require(ctx context.Context, format int) error {
	if s.format() >= format {
		return nil
	}
	s.formats.Lock()
	defer s.formats.Unlock()
	var older []string
	for _, p := range s.Peers(ctx) {
		switch {
		case p.ID == s.node.ID || p.Trouble == "" && p.Format >= format:
		case p.Trouble == "":
			older = append(older, p.ID+" is of an older version: upgrade it")
		default:
			older = append(older, p.ID+" does not say whether it does: have it answer, or remove it")
		}
	}
	if len(older) > 0 {
		return fmt.Errorf("%w, and %s", ErrOldNodes, strings.Join(older, "; "))
	}
	_, err := s.record(ctx, entry{Events: []core.Event{{At: time.Now(), Upgraded: &core.Upgraded{Format: format}}}})
	return err
}

// TryUpgrade begins to use the newest format, unless a node is older or does not answer.
func (s *Store) TryUpgrade(ctx context.Context) {
	if err := s.require(ctx, core.Format); err != nil {
		s.config.Log("the log keeps its older format: %v", err)
	}
}

// format returns the format that every node knows.
func (s *Store) format() (format int) {
	s.View(func(state *core.State) { format = max(state.Format, 1) })
	return format
}
