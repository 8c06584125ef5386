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

	"github.com/dewarhq/dewar/internal/health"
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

// commands are the events of a session. Missing arguments are empty.
var commands = map[string]func(g *fixture, args []string) Event{
	"up": func(g *fixture, a []string) Event {
		g.rules.Checkpoint = a[0] != "nocheckpoint"
		return g.restart()
	},
	"crash":  func(g *fixture, _ []string) Event { return g.restart() },
	"reboot": func(g *fixture, _ []string) Event { g.boot += "'"; g.at.Boot = int64(time.Second); return g.restart() },
	"wait":   func(g *fixture, a []string) Event { g.advance(duration(a[0])); return Tick{} },
	"due": func(g *fixture, _ []string) Event {
		at := g.s.Deadline()
		if at == 0 {
			panic("nothing is ever due")
		}
		g.advance(time.Duration(at - g.at.Boot))
		return Tick{}
	},
	"tick":     func(*fixture, []string) Event { return Tick{} },
	"accepted": func(g *fixture, _ []string) Event { return SendResult{UUID: g.takeInFlight(), Status: 202} },
	"refused": func(g *fixture, a []string) Event {
		status, _ := strconv.Atoi(a[0])
		return SendResult{UUID: g.takeInFlight(), Status: status, Error: "HTTP " + a[0]}
	},
	"ack": func(g *fixture, a []string) Event {
		n, _ := strconv.Atoi(a[0])
		return received(executor.Event{Type: executor.Event_ACKNOWLEDGED, Acknowledged: &executor.Event_Acknowledged{UUID: append(make([]byte, 15), byte(n))}})
	},
	"cut": func(_ *fixture, a []string) Event {
		return Disconnected{Reason: "the stream has ended", RetryAfter: duration(a[0])}
	},
	"unknown": func(*fixture, []string) Event {
		return Disconnected{Status: badRequest, Reason: "Framework cannot be found"}
	},
	"subscribed": func(_ *fixture, a []string) Event { // "killing": the framework supports TASK_KILLING
		var framework mesos.FrameworkInfo
		if a[0] == "killing" {
			framework.Capabilities = []mesos.FrameworkInfo_Capability{{Type: mesos.FrameworkInfo_Capability_TASK_KILLING_STATE}}
		}
		return received(executor.Event{Type: executor.Event_SUBSCRIBED, Subscribed: &executor.Event_Subscribed{
			FrameworkInfo: framework, AgentInfo: mesos.AgentInfo{ID: &mesos.AgentID{Value: "a1"}, Hostname: "host"}, ContainerID: &mesos.ContainerID{Value: "c1"}}})
	},
	"launch": func(_ *fixture, a []string) Event {
		return received(executor.Event{Type: executor.Event_LAUNCH, Launch: &executor.Event_Launch{Task: info(a[0])}})
	},
	"group": func(_ *fixture, a []string) Event {
		var group mesos.TaskGroupInfo
		for _, id := range a {
			if id != "" {
				group.Tasks = append(group.Tasks, info(id))
			}
		}
		return received(executor.Event{Type: executor.Event_LAUNCH_GROUP, LaunchGroup: &executor.Event_LaunchGroup{TaskGroup: group}})
	},
	"kill": func(_ *fixture, a []string) Event {
		k := executor.Event_Kill{TaskID: mesos.TaskID{Value: a[0]}}
		if a[1] != "" {
			k.KillPolicy = &mesos.KillPolicy{GracePeriod: &mesos.DurationInfo{Nanoseconds: int64(duration(a[1]))}}
		}
		return received(executor.Event{Type: executor.Event_KILL, Kill: &k})
	},
	"shutdown": func(*fixture, []string) Event { return received(executor.Event{Type: executor.Event_SHUTDOWN}) },
	"message": func(*fixture, []string) Event {
		return received(executor.Event{Type: executor.Event_MESSAGE, Message: &executor.Event_Message{Data: []byte("hello")}})
	},
	"grant": func(_ *fixture, a []string) Event {
		data := health.RestartReply{Task: a[0], Request: 7, GrantUntilAge: time.Second}.Encode()
		return received(executor.Event{Type: executor.Event_MESSAGE, Message: &executor.Event_Message{Data: data}})
	},
	"stop": func(_ *fixture, a []string) Event { // TASK REASON [GRACE [skip]]
		r := health.StopRequest{Task: a[0], Reason: a[1], Grace: health.StopGrace(strings.TrimPrefix(a[2], "declared")), SkipDelay: a[3] == "skip"}
		return received(executor.Event{Type: executor.Event_MESSAGE, Message: &executor.Event_Message{Data: r.Encode()}})
	},
	"error": func(*fixture, []string) Event {
		return received(executor.Event{Type: executor.Event_ERROR, Error: &executor.Event_Error{Message: "an invalid call"}})
	},
	"garbage": func(*fixture, []string) Event { return received(executor.Event{Type: executor.Event_LAUNCH}) },
	"adopted": func(_ *fixture, a []string) Event { return Adopted{Task: a[0]} },
	"ordered": func(_ *fixture, a []string) Event {
		return TaskRead{Grace: duration(a[0]), MaxRuntime: duration(a[1]), ShutdownDelay: duration(a[2]), StopTimeout: duration(a[3])}
	},
	"pulling": func(_ *fixture, a []string) Event { return PullStarted{MaxRuntime: duration(a[0])} },
	"invalid": func(_ *fixture, a []string) Event {
		return TaskInvalid{Message: strings.TrimSpace(strings.Join(a, " "))}
	},
	"broken": func(_ *fixture, a []string) Event {
		return TaskInvalid{Message: "No space left on device.", HostFault: true}
	},
	"asked": func(*fixture, []string) Event { return ShutdownRequested{} },
	"stands": func(_ *fixture, a []string) Event {
		return StatusChanged{Status: status(a)}
	},
	"over": func(_ *fixture, a []string) Event {
		if a[0] == "" {
			return StatusChanged{Done: true}
		}
		return StatusChanged{Status: status(a), Done: true}
	},
	"damage": func(*fixture, []string) Event { return StatusChanged{Corruption: "the journal is damaged"} },
	"stumbled": func(g *fixture, a []string) Event { // some time after the last event
		g.advance(duration(a[0]))
		return SupervisorExited{Message: "No shim answers."}
	},
	"shimlost": func(*fixture, []string) Event { return SupervisorExited{Message: "The shim has died.", Gone: true} },
}

func received(e executor.Event) Event { return Received{&e} }

func info(id string) mesos.TaskInfo {
	return mesos.TaskInfo{Name: id, TaskID: mesos.TaskID{Value: id}, AgentID: mesos.AgentID{Value: "a1"}}
}

func status(a []string) mesos.TaskStatus {
	state := mesos.TaskState(mesos.TaskState_value["TASK_"+a[0]])
	s := mesos.TaskStatus{State: &state}
	for _, word := range a[1:] {
		switch word {
		case "":
		case "sick", "well":
			healthy := word == "well"
			s.Healthy = &healthy
		default:
			s.Message = &word
		}
	}
	return s
}

func duration(text string) time.Duration {
	d, err := time.ParseDuration(text)
	if err != nil && text != "" {
		panic(err)
	}
	return d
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
	args := strings.Fields(line)
	c, known := commands[args[0]]
	if !known {
		panic("there is no command " + args[0])
	}
	return f.step(c(f, append(args[1:], "", "", "")))
}

func (f *fixture) step(e Event) string {
	ready := f.s.Step(f.at, e)
	var out strings.Builder
	for _, line := range ready.Log {
		fmt.Fprintf(&out, "says    %s\n", line)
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

func formatRecord(r Record) string {
	switch r := r.(type) {
	case Launched:
		return fmt.Sprintf("launched %s refused=%t", r.Task, r.Rejected)
	case Reported:
		return "told " + formatUUID(r.UUID) + " " + formatStatus(r.Status)
	case Acknowledged:
		return "acknowledged " + formatUUID(r.UUID)
	case Dropped:
		return "dropped " + formatUUID(r.UUID) + " " + r.Reason
	case KillRequested:
		text := fmt.Sprintf("kill heard by=%s grace=%s", r.Cause, time.Duration(r.Grace))
		if r.ExitAt != 0 {
			text += " leave=" + formatTime(r.ExitAt)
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
		return strings.TrimSpace(fmt.Sprintf("end by=%s grace=%s %s", a.Cause, a.Grace, a.Reason))
	case Exit:
		return strings.TrimSpace("leave " + a.Reason + a.Failure)
	}
	return strings.ToLower(strings.TrimPrefix(fmt.Sprintf("%T", a), "session."))
}
