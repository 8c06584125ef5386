package thrift

import (
	"testing"

	"github.com/dewarhq/dewar/scheduler/fsm"
)

// 0.15 has stored this note with some reverts.
func TestForcedUpdateHasAnOrdinaryID(t *testing.T) {
	u := updateOf(&fsm.Job{}, &fsm.Update{Revision: 4, To: 1, Note: []byte("forced")})
	if want := "revision-4"; u.ID != want {
		t.Errorf("got the ID %q, want %q", u.ID, want)
	}
}
