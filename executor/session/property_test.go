package session

import (
	"bytes"
	"fmt"
	"slices"
	"testing"
	"time"

	mesos "github.com/mesos/mesos-go/api/v1/lib"
	"github.com/mesos/mesos-go/api/v1/lib/executor"
	"pgregory.net/rapid"

	"github.com/dewarhq/dewar/supervisor/machine"
)

// theatre simulates a whole task: an agent that may lose calls or delay acknowledgements, executor
// processes that die between any two records, and a supervisor.
type theatre struct {
	*rapid.T
	rules   Rules
	s       *Session
	at      machine.Instant
	journal [][]byte
	uuids   uint64

	heard   []mesos.TaskStatus // received by the agent, in order, each uuid once
	unacked [][]byte           // received, but ACKNOWLEDGED has not been sent yet
	open    bool               // the agent has a subscription, and SUBSCRIBED was processed
	asked   bool               // SUBSCRIBE is waiting for its response
	flying  *mesos.TaskStatus  // the update that is waiting for its response

	stage   int // index in life
	driven  bool
	settled bool
	left    bool
}

// life has the states of a task from its start to its end.
var life = []mesos.TaskState{mesos.TASK_STARTING, mesos.TASK_RUNNING, mesos.TASK_RUNNING, mesos.TASK_RUNNING, mesos.TASK_RUNNING, mesos.TASK_FAILED}

// In any order of events, every recorded update reaches the agent, in order, once by its uuid, and
// the terminal one last.
func TestUpdatesArrive(t *testing.T) { rapid.Check(t, playATask) }

func playATask(t *rapid.T) {
	h := &theatre{T: t, at: machine.Instant{Boot: startBoot, Wall: startBoot}}
	h.rules = Rules{Executor: "x", Checkpoint: true, Recovery: 1000 * time.Hour, Random: func() (u [16]byte) {
		h.uuids++
		u[7], u[14], u[15] = byte(h.uuids*37), byte(h.uuids>>8), byte(h.uuids)
		return u
	}}
	h.brain()
	t.Repeat(map[string]func(*rapid.T){
		"answer SUBSCRIBE":  func(*rapid.T) { h.subscribed() },
		"launch":            func(*rapid.T) { h.launch() },
		"accept":            func(*rapid.T) { h.accept(true, true) },
		"lose a call":       func(*rapid.T) { h.accept(false, false) },
		"lose an answer":    func(*rapid.T) { h.accept(true, false) },
		"acknowledge":       func(t *rapid.T) { h.acknowledge(rapid.IntRange(0, 5).Draw(t, "which")) },
		"forget to":         func(*rapid.T) { h.unacked = h.unacked[min(1, len(h.unacked)):] },
		"cut":               func(*rapid.T) { h.cut() },
		"pass":              func(t *rapid.T) { h.pass(time.Duration(rapid.IntRange(0, 20000).Draw(t, "ms")) * time.Millisecond) },
		"the task goes on":  func(*rapid.T) { h.live() },
		"the brain dies":    func(*rapid.T) { h.brain() },
		"dies in an append": func(t *rapid.T) { h.tear(rapid.IntRange(1, 3).Draw(t, "records")) },
		"a second task":     func(*rapid.T) { h.another() },
		"KILL":              func(t *rapid.T) { h.kill(time.Duration(rapid.IntRange(0, 60).Draw(t, "s")) * time.Second) },
		"":                  func(*rapid.T) { h.check() },
	})
	h.finish()
}

// tear handles an event, but the executor dies while it writes the result: some of the records are
// lost, and no act is performed.
func (h *theatre) tear(lost int) {
	if h.left {
		return
	}
	ready := h.s.Step(h.at, StatusChanged{Status: mesos.TaskStatus{State: life[h.stage].Enum()}, Over: h.stage == len(life)-1})
	h.write(ready.Records[:max(0, len(ready.Records)-lost)])
	h.brain()
}

func (h *theatre) write(records []Record) {
	for _, r := range records {
		payload, err := Encode(h.at, r)
		if err != nil {
			h.Fatal(err)
		}
		h.journal = append(h.journal, payload)
	}
}

// brain starts a new executor process that reads the journal, compacted or not.
func (h *theatre) brain() {
	if h.left {
		return
	}
	h.s, h.open, h.asked, h.flying, h.driven, h.settled = New(h.rules), false, false, nil, false, false
	for _, payload := range h.journal {
		if err := h.s.Replay(payload); err != nil {
			h.Fatal(err)
		}
	}
	if h.uuids%2 == 0 && len(h.journal) > 0 {
		snapshot, _ := h.s.Snapshot()
		h.journal = nil
		h.write([]Record{snapshot})
	}
	h.step(TakenUp{Version: "v", BootID: "b"})
}

func (h *theatre) step(e Event) {
	if h.left {
		return
	}
	ready := h.s.Step(h.at, e)
	h.write(ready.Records)
	for _, a := range ready.Acts {
		h.act(a)
	}
}

func (h *theatre) act(a Act) {
	switch a := a.(type) {
	case Subscribe:
		if h.open || h.asked {
			h.Fatal("it subscribes twice")
		}
		h.asked = true
		for _, u := range a.Updates {
			h.hear(u.Status)
		}
	case Send:
		if !h.open || h.flying != nil {
			h.Fatal("it sends without a subscription, or two at a time")
		}
		h.flying = &a.Status
	case Run:
		if a.Task.ID != "t1" {
			h.Fatalf("it runs %s", a.Task.ID)
		}
		h.driven = true
		h.step(TaskRead{Grace: time.Second})
	case Settle:
		h.settled = true
	case Leave:
		h.left = true
	}
}

// hear is the agent's side: it recognises a uuid that it has received before.
func (h *theatre) hear(s mesos.TaskStatus) {
	h.unacked = append(h.unacked, s.UUID)
	if !slices.ContainsFunc(h.heard, func(o mesos.TaskStatus) bool { return bytes.Equal(o.UUID, s.UUID) }) {
		h.heard = append(h.heard, s)
	}
}

func (h *theatre) subscribed() {
	if h.asked {
		h.asked, h.open = false, true
		framework := mesos.FrameworkInfo{Capabilities: []mesos.FrameworkInfo_Capability{{Type: mesos.FrameworkInfo_Capability_TASK_KILLING_STATE}}}
		h.step(Heard{&executor.Event{Type: executor.Event_SUBSCRIBED, Subscribed: &executor.Event_Subscribed{
			FrameworkInfo: framework, AgentInfo: mesos.AgentInfo{ID: &mesos.AgentID{Value: "a1"}}}}})
	}
}

func (h *theatre) say(e executor.Event) {
	if h.open {
		h.step(Heard{&e})
	}
}

func (h *theatre) launch() {
	h.say(executor.Event{Type: executor.Event_LAUNCH, Launch: &executor.Event_Launch{Task: info("t1")}})
}

func (h *theatre) kill(grace time.Duration) {
	h.say(executor.Event{Type: executor.Event_KILL, Kill: &executor.Event_Kill{
		TaskID: mesos.TaskID{Value: "t1"}, KillPolicy: &mesos.KillPolicy{GracePeriod: &mesos.DurationInfo{Nanoseconds: int64(grace)}}}})
}

// another launches a second task.
func (h *theatre) another() {
	if h.s.state.Task != nil {
		h.uuids++
		h.say(executor.Event{Type: executor.Event_LAUNCH, Launch: &executor.Event_Launch{Task: info(fmt.Sprint("t", h.uuids))}})
	}
}

// accept answers the current call.
func (h *theatre) accept(heard, answered bool) {
	s := h.flying
	if s == nil {
		return
	}
	h.flying = nil
	if heard {
		h.hear(*s)
	}
	a := Answered{UUID: s.UUID, Status: 202}
	if !answered {
		a = Answered{UUID: s.UUID, Fault: "no answer"}
	}
	h.step(a)
}

func (h *theatre) acknowledge(i int) {
	if !h.open || i >= len(h.unacked) {
		return
	}
	uuid := h.unacked[i]
	h.unacked = slices.Delete(h.unacked, i, i+1)
	h.say(executor.Event{Type: executor.Event_ACKNOWLEDGED, Acknowledged: &executor.Event_Acknowledged{UUID: uuid}})
}

func (h *theatre) cut() {
	if h.open || h.asked {
		h.open, h.asked, h.flying = false, false, nil
		h.step(Disconnected{Why: "cut"})
	}
}

func (h *theatre) pass(d time.Duration) {
	h.at.Boot, h.at.Wall = h.at.Boot+int64(d), h.at.Wall+int64(d)
	h.step(Tick{})
}

// live reports the task's next state, as its supervisor does.
func (h *theatre) live() {
	if !h.driven {
		return
	}
	h.stage = min(h.stage+1, len(life)-1)
	h.stands()
}

func (h *theatre) stands() {
	healthy := h.stage%2 == 0
	h.step(StatusChanged{Status: mesos.TaskStatus{State: life[h.stage].Enum(), Healthy: &healthy}, Over: h.stage == len(life)-1})
}

// check checks the updates that the agent has received.
func (h *theatre) check() {
	ended := make(map[string]bool)
	for _, s := range h.heard {
		id := s.TaskID.Value
		if ended[id] {
			h.Fatalf("%s of %s comes after its end", s.GetState(), id)
		}
		ended[id] = terminal(s.GetState())
	}
	last := -1
	for _, s := range h.heard {
		n := int(s.UUID[14])<<8 | int(s.UUID[15])
		if n <= last {
			h.Fatalf("update %d comes after %d", n, last)
		}
		last = n
	}
}

// finish lets everything succeed from here on; then all updates must arrive.
func (h *theatre) finish() {
	if h.left {
		return
	}
	for range 200 {
		h.subscribed()
		if h.s.state.Task == nil && h.s.state.RefusedCount == 0 {
			h.launch()
		}
		if h.driven && !h.settled {
			h.stage = len(life) - 1
			h.stands()
		}
		h.accept(true, true)
		for len(h.unacked) > 0 && h.open {
			h.acknowledge(0)
		}
		if h.settled || h.left {
			break
		}
		if at := h.s.Deadline(); h.flying == nil && at > h.at.Boot {
			h.pass(time.Duration(at - h.at.Boot))
		}
	}
	h.check()
	if !h.settled && !h.left {
		h.Fatalf("it does not come to an end: %+v", h.s.State())
	}
	if n := len(h.s.state.Updates); n != 0 {
		h.Fatalf("%d updates are not acknowledged", n)
	}
	if h.s.state.Task != nil && !slices.ContainsFunc(h.heard, func(s mesos.TaskStatus) bool { return s.TaskID.Value == "t1" && s.GetState() == mesos.TASK_FAILED }) {
		h.Fatal("the task's end was not told")
	}
}
