package health

import (
	"encoding/json"
	"unique"
)

// RestartHandle is a RestartRequest in the size of a pointer, so that the summaries of tasks
// without a restart budget do not pay for one. Two handles are equal if their requests are. The
// zero value is the zero request.
//
// Package since and strict JSON decoders cannot see into a handle, so a new field of the request
// requires its own check of the log format. TestRestartRequestFields fails for such a field.
type RestartHandle struct {
	handle unique.Handle[RestartRequest]
}

// Handle returns a handle for r.
func (r RestartRequest) Handle() RestartHandle {
	if r == (RestartRequest{}) {
		return RestartHandle{}
	}
	return RestartHandle{unique.Make(r)}
}

// Request returns the request, or the zero value if there is none.
func (h RestartHandle) Request() RestartRequest {
	if h == (RestartHandle{}) {
		return RestartRequest{}
	}
	return h.handle.Value()
}

// Equal reports whether h == other. Package cmp uses it.
func (h RestartHandle) Equal(other RestartHandle) bool { return h == other }

// MarshalJSON encodes the request.
func (h RestartHandle) MarshalJSON() ([]byte, error) { return json.Marshal(h.Request()) }

// UnmarshalJSON decodes a request.
func (h *RestartHandle) UnmarshalJSON(data []byte) error {
	var r RestartRequest
	if err := json.Unmarshal(data, &r); err != nil {
		return err
	}
	*h = r.Handle()
	return nil
}
