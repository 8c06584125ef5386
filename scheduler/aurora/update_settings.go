package aurora

import (
	"fmt"
	"slices"
	"time"

	"github.com/dewarhq/dewar/task"
)

type updateSettings struct {
	GroupSize              int      `thrift:"1"`
	MaxPerInstanceFailures int      `thrift:"2"`
	MaxFailures            int      `thrift:"3"`
	WatchMS                int      `thrift:"5"`
	Rollback               bool     `thrift:"6"`
	Only                   []span   `thrift:"7,set"`
	WaitForBatch           bool     `thrift:"8"`
	PulseMS                int      `thrift:"9,optional"`
	SLAAware               bool     `thrift:"10"`
	Strategy               strategy `thrift:"11,optional"` // replaces GroupSize and WaitForBatch
}

// strategy has at most one of its fields.
type strategy struct {
	Queue    *first[int]     `thrift:"1"`
	Batch    *batches[int]   `thrift:"2"`
	Variable *batches[[]int] `thrift:"3"`
}

type batches[T any] struct {
	Size  T    `thrift:"1"`
	Pause bool `thrift:"2"`
}

const millisecond = task.Duration(time.Millisecond)

func (s *updateSettings) config() *task.UpdateConfig {
	u := task.DefaultUpdateConfig()
	u.MaxPerInstanceFailures, u.MaxFailures, u.Rollback, u.SLAAware = s.MaxPerInstanceFailures, s.MaxFailures, s.Rollback, s.SLAAware
	u.Watch, u.Pulse = task.Duration(s.WatchMS)*millisecond, task.Duration(s.PulseMS)*millisecond
	switch is := s.Strategy; {
	case is.Queue != nil:
		u.BatchSize = is.Queue.Value
	case is.Batch != nil:
		u.BatchSize, u.WaitForBatch, u.PauseAfterBatch = is.Batch.Size, true, is.Batch.Pause
	case is.Variable != nil:
		u.BatchSizes, u.PauseAfterBatch = is.Variable.Size, is.Variable.Pause
	default:
		u.BatchSize, u.WaitForBatch = s.GroupSize, s.WaitForBatch
	}
	return &u
}

func settingsOf(u *task.UpdateConfig) updateSettings {
	s := updateSettings{
		GroupSize: u.BatchSize, WaitForBatch: u.WaitForBatch, MaxPerInstanceFailures: u.MaxPerInstanceFailures, MaxFailures: u.MaxFailures,
		Rollback: u.Rollback, SLAAware: u.SLAAware, WatchMS: int(u.Watch / millisecond), PulseMS: int(u.Pulse / millisecond),
	}
	switch {
	case len(u.BatchSizes) > 0:
		s.Strategy.Variable = &batches[[]int]{u.BatchSizes, u.PauseAfterBatch}
	case u.WaitForBatch || u.PauseAfterBatch:
		s.Strategy.Batch = &batches[int]{u.BatchSize, u.PauseAfterBatch}
	default:
		s.Strategy.Queue = &first[int]{u.BatchSize}
	}
	return s
}

// only returns to which of so many instances the update is limited; none if it is for all.
func (s *updateSettings) only(size int) (instances []int, err error) {
	next := 0
	for _, r := range slices.SortedFunc(slices.Values(s.Only), func(a, b span) int { return a.First - b.First }) {
		if r.First < 0 || r.Last < r.First || r.Last >= size {
			return nil, fmt.Errorf("updateOnlyTheseInstances has %d to %d: the job has 0 to %d", r.First, r.Last, size-1)
		}
		for next = max(next, r.First); next <= r.Last; next++ {
			instances = append(instances, next)
		}
	}
	if len(instances) == size {
		return nil, nil
	}
	return instances, nil
}
