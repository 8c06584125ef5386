package health

import (
	"reflect"
	"slices"
	"testing"
)

// The scheduler keeps a summary for every task, and most jobs have no restart budget.
func TestSummarySize(t *testing.T) {
	const maxBytes = 224
	if size := reflect.TypeFor[Summary]().Size(); size > maxBytes {
		t.Errorf("a Summary has %d bytes, want at most %d", size, maxBytes)
	}
}

func TestRestartRequestHasNoVersionedFields(t *testing.T) {
	request := reflect.TypeFor[RestartRequest]()
	for i := range request.NumField() {
		if f := request.Field(i); f.Tag.Get("since") != "" {
			t.Errorf("the since tag of %s has no effect behind a RestartHandle", f.Name)
		}
	}
}

// The scheduler's tests of its log format do not see the fields behind a RestartHandle.
func TestRestartRequestFields(t *testing.T) {
	want := []string{"id", "state", "process,omitempty", "check", "since", "unlisted,omitempty"}
	var got []string
	for field := range reflect.TypeFor[RestartRequest]().Fields() {
		got = append(got, field.Tag.Get("json"))
	}
	if !slices.Equal(got, want) {
		t.Errorf("got the fields %q, want %q; an older scheduler would drop a new field, so keep it out of older log formats first", got, want)
	}
}

func TestSummaryWithRestartRequest(t *testing.T) {
	const wire = `{"ready":false,"listed":true,"restart":{"id":7,"state":"waiting","check":"db","since":5}}`
	want := Summary{Listed: true, Restart: RestartRequest{ID: 7, State: RestartWaiting, Check: "db", Since: 5}.Handle()}
	if got := want.Encode(); got != wire {
		t.Errorf("Encode() = %s, want %s", got, wire)
	}
	if got, err := Decode(wire); err != nil || got != want {
		t.Errorf("Decode(%s) = %s, %v", wire, got.Encode(), err)
	}
	for _, none := range []string{`{}`, `{"restart":null}`, `{"restart":{}}`} {
		if got, err := Decode(none); err != nil || got != (Summary{}) {
			t.Errorf("Decode(%s) = %s, %v; want the zero value", none, got.Encode(), err)
		}
	}
}
