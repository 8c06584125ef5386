package thrift

import (
	"fmt"
	"reflect"
	"slices"
	"time"

	"github.com/dewarhq/dewar/task"
)

type updateSettings struct {
	GroupSize              int             `thrift:"1"`
	MaxPerInstanceFailures int             `thrift:"2"`
	MaxFailures            int             `thrift:"3"`
	WatchMS                int             `thrift:"5"`
	Rollback               bool            `thrift:"6"`
	OnlyInstances          []instanceRange `thrift:"7,set"`
	WaitForBatch           bool            `thrift:"8"`
	PulseMS                int             `thrift:"9,optional"`
	SLAAware               bool            `thrift:"10"`
	Strategy               strategy        `thrift:"11,optional"` // replaces GroupSize and WaitForBatch
}

// strategy is a Thrift union: at most one field is set.
type strategy struct {
	Queue    *field1[int]    `thrift:"1"`
	Batch    *batches[int]   `thrift:"2"`
	Variable *batches[[]int] `thrift:"3"`
}

type batches[T any] struct {
	Size  T    `thrift:"1"`
	Pause bool `thrift:"2"`
}

const millisecond = task.Duration(time.Millisecond)

// config converts the settings. Those that Aurora cannot express come from previous, which may be nil.
func (s *updateSettings) config(previous *task.UpdateConfig) *task.UpdateConfig {
	u := task.DefaultUpdateConfig()
	if previous != nil {
		for field, value := range keptFields(&u) {
			value.Set(reflect.ValueOf(previous).Elem().FieldByIndex(field.Index))
		}
	}
	u.MaxPerInstanceFailures = s.MaxPerInstanceFailures
	u.MaxFailures = s.MaxFailures
	u.Rollback = s.Rollback
	u.SLAAware = s.SLAAware
	u.Watch, u.Pulse = task.Duration(s.WatchMS)*millisecond, task.Duration(s.PulseMS)*millisecond
	switch strategy := s.Strategy; {
	case strategy.Queue != nil:
		u.BatchSize = strategy.Queue.Value
	case strategy.Batch != nil:
		u.BatchSize = strategy.Batch.Size
		u.WaitForBatch = true
		u.PauseAfterBatch = strategy.Batch.Pause
	case strategy.Variable != nil:
		u.BatchSizes, u.PauseAfterBatch = strategy.Variable.Size, strategy.Variable.Pause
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
		s.Strategy.Queue = &field1[int]{u.BatchSize}
	}
	return s
}

// selectedInstances returns the instances, out of size, to which the update is limited, or nil
// for all.
func (s *updateSettings) selectedInstances(size int) (instances []int, err error) {
	next := 0
	for _, r := range slices.SortedFunc(slices.Values(s.OnlyInstances), func(a, b instanceRange) int { return a.First - b.First }) {
		if r.First < 0 || r.Last < r.First || r.Last >= size {
			return nil, fmt.Errorf("invalid range %d to %d in updateOnlyTheseInstances: the job has instances 0 to %d", r.First, r.Last, size-1)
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
