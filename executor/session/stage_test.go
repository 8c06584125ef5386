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

// stage is a session, its journal, and a scripted agent.
type stage struct {
	rules   Rules
	s       *Session
	at      machine.Instant
	journal [][]byte
	uuids   byte
	flying  []byte
	boot    string
}

const startBoot = int64(100 * time.Second)

func newStage() *stage {
	g := &stage{at: machine.Instant{Boot: startBoot, Wall: startBoot}, boot: "b1"}
	g.rules = Rules{
		Executor: "x", Checkpoint: true, Recovery: 15 * time.Minute, Backoff: 2 * time.Second, Shutdown: 5 * time.Second,
		Random: func() (u [16]byte) { g.uuids++; u[15] = g.uuids; return u },
	}
	return g
}

// commands are the events of a session. Missing arguments are empty.
var commands = map[string]func(g *stage, args []string) Event{
	"up": func(g *stage, a []string) Event {
		g.rules.Checkpoint = a[0] != "nocheckpoint"
		return g.up()
	},
	"crash":  func(g *stage, _ []string) Event { return g.up() },
	"reboot": func(g *stage, _ []string) Event { g.boot += "'"; g.at.Boot = int64(time.Second); return g.up() },
	"wait":   func(g *stage, a []string) Event { g.pass(duration(a[0])); return Tick{} },
	"due": func(g *stage, _ []string) Event {
		at := g.s.Deadline()
		if at == 0 {
			panic("nothing is ever due")
		}
		g.pass(time.Duration(at - g.at.Boot))
		return Tick{}
	},
	"tick":     func(*stage, []string) Event { return Tick{} },
	"accepted": func(g *stage, _ []string) Event { return Answered{UUID: g.take(), Status: 202} },
	"refused": func(g *stage, a []string) Event {
		status, _ := strconv.Atoi(a[0])
		return Answered{UUID: g.take(), Status: status, Fault: "HTTP " + a[0]}
	},
	"ack": func(g *stage, a []string) Event {
		n, _ := strconv.Atoi(a[0])
		return heard(executor.Event{Type: executor.Event_ACKNOWLEDGED, Acknowledged: &executor.Event_Acknowledged{UUID: append(make([]byte, 15), byte(n))}})
	},
	"cut": func(_ *stage, a []string) Event {
		return Disconnected{Why: "the stream has ended", RetryAfter: duration(a[0])}
	},
	"unknown": func(*stage, []string) Event {
		return Disconnected{Status: badRequest, Why: "Framework cannot be found"}
	},
	"subscribed": func(_ *stage, a []string) Event { // "killing": the framework supports TASK_KILLING
		var framework mesos.FrameworkInfo
		if a[0] == "killing" {
			framework.Capabilities = []mesos.FrameworkInfo_Capability{{Type: mesos.FrameworkInfo_Capability_TASK_KILLING_STATE}}
		}
		return heard(executor.Event{Type: executor.Event_SUBSCRIBED, Subscribed: &executor.Event_Subscribed{
			FrameworkInfo: framework, AgentInfo: mesos.AgentInfo{ID: &mesos.AgentID{Value: "a1"}, Hostname: "host"}, ContainerID: &mesos.ContainerID{Value: "c1"}}})
	},
	"launch": func(_ *stage, a []string) Event {
		return heard(executor.Event{Type: executor.Event_LAUNCH, Launch: &executor.Event_Launch{Task: info(a[0])}})
	},
	"group": func(_ *stage, a []string) Event {
		var group mesos.TaskGroupInfo
		for _, id := range a {
			if id != "" {
				group.Tasks = append(group.Tasks, info(id))
			}
		}
		return heard(executor.Event{Type: executor.Event_LAUNCH_GROUP, LaunchGroup: &executor.Event_LaunchGroup{TaskGroup: group}})
	},
	"kill": func(_ *stage, a []string) Event {
		k := executor.Event_Kill{TaskID: mesos.TaskID{Value: a[0]}}
		if a[1] != "" {
			k.KillPolicy = &mesos.KillPolicy{GracePeriod: &mesos.DurationInfo{Nanoseconds: int64(duration(a[1]))}}
		}
		return heard(executor.Event{Type: executor.Event_KILL, Kill: &k})
	},
	"shutdown": func(*stage, []string) Event { return heard(executor.Event{Type: executor.Event_SHUTDOWN}) },
	"message": func(*stage, []string) Event {
		return heard(executor.Event{Type: executor.Event_MESSAGE, Message: &executor.Event_Message{Data: []byte("hello")}})
	},
	"error": func(*stage, []string) Event {
		return heard(executor.Event{Type: executor.Event_ERROR, Error: &executor.Event_Error{Message: "an invalid call"}})
	},
	"garbage": func(*stage, []string) Event { return heard(executor.Event{Type: executor.Event_LAUNCH}) },
	"adopted": func(_ *stage, a []string) Event { return Adopted{Task: a[0]} },
	"ordered": func(_ *stage, a []string) Event { return TaskRead{Grace: duration(a[0]), Within: duration(a[1])} },
	"pulling": func(_ *stage, a []string) Event { return PullStarted{Within: duration(a[0])} },
	"invalid": func(_ *stage, a []string) Event { return TaskInvalid{Why: strings.TrimSpace(strings.Join(a, " "))} },
	"broken":  func(_ *stage, a []string) Event { return TaskInvalid{Why: "No space left on device.", Ours: true} },
	"asked":   func(*stage, []string) Event { return EndRequested{} },
	"stands": func(_ *stage, a []string) Event {
		return StatusChanged{Status: status(a)}
	},
	"over": func(_ *stage, a []string) Event {
		if a[0] == "" {
			return StatusChanged{Over: true}
		}
		return StatusChanged{Status: status(a), Over: true}
	},
	"damage": func(*stage, []string) Event { return StatusChanged{Damage: "the journal is damaged"} },
	"stumbled": func(g *stage, a []string) Event { // some time after the last event
		g.pass(duration(a[0]))
		return SupervisorExited{Why: "No shim answers."}
	},
	"shimlost": func(*stage, []string) Event { return SupervisorExited{Why: "The shim has died.", Gone: true} },
}

func heard(e executor.Event) Event { return Heard{&e} }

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
			well := word == "well"
			s.Healthy = &well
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

func (g *stage) pass(d time.Duration) {
	g.at.Boot += int64(d)
	g.at.Wall += int64(d)
}

// up starts a new executor process that reads the journal.
func (g *stage) up() Event {
	g.s, g.flying = New(g.rules), nil
	for _, payload := range g.journal {
		if err := g.s.Replay(payload); err != nil {
			panic(err)
		}
	}
	return TakenUp{Version: "v", BootID: g.boot}
}

// take returns the uuid of the call that is waiting for its response.
func (g *stage) take() []byte {
	uuid := g.flying
	g.flying = nil
	return uuid
}

// command runs one command, and returns the session's output.
func (g *stage) command(line string) string {
	args := strings.Fields(line)
	c, known := commands[args[0]]
	if !known {
		panic("there is no command " + args[0])
	}
	return g.step(c(g, append(args[1:], "", "")))
}

func (g *stage) step(e Event) string {
	ready := g.s.Step(g.at, e)
	var out strings.Builder
	for _, line := range ready.Log {
		fmt.Fprintf(&out, "says    %s\n", line)
	}
	for _, r := range ready.Records {
		payload, err := Encode(g.at, r)
		if err != nil {
			panic(err)
		}
		g.journal = append(g.journal, payload)
		fmt.Fprintf(&out, "record  %s\n", showRecord(r))
	}
	for _, a := range ready.Acts {
		if send, ok := a.(Send); ok {
			g.flying = send.Status.UUID
		}
		fmt.Fprintf(&out, "act     %s\n", showAct(a))
	}
	g.recoversTheSame()
	return out.String()
}

// ignoring leaves out what is not recorded.
var ignoring = []cmp.Option{cmpopts.IgnoreUnexported(Update{}), cmpopts.EquateEmpty()}

// recoversTheSame panics if replaying the journal does not give the session's state.
func (g *stage) recoversTheSame() {
	again := New(g.rules)
	for _, payload := range g.journal {
		if err := again.Replay(payload); err != nil {
			panic(fmt.Sprintf("recover: %v", err))
		}
	}
	if diff := cmp.Diff(g.s.State(), again.State(), ignoring...); diff != "" {
		panic("a recovery comes to another state:\n" + diff)
	}
}

func showStatus(data []byte) string {
	s, err := read(data)
	if err != nil {
		panic(err)
	}
	return showTold(s)
}

func showTold(s mesos.TaskStatus) string {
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

func number(uuid []byte) string { return "#" + strconv.Itoa(int(bytes.TrimLeft(uuid, "\x00")[0])) }

func showRecord(r Record) string {
	switch r := r.(type) {
	case Launched:
		return fmt.Sprintf("launched %s refused=%t", r.Task, r.Refused)
	case Reported:
		return "told " + number(r.UUID) + " " + showStatus(r.Status)
	case Acknowledged:
		return "acknowledged " + number(r.UUID)
	case Dropped:
		return "dropped " + number(r.UUID) + " " + r.Why
	case KillHeard:
		text := fmt.Sprintf("kill heard by=%s grace=%s", r.Why, time.Duration(r.Grace))
		if r.Leave != 0 {
			text += " leave=" + clock(r.Leave)
		}
		return text
	case Settled:
		return strings.TrimSpace("settled " + r.Why)
	}
	return r.record()
}

func clock(boot int64) string { return time.Duration(boot - startBoot).String() }

func showAct(a Act) string {
	switch a := a.(type) {
	case Subscribe:
		text := "subscribe"
		for _, t := range a.Tasks {
			text += " " + t.TaskID.Value
		}
		for _, u := range a.Updates {
			text += " " + number(u.Status.UUID)
		}
		return text
	case Send:
		return "send " + number(a.Status.UUID) + " " + showTold(a.Status)
	case Run:
		return "run " + a.Task.ID
	case End:
		return fmt.Sprintf("end by=%s grace=%s", a.Why, a.Grace)
	case Leave:
		return strings.TrimSpace("leave " + a.Why + a.Fault)
	}
	return strings.ToLower(strings.TrimPrefix(fmt.Sprintf("%T", a), "session."))
}
