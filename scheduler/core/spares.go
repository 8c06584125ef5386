package core

import (
	"math"
	"time"

	"github.com/dewarhq/dewar/task"
)

// spares says how many serving tasks of each job may be ended for others now. That is what its
// sla_policy allows. The default policy is not for this: with it, most of a preemptible job would
// stay while preferred ones wait.
type spares struct {
	*State
	now  time.Time
	left map[Key]int
}

func (s *State) sparesAt(now time.Time) spares { return spares{s, now, map[Key]int{}} }

// policyOf returns the sla_policy of a job; nil if it has none of its own.
func (s *State) policyOf(key Key) *task.SLAPolicy { return s.Jobs[key].policies().Job.SLA }

// of returns the number for a job.
func (s spares) of(key Key) int {
	if _, known := s.left[key]; !known {
		s.left[key] = math.MaxInt
		if s.policyOf(key) != nil {
			s.left[key] = max(0, s.spare(s.Jobs[key], s.now))
		}
	}
	return s.left[key]
}

// take reports whether all of the tasks may be ended. If so, it counts them.
func (s spares) take(ids ...string) bool {
	taken := map[Key]int{}
	for _, id := range ids {
		if t := s.Tasks[id]; s.serves(t) {
			taken[t.Job]++
		}
	}
	for key, n := range taken {
		if n > s.of(key) {
			return false
		}
	}
	for key, n := range taken {
		s.left[key] -= n
	}
	return true
}
