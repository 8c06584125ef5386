package session

import (
	"testing"

	mesos "github.com/mesos/mesos-go/api/v1/lib"
	"github.com/mesos/mesos-go/api/v1/lib/executor"

	"github.com/dewarhq/dewar/supervisor/machine"
)

// Mesos accepts any bytes as an id, but the records contain text. A later executor process must
// still report such a task under the id that its framework knows.
func TestNonUTF8TaskID(t *testing.T) {
	const id = "caf\xe9"
	s := New(newFixture().rules)
	at := machine.Instant{Boot: startBoot, Wall: startBoot}
	var journal [][]byte
	for _, e := range []Event{
		Started{Version: "v", BootID: "b1"},
		received(executor.Event{Type: executor.Event_SUBSCRIBED, Subscribed: &executor.Event_Subscribed{}}),
		received(executor.Event{Type: executor.Event_LAUNCH, Launch: &executor.Event_Launch{Task: info(id)}}),
	} {
		for _, r := range s.Step(at, e).Records {
			payload, err := Encode(at, r)
			if err != nil {
				t.Fatal(err)
			}
			journal = append(journal, payload)
		}
	}
	next := New(newFixture().rules)
	for _, payload := range journal {
		if err := next.Replay(payload); err != nil {
			t.Fatal(err)
		}
	}
	next.Step(at, Started{Version: "v", BootID: "b1"})
	next.Step(at, StatusChanged{Status: parseStatus(language.MustParse("done FAILED")), Done: true}) // if the task was run
	updates := next.State().Updates
	last, err := unmarshalStatus(updates[len(updates)-1].Status)
	if err != nil || last.TaskID.Value != id || last.GetState() != mesos.TASK_FAILED {
		t.Errorf("unexpected last update %s for task %q: %v", last.GetState(), last.TaskID.Value, err)
	}
}
