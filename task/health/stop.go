package health

import (
	"encoding/json"
	"fmt"
)

// StopGrace selects the grace period of a StopRequest. Only the executor knows its stop-timeout,
// so the scheduler cannot send a duration.
type StopGrace string

const (
	GraceDeclared    StopGrace = ""             // the longer of finalization_wait and stop-timeout
	GraceStopTimeout StopGrace = "stop_timeout" // the executor's stop-timeout
	GraceNone        StopGrace = "none"
)

// StopRequest is a framework message that acts like a KILL, with details that a KILL cannot carry.
// A KILL must follow it, because Mesos may drop the message. Of several requests, the
// first reason and the earliest deadlines apply.
type StopRequest struct {
	Task      string    `json:"task"`             // the Mesos task ID
	Reason    string    `json:"reason,omitempty"` // one line for the task's processes and for users
	SkipDelay bool      `json:"skip_delay,omitempty"`
	Grace     StopGrace `json:"grace,omitempty"`
}

// stopMessage is the framework message that carries a StopRequest.
type stopMessage struct {
	Request *StopRequest `json:"dewar.stop"`
}

// Encode returns r as the data of a framework message.
func (r StopRequest) Encode() []byte {
	r.Reason = truncate(r.Reason)
	data, err := json.Marshal(stopMessage{&r})
	if err != nil {
		panic(fmt.Sprintf("encode stop request: %v", err)) // strings and booleans always encode
	}
	return data
}

// DecodeStopRequest parses the data of a framework message. ok is false for any other message.
func DecodeStopRequest(data []byte) (r StopRequest, ok bool) {
	var m stopMessage
	if len(data) > maxEncodedBytes || json.Unmarshal(data, &m) != nil || m.Request == nil {
		return StopRequest{}, false
	}
	m.Request.Reason = truncate(m.Request.Reason)
	return *m.Request, true
}
