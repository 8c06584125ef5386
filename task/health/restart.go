package health

import (
	"encoding/json"
	"fmt"
	"time"
)

// RestartState is the progress of a RestartRequest.
type RestartState string

const (
	// RestartWaiting means that a liveness check is unhealthy and nothing has been stopped.
	RestartWaiting RestartState = "waiting"

	// RestartGranted means that a grant was used and the task has not been listed, with its
	// checks passing, since. The task restarts its processes without asking again.
	RestartGranted RestartState = "granted"

	// RestartTimedOut means that the executor acted without a grant because the scheduler was
	// silent, and that the task has not been listed since. The next restart requires a request.
	RestartTimedOut RestartState = "timed_out"
)

// RestartRequest is a task's request for permission to restart a process, or to fail, because
// of a liveness check. A task has at most one. It describes a state, not a change, because
// status updates are merged: a request that no longer appears was withdrawn or is complete.
type RestartRequest struct {
	// ID identifies the request within its task. It is positive, and larger than the ID of
	// every earlier request. A grant for an earlier ID is never used.
	ID uint64 `json:"id"`

	State RestartState `json:"state"`

	// Process and Check name an unhealthy check. Process is empty for the task-level check.
	Process string `json:"process,omitempty"`
	Check   string `json:"check"`

	// Since is when the task began to wait, in Unix nanoseconds on the agent's clock. A request
	// that replaces one whose grant arrived too late has the same Since.
	Since int64 `json:"since"`

	// Unlisted is true if the scheduler has told the waiting task to leave service discovery.
	Unlisted bool `json:"unlisted,omitempty"`
}

// Waiting reports whether the task is waiting for a grant.
func (r RestartRequest) Waiting() bool { return r.State == RestartWaiting }

// RestartReply is the scheduler's reply to a RestartRequest, sent as a framework message. It may
// be lost, delayed or duplicated, so the scheduler repeats it while the task is waiting.
type RestartReply struct {
	// Task is the Mesos task ID.
	Task string `json:"task"`

	// Request is the ID of the request.
	Request uint64 `json:"request"`

	// GrantUntilAge grants the request if it is positive; see GrantUntilAge. The executor may
	// use the grant until the request with this ID is that old. Zero means "keep waiting".
	GrantUntilAge time.Duration `json:"grant_until_age,omitempty"`

	// Unlisted tells a task that keeps waiting to leave service discovery, or to return to it.
	Unlisted bool `json:"unlisted,omitempty"`

	// Note tells users in one line why the task keeps waiting. Each change is written to the
	// task's journal, so it must not change merely because time passes.
	Note string `json:"note,omitempty"`
}

// GrantUntilAge returns the RestartReply.GrantUntilAge of a grant that must not be used after
// expires. seen is any time at which the scheduler already knew the request's ID.
//
// No two clocks are compared. The request is at least as old as the scheduler has known it, so
// the executor's deadline is never later than expires, however long the messages take. If the
// deadline has passed on arrival, the executor replaces the request with a new one.
func GrantUntilAge(seen, expires time.Time) time.Duration { return max(1, expires.Sub(seen)) }

// restartMessage is the framework message that carries a RestartReply.
type restartMessage struct {
	Reply *RestartReply `json:"dewar.restart"`
}

// Encode returns r as the data of a framework message.
func (r RestartReply) Encode() []byte {
	data, err := json.Marshal(restartMessage{&r})
	if err != nil {
		panic(fmt.Sprintf("encode restart reply: %v", err)) // strings, numbers and booleans always encode
	}
	return data
}

// DecodeRestartReply parses the data of a framework message. ok is false for any other message.
func DecodeRestartReply(data []byte) (r RestartReply, ok bool) {
	var m restartMessage
	if len(data) > maxEncodedBytes || json.Unmarshal(data, &m) != nil || m.Reply == nil {
		return RestartReply{}, false
	}
	m.Reply.Note = truncate(m.Reply.Note)
	return *m.Reply, m.Reply.Request > 0 && m.Reply.GrantUntilAge >= 0
}
