package web

import (
	"net/url"
	"testing"

	"github.com/dewarhq/dewar/scheduler/fsm"
	"github.com/dewarhq/dewar/scheduler/service"
	"github.com/dewarhq/dewar/scheduler/wording"
)

func TestAgentFailureIsReworded(t *testing.T) {
	f := newFixture(t, service.Loop{})
	var id string
	f.Store.View(func(s *fsm.State) { id = s.Instances[fsm.Slot{Job: "www/prod/web"}].Task })
	f.propose(
		fsm.Event{Assigned: &fsm.Assigned{Task: id, Agent: "a1", Host: "host1"}},
		fsm.Event{Reported: &fsm.Reported{Task: id, Status: fsm.TaskFailed, HostFault: true, Message: `launch: "unknown user \"www\""`}},
	)
	f.do("", "/cluster", nil).expect(200, "last failure", `FAILED launch: "unknown user "www""`)
}

// A search of the history finds the words of a message that is stored as a code, and not the code.
func TestHistorySearchesDecodedMessages(t *testing.T) {
	f := newFixture(t, service.Loop{})
	f.update("secret2")
	abort := &fsm.UpdateControlled{Job: "www/prod/web", Action: fsm.Abort, Reason: wording.CodeHostsLost.With("host1", "host2")}
	f.propose(fsm.Event{UpdateControlled: abort})
	const shown = "soon after starting the new revision: host1, then host2"
	f.do("", "/history?kind=update&search="+url.QueryEscape("lost rebooted"), nil).expect(200, shown)
	f.do("", "/history?kind=update&search="+string(wording.CodeHostsLost), nil).expect(200).expectAbsent(shown)
}
