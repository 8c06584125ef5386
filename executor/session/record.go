package session

import (
	"encoding/json"
	"errors"
	"fmt"

	"github.com/dewarhq/dewar/supervisor/machine"
)

// Record is an entry in the session file: something that the agent sent, or that is about to be
// sent to it.
type Record interface{ recordType() string }

type (
	// Started records that an executor process took over the session.
	Started struct {
		Version string `json:"version"`
		BootID  string `json:"boot_id"`
	}

	// Subscribed records that the agent accepted the subscription.
	Subscribed struct {
		Agent     string `json:"agent"`
		Hostname  string `json:"hostname"` // of the agent
		Container string `json:"container"`
		Killing   bool   `json:"killing,omitempty"` // the framework supports TASK_KILLING
	}

	// AgentLost records that the subscription ended or could not be established.
	AgentLost struct{}

	// Launched records a launch request. The task is accepted unless Rejected is set.
	Launched struct {
		Task     string `json:"task"` // id
		Info     []byte `json:"info"` // the TaskInfo, as protobuf
		Rejected bool   `json:"refused,omitempty"`
	}

	// TaskStarted records that the supervisor has started the task.
	TaskStarted struct{}

	// Reported records a status update, which is sent until the agent acknowledges it.
	Reported struct {
		Task   string `json:"task"` // id
		UUID   []byte `json:"uuid"`
		Status []byte `json:"status"` // the TaskStatus as protobuf, without the fields that are in Update
	}

	// Acknowledged records that the agent has stored an update.
	Acknowledged struct {
		UUID []byte `json:"uuid"`
	}

	// Dropped records that the agent will never accept an update.
	Dropped struct {
		UUID   []byte `json:"uuid"`
		Reason string `json:"why"`
	}

	// KillRequested records a request to kill the task.
	KillRequested struct {
		Cause  KillCause `json:"why"`
		Reason string    `json:"reason,omitempty"` // from the scheduler's stop request
		Grace  int64     `json:"grace"`            // nanoseconds
		Delay  int64     `json:"delay,omitempty"`  // nanoseconds before the grace period starts
		ExitAt int64     `json:"leave,omitempty"`  // boot time at which the executor exits even with unacknowledged updates; 0: never
	}

	// Settled records that the agent knows that the task has terminated, or that the executor
	// gave up waiting.
	Settled struct {
		Reason string `json:"why,omitempty"` // why the executor gave up
	}

	// Snapshot replaces all records before it.
	Snapshot struct{ State }

	// Unknown is a record of a type that this version does not know. It is ignored, and prevents
	// compaction.
	Unknown struct {
		Type string `json:"-"`
	}
)

// KillCause is the reason why a task is killed.
type KillCause string

const (
	ByKill       KillCause = "kill"       // KILL, or the scheduler's stop request
	ByShutdown   KillCause = "shutdown"   // SHUTDOWN
	ByAgentLoss  KillCause = "away"       // the agent did not reconnect in time
	ByCompletion KillCause = "completion" // max_completion_time
	ByCorruption KillCause = "damage"     // the task's journal or task.json cannot be used
)

func (Started) recordType() string       { return "taken up" }
func (Subscribed) recordType() string    { return "subscribed" }
func (AgentLost) recordType() string     { return "away" }
func (Launched) recordType() string      { return "launched" }
func (TaskStarted) recordType() string   { return "begun" }
func (Reported) recordType() string      { return "told" }
func (Acknowledged) recordType() string  { return "acknowledged" }
func (Dropped) recordType() string       { return "dropped" }
func (KillRequested) recordType() string { return "kill heard" }
func (Settled) recordType() string       { return "settled" }
func (Snapshot) recordType() string      { return "snapshot" }
func (u Unknown) recordType() string     { return u.Type }

// Encode returns the payload of a journal record: one JSON object, as in the task's own journal.
//
//	{"type":"acknowledged","wall":1753000000000000000,"boot":4500000000,"uuid":"…"}
func Encode(at machine.Instant, r Record) ([]byte, error) {
	head, err := json.Marshal(struct {
		Type string `json:"type"`
		Wall int64  `json:"wall"`
		Boot int64  `json:"boot"`
	}{r.recordType(), at.Wall, at.Boot})
	if err != nil {
		return nil, fmt.Errorf("write a record: %w", err)
	}
	fields, err := json.Marshal(r)
	if err != nil {
		return nil, fmt.Errorf("write a record of type %s: %w", r.recordType(), err)
	}
	if len(fields) > len("{}") {
		head = append(append(head[:len(head)-1], ','), fields[1:]...)
	}
	return head, nil
}

// Decode parses a payload. Unknown fields are ignored.
func Decode(payload []byte) (machine.Instant, Record, error) {
	var head struct {
		Type string `json:"type"`
		Wall int64  `json:"wall"`
		Boot int64  `json:"boot"`
	}
	if err := json.Unmarshal(payload, &head); err != nil {
		return machine.Instant{}, nil, fmt.Errorf("decode a session record: %w", err)
	}
	if head.Type == "" {
		return machine.Instant{}, nil, errors.New("decode a session record: missing type")
	}
	at := machine.Instant{Boot: head.Boot, Wall: head.Wall}
	decode, known := decoders[head.Type]
	if !known {
		return at, Unknown{head.Type}, nil
	}
	r, err := decode(payload)
	if err != nil {
		return at, nil, fmt.Errorf("decode a session record of type %s: %w", head.Type, err)
	}
	return at, r, nil
}

var decoders = map[string]func([]byte) (Record, error){
	Started{}.recordType():       decodeAs[Started],
	Subscribed{}.recordType():    decodeAs[Subscribed],
	AgentLost{}.recordType():     decodeAs[AgentLost],
	Launched{}.recordType():      decodeAs[Launched],
	TaskStarted{}.recordType():   decodeAs[TaskStarted],
	Reported{}.recordType():      decodeAs[Reported],
	Acknowledged{}.recordType():  decodeAs[Acknowledged],
	Dropped{}.recordType():       decodeAs[Dropped],
	KillRequested{}.recordType(): decodeAs[KillRequested],
	Settled{}.recordType():       decodeAs[Settled],
	Snapshot{}.recordType():      decodeAs[Snapshot],
}

func decodeAs[T Record](payload []byte) (Record, error) {
	var r T
	err := json.Unmarshal(payload, &r)
	return r, err
}
