package fsm

import (
	"encoding/json"
	"fmt"
	"hash/crc32"
)

// This file is also compiled into the released source, to record testdata/replay.digests. It may
// use only what the release has.

// replayInterval is the number of events per digest.
const replayInterval = 25

// replayLog is a sequence of events for an empty State of a format.
type replayLog struct {
	Name   string
	Format int
	Events []Event
}

// digests applies the log. For every replayInterval events and for the last one, it returns a
// checksum of all states up to there.
func (l replayLog) digests() (digests []string) {
	state := &State{Format: l.Format}
	hasher := stateHasher{encoded: map[any][]byte{}}
	for i, e := range l.Events {
		data, err := json.Marshal(e)
		must(err)
		var stored Event
		must(UnmarshalStrict(data, &stored))
		state.Apply(stored)
		hasher.add(state)
		if n := i + 1; n%replayInterval == 0 || n == len(l.Events) {
			digests = append(digests, fmt.Sprintf("%06x", hasher.sum>>8))
		}
	}
	return digests
}

// stateHasher computes a running checksum of states. Jobs, instances, tasks and agents are
// immutable, so each of them is encoded only once.
type stateHasher struct {
	sum     uint32
	encoded map[any][]byte
}

func (h *stateHasher) add(s *State) {
	for r := range s.Records() {
		key := [4]any{r.Job, r.Instance, r.Task, r.Agent}
		data := h.encoded[key]
		if data == nil {
			var err error
			data, err = json.Marshal(r)
			must(err)
			if r.Job != nil || r.Instance != nil || r.Task != nil || r.Agent != nil {
				h.encoded[key] = data
			}
		}
		h.sum = crc32.Update(h.sum, crc32.IEEETable, data)
	}
}

func must(err error) {
	if err != nil {
		panic(err)
	}
}
