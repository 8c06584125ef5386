package store

import (
	"bytes"
	"encoding/json"
	"errors"
	"fmt"

	"github.com/dewarhq/dewar/scheduler/fsm"
)

// A new format may change only the rules of Apply, and add no field that would fail to decode. This version
// would then replay the later events under its own rules, and reach a different state. So whatever reads a log,
// a snapshot or a backup checks the format first. The checks ignore unknown fields, which a newer format may
// have right next to its number.

// newerFormatError means that a newer release has written the data.
type newerFormatError struct {
	format int
}

func (e *newerFormatError) Error() string {
	return fmt.Sprintf("it has format %d, but this version supports only formats up to %d; use a newer release of dewar-scheduler", e.format, fsm.Format)
}

func isNewerFormat(err error) bool {
	_, ok := errors.AsType[*newerFormatError](err)
	return ok
}

// newerLogError returns the error with which a node refuses its directory. isNewerFormat(cause) is true.
func newerLogError(dir string, cause error) error {
	const downgrade = "To downgrade instead, stop all nodes, move their state directories aside, and restore a backup from before the upgrade"
	newer, _ := errors.AsType[*newerFormatError](cause)
	return fmt.Errorf("cannot use the log in %s: %w. %s", dir, newer, downgrade)
}

// checkEntryFormat returns a newerFormatError if a log entry starts a newer format. It is fast for other
// entries, and leaves it to decodeEntry to report damage.
func checkEntryFormat(data []byte) error {
	if !bytes.Contains(data, []byte(`"upgraded":{`)) || !hasValidChecksum(data) {
		return nil
	}
	var e struct {
		Events []struct {
			Upgraded fsm.Upgraded `json:"upgraded"`
		} `json:"events"`
	}
	if json.Unmarshal(data[checksumSize:], &e) != nil {
		return nil
	}
	for _, event := range e.Events {
		if event.Upgraded.Format > fsm.Format {
			return &newerFormatError{format: event.Upgraded.Format}
		}
	}
	return nil
}

// checkSnapshotFormat is like checkEntryFormat for the first record of a snapshot or a backup.
func checkSnapshotFormat(firstRecord []byte) error {
	var r struct {
		State struct {
			Version int `json:"version"`
		} `json:"state"`
	}
	if json.Unmarshal(firstRecord, &r) == nil && r.State.Version > fsm.Format {
		return &newerFormatError{format: r.State.Version}
	}
	return nil
}
