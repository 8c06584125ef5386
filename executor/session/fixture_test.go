package session

import (
	"bytes"
	"fmt"
	"strconv"
	"strings"
	"time"

	"github.com/google/go-cmp/cmp"
	"github.com/google/go-cmp/cmp/cmpopts"
	mesos "github.com/mesos/mesos-go/api/v1/lib"
	"github.com/mesos/mesos-go/api/v1/lib/executor"

	"github.com/dewarhq/dewar/supervisor/machine"
)

// fixture is a session, its journal, and a scripted agent.
type fixture struct {
	rules   Rules
	s       *Session
	at      machine.Instant
	journal [][]byte
	uuids   byte
	flying  []byte
	boot    string
}

const startBoot = int64(100 * time.Second)

func newFixture() *fixture {
	g := &fixture{at: machine.Instant{Boot: startBoot, Wall: startBoot}, boot: "b1"}
	g.rules = Rules{
		Executor: "x", Checkpoint: true, Recovery: 15 * time.Minute, Backoff: 2 * time.Second, Shutdown: 5 * time.Second,
		Random: func() (u [16]byte) { g.uuids++; u[15] = g.uuids; return u },
	}
	return g
}

func received(e executor.Event) Event { return Received{&e} }

func info(id string) mesos.TaskInfo {
	return mesos.TaskInfo{Name: id, TaskID: mesos.TaskID{Value: id}, AgentID: mesos.AgentID{Value: "a1"}}
}

func (f *fixture) advance(d time.Duration) {
	f.at.Boot += int64(d)
	f.at.Wall += int64(d)
}

// restart starts a new executor process that reads the journal.
func (f *fixture) restart() Event {
	f.s, f.flying = New(f.rules), nil
	for _, payload := range f.journal {
		if err := f.s.Replay(payload); err != nil {
			panic(err)
		}
	}
	return Started{Version: "v", BootID: f.boot}
}

// takeInFlight returns the uuid of the call that is waiting for its response.
func (f *fixture) takeInFlight() []byte {
	uuid := f.flying
	f.flying = nil
	return uuid
}

// command runs one command, and returns the session's output.
func (f *fixture) command(line string) string {
	return f.step(f.event(language.MustParse(line)))
}

func (f *fixture) step(e Event) string {
	ready := f.s.Step(f.at, e)
	var out strings.Builder
	for _, line := range ready.Log {
		fmt.Fprintf(&out, "log     %s\n", line)
	}
	for _, r := range ready.Records {
		payload, err := Encode(f.at, r)
		if err != nil {
			panic(err)
		}
		f.journal = append(f.journal, payload)
		fmt.Fprintf(&out, "record  %s\n", formatRecord(r))
	}
	for _, a := range ready.Actions {
		if send, ok := a.(Send); ok {
			f.flying = send.Status.UUID
		}
		fmt.Fprintf(&out, "act     %s\n", formatAction(a))
	}
	f.checkRecovery()
	return out.String()
}

// cmpOptions leaves out what is not recorded.
var cmpOptions = []cmp.Option{cmpopts.IgnoreUnexported(Update{}), cmpopts.EquateEmpty()}

// checkRecovery panics if replaying the journal does not give the session's state.
func (f *fixture) checkRecovery() {
	replayed := New(f.rules)
	for _, payload := range f.journal {
		if err := replayed.Replay(payload); err != nil {
			panic(fmt.Sprintf("recover: %v", err))
		}
	}
	if diff := cmp.Diff(f.s.State(), replayed.State(), cmpOptions...); diff != "" {
		panic("a recovery comes to another state:\n" + diff)
	}
}

func formatStatus(data []byte) string {
	s, err := unmarshalStatus(data)
	if err != nil {
		panic(err)
	}
	return formatUpdate(s)
}

func formatUpdate(s mesos.TaskStatus) string {
	text := s.TaskID.Value + " " + strings.TrimPrefix(s.GetState().String(), "TASK_")
	if s.Healthy != nil {
		text += fmt.Sprintf(" healthy=%t", *s.Healthy)
	}
	if s.Reason != nil {
		text += " " + s.Reason.String()
	}
	if s.Message != nil {
		text += " " + strconv.Quote(*s.Message)
	}
	return text
}

func formatUUID(uuid []byte) string { return "#" + strconv.Itoa(int(bytes.TrimLeft(uuid, "\x00")[0])) }

// killCauses translates the stored names of the causes that do not explain themselves.
var killCauses = map[KillCause]string{ByAgentLoss: "agent-loss", ByCorruption: "corruption"}

func formatKill(cause KillCause, grace time.Duration) string {
	name, ok := killCauses[cause]
	if !ok {
		name = string(cause)
	}
	return fmt.Sprintf("by=%s grace=%s", name, grace)
}

// formatRecord names a record after its Go type, because many stored names are obscure.
func formatRecord(r Record) string {
	switch r := r.(type) {
	case Started:
		return "started"
	case AgentLost:
		return "agent lost"
	case Launched:
		return fmt.Sprintf("launched %s rejected=%t", r.Task, r.Rejected)
	case TaskStarted:
		return "task started"
	case Reported:
		return "reported " + formatUUID(r.UUID) + " " + formatStatus(r.Status)
	case Acknowledged:
		return "acknowledged " + formatUUID(r.UUID)
	case Dropped:
		return "dropped " + formatUUID(r.UUID) + " " + r.Reason
	case KillRequested:
		text := "kill requested " + formatKill(r.Cause, time.Duration(r.Grace))
		if r.ExitAt != 0 {
			text += " exit_at=" + formatTime(r.ExitAt)
		}
		return text
	case Settled:
		return strings.TrimSpace("settled " + r.Reason)
	}
	return r.recordType()
}

func formatTime(boot int64) string { return time.Duration(boot - startBoot).String() }

func formatAction(a Action) string {
	switch a := a.(type) {
	case Subscribe:
		text := "subscribe"
		for _, t := range a.Tasks {
			text += " " + t.TaskID.Value
		}
		for _, u := range a.Updates {
			text += " " + formatUUID(u.Status.UUID)
		}
		return text
	case Send:
		return "send " + formatUUID(a.Status.UUID) + " " + formatUpdate(a.Status)
	case DeliverReply:
		return fmt.Sprintf("deliver the reply to request %d", a.Reply.Request)
	case RunTask:
		return "run " + a.Task.ID
	case KillTask:
		return strings.TrimSpace("kill " + formatKill(a.Cause, a.Grace) + " " + a.Reason)
	case AbortLaunch:
		return "abort launch"
	case Exit:
		return strings.TrimSpace("exit " + a.Reason + a.Failure)
	}
	return strings.ToLower(strings.TrimPrefix(fmt.Sprintf("%T", a), "session."))
}
