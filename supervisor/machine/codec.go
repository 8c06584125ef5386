package machine

import (
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"reflect"

	"github.com/dewarhq/dewar/task"
)

// Entry is one record with its sequence number and its time.
type Entry struct {
	Seq    uint64
	At     Instant
	Record Record
}

// header is the part of a payload that all types of records have.
type header struct {
	Type *string `json:"type"`
	Seq  *uint64 `json:"seq"`
	Wall int64   `json:"wall"`
	Boot int64   `json:"boot"`
}

// Encode returns the payload of a journal record, a JSON object whose first field is the
// type:
//
//	{"type":"forking","seq":7,"wall":1753000000000000000,"boot":4500000000,"process":"web","run":3}
//
// Invalid UTF-8 is replaced with U+FFFD.
func Encode(seq uint64, at Instant, r Record) []byte {
	var b bytes.Buffer
	encoder := json.NewEncoder(&b)
	encoder.SetEscapeHTML(false)
	name := TypeOf(r)
	if err := errors.Join(encoder.Encode(header{&name, &seq, at.Wall, at.Boot}), encoder.Encode(r)); err != nil {
		panic("machine: encode a record: " + err.Error()) // impossible for these types
	}
	// The buffer holds two JSON objects, one per line. Join them into one.
	head, fields, _ := bytes.Cut(b.Bytes(), []byte("}\n{"))
	fields = bytes.TrimSuffix(fields, []byte("\n"))
	if len(fields) > len("}") {
		head = append(head, ',')
	}
	return append(head, fields...)
}

// Decode parses a payload. It returns an Unknown for a type that this version does not
// know, and ignores fields that it does not know.
func Decode(payload []byte) (Entry, error) {
	if e, ok := decodeFast(payload); ok {
		return e, nil
	}
	return decodeJSON(payload)
}

// decodeJSON is Decode without the fast path.
func decodeJSON(payload []byte) (Entry, error) {
	var h header
	if err := json.Unmarshal(payload, &h); err != nil {
		return Entry{}, fmt.Errorf("read a record: %w", err)
	}
	if h.Type == nil || *h.Type == "" || h.Seq == nil {
		return Entry{}, errors.New("read a record: missing type or sequence number")
	}
	e := Entry{Seq: *h.Seq, At: Instant{Boot: h.Boot, Wall: h.Wall}, Record: Unknown{*h.Type}}
	for _, r := range recordTypes {
		if TypeOf(r) != *h.Type {
			continue
		}
		v := reflect.New(reflect.TypeOf(r))
		if err := json.Unmarshal(payload, v.Interface()); err != nil {
			return Entry{}, fmt.Errorf("read a record of type %s: %w", task.Quote(*h.Type), err)
		}
		e.Record = v.Elem().Interface().(Record)
	}
	return e, nil
}

// Replay decodes a payload and folds it; see Fold.
func (m *Machine) Replay(payload []byte) error {
	e, err := Decode(payload)
	if err != nil {
		return err
	}
	return m.Fold(e)
}

// Fold is Apply for an entry that was read from a journal. It first checks the sequence number, to
// detect missing or repeated records. A Snapshot continues the numbering of the journal that it
// replaces, and its parts all have the same number.
func (m *Machine) Fold(e Entry) error {
	wantSeq := m.Seq() + 1
	switch r := e.Record.(type) {
	case Snapshot:
		wantSeq = r.Head.Records
	case SnapshotRest:
		wantSeq = m.Seq()
	}
	if e.Seq != wantSeq {
		return fmt.Errorf("record %d (%s) is out of sequence: expected %d", e.Seq, TypeOf(e.Record), wantSeq)
	}
	return m.Apply(e.At, e.Record)
}

// recordTypes holds a zero value of each record type.
var recordTypes = []Record{
	Created{}, Attached{}, Forking{}, Started{}, Ready{}, Extended{}, Stopping{}, Killing{},
	Ended{}, OrphansExited{}, KillRequested{}, RestartRequested{}, StopRequested{}, StartRequested{}, SignalRequested{},
	ResizeRequested{}, PauseRequested{}, UnpauseRequested{}, DiskExceeded{}, Denied{}, Unkillable{},
	OOMKilled{}, Calling{}, Called{}, CallsDone{}, PreStopping{}, PreStopped{}, Probed{},
	Snoozed{}, Unsnoozed{}, EvidenceCollected{}, Cleaning{}, Finalizing{}, Clearing{}, Cleared{},
	Finished{}, PermissionChanged{}, StorageWaiting{}, StorageDetached{}, Snapshot{}, SnapshotRest{},
}
