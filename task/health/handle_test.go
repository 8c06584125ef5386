package health

import (
	"reflect"
	"testing"

	"github.com/dewarhq/dewar/internal/since"
)

// The scheduler keeps a summary for every task, and most tasks are healthy.
func TestSummarySize(t *testing.T) {
	const maxBytes = 112
	if size := reflect.TypeFor[Summary]().Size(); size > maxBytes {
		t.Errorf("a Summary has %d bytes, want at most %d", size, maxBytes)
	}
}

func TestFieldBehindHandleRequiresItsFormat(t *testing.T) {
	failure := Failure{Process: "web", Exit: "exited with status 0", StoppedBy: StoppedByCheck}
	s := Summary{LastFailure: failure.Handle()}
	if field, format := since.NewestField(s); field != "stopped_by" || format != 12 {
		t.Errorf("NewestField() = %s, %d; want stopped_by, 12", field, format)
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
