package session

import (
	"encoding/json"
	"errors"
	"fmt"

	"github.com/dewarhq/dewar/supervisor/machine"
)

// Record is one record of the file session: what the agent has sent, or what is about to be sent to
// it.
type Record interface{ record() string }

type (
	// TakenUp: an executor process takes over the session.
	TakenUp struct {
		Version string `json:"version"`
		BootID  string `json:"boot_id"`
	}

	// Subscribed: the agent has accepted the subscription.
	Subscribed struct {
		Agent     string `json:"agent"`
		Hostname  string `json:"hostname"` // of the agent
		Container string `json:"container"`
		Killing   bool   `json:"killing,omitempty"` // the framework supports TASK_KILLING
	}

	// Away: the subscription has ended, or could not be opened.
	Away struct{}

	// Launched: the agent wants a task run. It is accepted, unless Refused.
	Launched struct {
		Task    string `json:"task"` // id
		Info    []byte `json:"info"` // the TaskInfo, as protobuf
		Refused bool   `json:"refused,omitempty"`
	}

	// Begun: the task's supervisor drives it.
	Begun struct{}

	// Reported: an update, which is sent until the agent has acknowledged it.
	Reported struct {
		Task   string `json:"task"` // id
		UUID   []byte `json:"uuid"`
		Status []byte `json:"status"` // the TaskStatus as protobuf, without the fields that are in Update
	}

	// Acknowledged: the agent has stored an update.
	Acknowledged struct {
		UUID []byte `json:"uuid"`
	}

	// Dropped: the agent will never accept an update.
	Dropped struct {
		UUID []byte `json:"uuid"`
		Why  string `json:"why"`
	}

	// KillHeard: the task is to end.
	KillHeard struct {
		Why   Why   `json:"why"`
		Grace int64 `json:"grace"`           // nanoseconds
		Leave int64 `json:"leave,omitempty"` // boot time at which the executor ends, even if updates are left; 0: none
	}

	// Settled: the agent knows of the task's end, or is no longer waited for.
	Settled struct {
		Why string `json:"why,omitempty"` // in the second case, the reason
	}

	// Snapshot replaces all records before it.
	Snapshot struct{ State }

	// Unknown is a record of a type that this version does not know. It is ignored, and prevents
	// compaction.
	Unknown struct {
		Type string `json:"-"`
	}
)

// Why says what caused the end of the task.
type Why string

const (
	ByKill       Why = "kill"       // KILL
	ByShutdown   Why = "shutdown"   // SHUTDOWN
	ByAway       Why = "away"       // the agent has not come back
	ByCompletion Why = "completion" // max_completion_time
	ByDamage     Why = "damage"     // the task's journal or task.json cannot be used
)

func (TakenUp) record() string      { return "taken up" }
func (Subscribed) record() string   { return "subscribed" }
func (Away) record() string         { return "away" }
func (Launched) record() string     { return "launched" }
func (Begun) record() string        { return "begun" }
func (Reported) record() string     { return "told" }
func (Acknowledged) record() string { return "acknowledged" }
func (Dropped) record() string      { return "dropped" }
func (KillHeard) record() string    { return "kill heard" }
func (Settled) record() string      { return "settled" }
func (Snapshot) record() string     { return "snapshot" }
func (u Unknown) record() string    { return u.Type }

// Encode returns the payload of a journal record: one JSON object, as in the task's own journal.
//
//	{"type":"acknowledged","wall":1753000000000000000,"boot":4500000000,"uuid":"…"}
func Encode(at machine.Instant, r Record) ([]byte, error) {
	head, err := json.Marshal(struct {
		Type string `json:"type"`
		Wall int64  `json:"wall"`
		Boot int64  `json:"boot"`
	}{r.record(), at.Wall, at.Boot})
	if err != nil {
		return nil, fmt.Errorf("write a record: %w", err)
	}
	fields, err := json.Marshal(r)
	if err != nil {
		return nil, fmt.Errorf("write a record of type %s: %w", r.record(), err)
	}
	if len(fields) > len("{}") {
		head = append(append(head[:len(head)-1], ','), fields[1:]...)
	}
	return head, nil
}

// Decode reads a payload. Unknown fields are ignored.
func Decode(payload []byte) (machine.Instant, Record, error) {
	var head struct {
		Type string `json:"type"`
		Wall int64  `json:"wall"`
		Boot int64  `json:"boot"`
	}
	if err := json.Unmarshal(payload, &head); err != nil {
		return machine.Instant{}, nil, fmt.Errorf("read a record of the session: %w", err)
	}
	if head.Type == "" {
		return machine.Instant{}, nil, errors.New("read a record of the session: it has no type")
	}
	at := machine.Instant{Boot: head.Boot, Wall: head.Wall}
	read, known := kinds[head.Type]
	if !known {
		return at, Unknown{head.Type}, nil
	}
	r, err := read(payload)
	if err != nil {
		return at, nil, fmt.Errorf("read a record of the session of type %s: %w", head.Type, err)
	}
	return at, r, nil
}

var kinds = map[string]func([]byte) (Record, error){
	TakenUp{}.record():      readAs[TakenUp],
	Subscribed{}.record():   readAs[Subscribed],
	Away{}.record():         readAs[Away],
	Launched{}.record():     readAs[Launched],
	Begun{}.record():        readAs[Begun],
	Reported{}.record():     readAs[Reported],
	Acknowledged{}.record(): readAs[Acknowledged],
	Dropped{}.record():      readAs[Dropped],
	KillHeard{}.record():    readAs[KillHeard],
	Settled{}.record():      readAs[Settled],
	Snapshot{}.record():     readAs[Snapshot],
}

func readAs[T Record](payload []byte) (Record, error) {
	var r T
	err := json.Unmarshal(payload, &r)
	return r, err
}
