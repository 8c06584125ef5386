package thrift

import (
	"testing"

	"github.com/dewarhq/dewar/scheduler/core"
)

func TestForcedUpdateHasAnOrdinaryID(t *testing.T) {
	u := updateOf(&core.Job{}, &core.Update{Revision: 4, To: 1, Note: []byte(core.ForcedUpdateNote)})
	if want := "revision-4"; u.ID != want {
		t.Errorf("got the ID %q, want %q", u.ID, want)
	}
}
