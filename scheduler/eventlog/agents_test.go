package eventlog

import (
	"fmt"
	"slices"
	"testing"

	"github.com/dewarhq/dewar/internal/logging"
	"github.com/dewarhq/dewar/scheduler/fsm"
	"github.com/dewarhq/dewar/scheduler/place"
)

func TestAgentWhoseTasksWereGivenUpEarlier(t *testing.T) {
	const lost, returned = "agent on host1: lost (agent A1)", "agent on host1: returned (agent A1)"
	for name, test := range map[string]struct {
		then func(*Agents)
		want []string
	}{
		"stays away": {then: func(*Agents) {}},
		"returns":    {then: func(a *Agents) { a.Offered(&place.Agent{ID: "A1", Host: "host1"}) }, want: []string{returned}},

		// The new agent may be months old, and would be logged again after each restart.
		"has a successor": {then: func(a *Agents) { a.Offered(&place.Agent{ID: "A2", Host: "host1"}) }},

		// The leader gives up a task that the master does not confirm, before the master gives up its agent.
		"is announced now": {then: func(a *Agents) { a.Lost("A1", "host1") }, want: []string{lost}},
	} {
		var got []string
		agents := NewAgents(logging.NewFunc(func(format string, args ...any) { got = append(got, fmt.Sprintf(format, args...)) }))
		agents.Reported(&fsm.Reported{Status: fsm.TaskPartitioned}, &fsm.Task{Agent: "A1", Host: "host1", Status: fsm.TaskLost})
		test.then(agents)
		if !slices.Equal(got, test.want) {
			t.Errorf("the agent %s: got %q, want %q", name, got, test.want)
		}
	}
}
