package web

import (
	"net/url"
	"testing"

	"github.com/dewarhq/dewar/scheduler/core"
	"github.com/dewarhq/dewar/scheduler/service"
	"github.com/dewarhq/dewar/scheduler/wording"
)

func TestAgentFailureIsReworded(t *testing.T) {
	f := newFixture(t, service.Loop{})
	var id string
	f.Store.View(func(s *core.State) { id = s.Instances[core.Slot{Job: "www/prod/web"}].Task })
	f.propose(
		core.Event{Assigned: &core.Assigned{Task: id, Agent: "a1", Host: "host1"}},
		core.Event{Reported: &core.Reported{Task: id, Status: core.TaskFailed, HostFault: true, Message: `launch: "unknown user \"www\""`}},
	)
	f.do("", "/cluster", nil).expect(200, "last failure", `FAILED launch: "unknown user "www""`)
}

// A search of the history finds the words of a message that is stored as a code, and not the code.
func TestHistorySearchesDecodedMessages(t *testing.T) {
	f := newFixture(t, service.Loop{})
	f.update("secret2")
	abort := &core.UpdateControlled{Job: "www/prod/web", Action: core.Abort, Reason: wording.CodeHostsLost.With("host1", "host2")}
	f.propose(core.Event{UpdateControlled: abort})
	const shown = "soon after starting the new revision: host1, then host2"
	f.do("", "/history?kind=update&search="+url.QueryEscape("lost rebooted"), nil).expect(200, shown)
	f.do("", "/history?kind=update&search="+string(wording.CodeHostsLost), nil).expect(200).expectAbsent(shown)
}
