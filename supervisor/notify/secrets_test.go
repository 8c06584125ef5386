package notify

import (
	"strings"
	"testing"

	"pgregory.net/rapid"

	"github.com/dewarhq/dewar/supervisor/machine"
	"github.com/dewarhq/dewar/task"
	"github.com/dewarhq/dewar/test/support/leaky"
)

// If "dewar why" cannot be run, a notification quotes the journal. Package why tests the other case.
func TestNotificationRevealsNothing(t *testing.T) {
	n := failedTaskNotifier(t, task.Notify{})
	id := task.RunID{Process: "fails"}
	rapid.Check(t, func(t *rapid.T) {
		m := machine.New(n.config.Launch.Task)
		apply := func(r machine.Record) {
			if err := m.Apply(now(), r); err != nil {
				t.Fatal(err)
			}
		}
		apply(machine.Created{ID: "t", Name: "t", Format: 1})
		apply(machine.Forking{RunID: id})
		apply(machine.Started{RunID: id, Pid: 100})
		apply(m.ExitRecord(now(), machine.Exit{RunID: id, Exit: new(1), Tail: leaky.Draw(t).Stored(), At: now()}))

		sent := n.newNotification(machine.ConditionFailed, now())
		sent.setExplanation(n.explanation(m.Why(now())))
		if !strings.Contains(sent["why"], "stderr") {
			t.Fatalf("the notification quotes nothing: %q", sent["why"])
		}
		leaky.Check(t, "the JSON", string(sent.json()))
		leaky.Check(t, "the environment", strings.Join(sent.env(), "\n"))
	})
}
