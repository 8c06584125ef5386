package leader

import (
	"testing"

	"github.com/dewarhq/dewar/scheduler/fsm"
)

// Two new tasks miss start_timeout at the same moment, after the first was renumbered.
func TestSnapshotKeepsOrderOfTimers(t *testing.T) {
	h := newHarness()
	h.transcribe("create www/prod/web 2 service\nstart\nupdate www/prod/web 2 cpu=2 batch=2 overlap\nfailed #1")
	loaded, err := fsm.Load(roundTripRecords(&h.s))
	if err != nil {
		t.Fatal(err)
	}
	timeout := fsm.Event{At: h.s.Tasks[h.taskID("#4")].Until, Woken: &fsm.Woken{}}
	h.s.Apply(timeout)
	loaded.Apply(timeout)
	if u := h.s.Jobs["www/prod/web"].Update; u == nil || !u.IsRollingBack() {
		t.Fatalf("got the update %+v, want one that has timed out", u)
	}
	if got, want := stateText(loaded), stateText(&h.s); got != want {
		t.Errorf("the node with the snapshot has:\n%s\nthe other has:\n%s", got, want)
	}
}
