package eventlog

import (
	"fmt"
	"log/slog"

	"github.com/dewarhq/dewar/scheduler/fsm"
	"github.com/dewarhq/dewar/scheduler/place"
)

// Agents logs the agents that are lost or return during one term of a leader. Those are not events,
// so the leader's loop passes on what the master tells it. It is not safe for concurrent use.
//
// The master announces a loss only to the scheduler that is connected at that moment. A new leader
// learns of it when it asks for the agent's tasks. If the state already shows them as unreachable, the
// loss has been logged before, and only the return is left to log.
type Agents struct {
	log *slog.Logger

	// lost has the IDs of the lost agents. The value is true if this leader has logged the loss.
	lost map[string]bool

	// lostOn has, by host, the agent whose loss this leader has logged last. The host may return with
	// a new agent. For an earlier loss, nothing shows whether that has been logged already.
	lostOn map[string]string
}

// NewAgents returns an Agents that knows no lost agent.
func NewAgents(log *slog.Logger) *Agents {
	return &Agents{log: log, lost: map[string]bool{}, lostOn: map[string]string{}}
}

// Lost records that the master has lost an agent. host is empty if the leader does not know it.
func (a *Agents) Lost(id, host string) {
	if a.lost[id] {
		return
	}
	a.lost[id] = true
	if host != "" {
		a.lostOn[host] = id
	}
	a.emit(slog.LevelWarn, "lost", id, host)
}

// Reported records a status update that is not applied yet. t is its task, or nil if that is unknown.
func (a *Agents) Reported(r *fsm.Reported, t *fsm.Task) {
	if t == nil || t.Agent == "" {
		return
	}
	switch r.Status {
	case fsm.TaskPartitioned:
		if t.Status.Active() && t.Status != fsm.TaskPartitioned {
			a.Lost(t.Agent, t.Host)
		} else if !a.lost[t.Agent] {
			a.lost[t.Agent] = false
		}
	case fsm.TaskStarting, fsm.TaskRunning:
		a.markReturned(t.Agent, t.Agent, t.Host)
	}
}

// Offered records an offer from an agent.
func (a *Agents) Offered(agent *place.Agent) {
	a.markReturned(agent.ID, agent.ID, agent.Host)
	if previous, found := a.lostOn[agent.Host]; found {
		a.markReturned(previous, agent.ID, agent.Host)
	}
}

// markReturned records that the agent with the ID previous is reachable, under the ID current.
func (a *Agents) markReturned(previous, current, host string) {
	if _, wasLost := a.lost[previous]; !wasLost {
		return
	}
	delete(a.lost, previous)
	delete(a.lostOn, host)
	a.emit(slog.LevelInfo, "returned", current, host)
}

func (a *Agents) emit(level slog.Level, status, id, host string) {
	message := fmt.Sprintf("agent on %s: %s (agent %s)", host, status, id)
	if host == "" {
		message = fmt.Sprintf("agent %s: %s", id, status)
	}
	emit(a.log, level, message, slog.String("event", "agent"), slog.String("host", host), slog.String("agent", id), slog.String("status", status))
}
