package master

import (
	"context"
	"encoding/json"
	"fmt"
	"net/http"
	"slices"
	"strings"
	"time"

	mesos "github.com/mesos/mesos-go/api/v1/lib"
	"github.com/mesos/mesos-go/api/v1/lib/encoding"
	"github.com/mesos/mesos-go/api/v1/lib/scheduler"

	"github.com/dewarhq/dewar/internal/mesosapi"
	"github.com/dewarhq/dewar/local/minimesos/master/machine"
	"github.com/dewarhq/dewar/scheduler/core"
	"github.com/dewarhq/dewar/scheduler/place"
)

// reporter is the part of testing.T and rapid.T that a world uses.
type reporter interface {
	Helper()
	Fatalf(format string, args ...any)
}

// world connects the scheduler's core and the conversions of this package to the simulated
// master, without goroutines or a clock. Each message and each stage of the scheduler's turn is one
// step, so a fault can be injected between any two.
type world struct {
	reporter
	now   time.Time
	trace []string

	mesos    *machine.Machine
	registry machine.Registry
	hosts    []*host
	ids      int // for masters, streams, connections and status updates

	config   Config
	state    *core.State
	leader   *core.Leader
	conn     *Conn
	caller   *caller
	stream   string
	commands []command
	turn     *worldTurn // in progress
	wake     time.Time  // when the next turn is due; zero means never

	ledger
	choose func(n int) int // picks one of n possible steps
}

type worldTurn struct {
	core.Decision
	reports  []Report
	outcomes []core.Outcome
	recorded bool
}

func newWorld(r reporter, hosts int, roles ...string) *world {
	config, err := Config{Roles: roles, Principal: "dewar"}.withDefaults()
	if err != nil {
		r.Fatalf("%v", err)
	}
	w := &world{reporter: r, now: time.Unix(1_800_000_000, 0), config: config, state: &core.State{Format: core.Format}, ledger: newLedger(), choose: func(int) int { return 0 }}
	w.config.Log = w.logf
	w.apply(core.Event{Woken: &core.Woken{}})
	for i := range hosts {
		w.hosts = append(w.hosts, newHost(w, fmt.Sprint("h", i)))
	}
	w.restartMaster()
	return w
}

func (w *world) logf(format string, args ...any) {
	w.trace = append(w.trace, w.now.UTC().Format(time.TimeOnly+".0 ")+fmt.Sprintf(format, args...))
}

func (w *world) failf(format string, args ...any) {
	w.Helper()
	const maxLines = 120
	trace := strings.Join(w.trace[max(0, len(w.trace)-maxLines):], "\n")
	w.Fatalf("%s\n%s", trace, fmt.Sprintf(format, args...))
}

func (w *world) nextID() int {
	w.ids++
	return w.ids
}

// restartMaster replaces the master. All connections break.
func (w *world) restartMaster() {
	w.logf("FAULT: new master")
	w.mesos = machine.New(w.now, machine.Config{
		ID: fmt.Sprint("m", w.nextID()), Port: 5050, PingTimeout: 15 * time.Second, MaxPingTimeouts: 5, AllocationInterval: time.Second, Heartbeat: time.Hour,
	}, w.registry)
	w.stream = ""
	for _, h := range w.hosts {
		if h.conn != 0 || h.info.ID == nil {
			h.conn = 0
			h.connect()
		}
	}
	w.failOver()
}

// failOver replaces the leader with one that has only the stored state. Its turn in progress, its
// unsent calls and its unread events are lost.
func (w *world) failOver() {
	w.logf("FAULT: new leader")
	w.state = w.load(w.backup())
	w.leader = core.Lead(w.state, place.Config{Seed: uint64(w.nextID())})
	w.resubscribe()
}

// resubscribe breaks the session with the master, and starts a new one.
func (w *world) resubscribe() {
	if old := w.stream; old != "" {
		w.stream = ""
		w.toMaster(machine.StreamClosed{Stream: old})
	}
	w.leader.Disconnected()
	s := &session{Config: w.config, framework: w.state.Framework, events: make(chan Event, 200), calls: newCallQueue()}
	w.conn, w.caller = &Conn{session: s}, &caller{session: s, post: w.post, offers: map[string]mesos.Offer{}}
	w.commands, w.turn = nil, nil
	w.stream = fmt.Sprint("s", w.nextID())
	w.toMaster(machine.SchedulerCall{Stream: w.stream, Call: s.subscribeCall()})
}

func (w *world) backup() (records [][]byte) {
	for r := range w.state.Records() {
		data, err := json.Marshal(r)
		if err != nil {
			w.failf("%v", err)
		}
		records = append(records, data)
	}
	return records
}

func (w *world) load(records [][]byte) *core.State {
	s, err := core.Load(func(yield func(core.Record, error) bool) {
		for _, data := range records {
			var r core.Record
			if err := core.UnmarshalStrict(data, &r); !yield(r, err) {
				return
			}
		}
	})
	if err != nil {
		w.failf("%v", err)
	}
	return s
}

func (w *world) post(_ context.Context, _ string, message encoding.Marshaler) (int, error) {
	call := message.(*scheduler.Call)
	for _, op := range call.GetAccept().GetOperations() {
		w.logf("call %s %s", op.Type, describeResources(slices.Concat(op.GetReserve().GetResources(), op.GetUnreserve().GetResources(), op.GetCreate().GetVolumes(), op.GetDestroy().GetVolumes())))
	}
	w.toMaster(machine.SchedulerCall{Stream: w.stream, Call: call})
	return http.StatusAccepted, nil
}

func (w *world) toMaster(in machine.Input) {
	for _, out := range w.mesos.Step(w.now, in) {
		switch out := out.(type) {
		case machine.Reply:
			if out.Status >= http.StatusBadRequest {
				w.failf("the master rejected a call: %s", out.Text)
			}
		case machine.SchedulerEvent:
			if out.Stream == w.stream {
				w.toScheduler(out.Event)
			}
		case machine.Send:
			for _, h := range w.hosts {
				if h.conn == out.Conn {
					h.inbox = append(h.inbox, out.Message)
				}
			}
		}
	}
	if registry, changed := w.mesos.Registry(); changed {
		w.registry = registry
	}
}

func (w *world) toScheduler(e *scheduler.Event) {
	if e.Subscribed != nil {
		w.conn.session.framework = e.Subscribed.FrameworkID.Value
		w.apply(core.Event{Framework: &core.Framework{ID: e.Subscribed.FrameworkID.Value}})
	}
	if e.Update != nil && e.Update.Status.GetState() == mesos.TASK_ERROR && !w.relaunched(&e.Update.Status) {
		w.failf("invalid launch: %s", e.Update.Status.GetMessage())
	}
	w.conn.session.deliver(context.Background(), &mesosapi.Peer{}, e)
}

// apply applies an event, and makes another turn due.
func (w *world) apply(e core.Event) core.Outcome {
	e.At = time.Time{} // so that the trace can cut it off
	data, _ := e.Encode()
	e.At = w.now
	outcome := w.state.Apply(e)
	if e.Woken == nil && e.Created == nil && e.Updated == nil {
		w.logf("event %s %v", data[len(`{"at":"2006-01-02T15:04:05Z",`):], outcome.Rejection)
	}
	w.wake = w.now
	return outcome
}

// step takes one of the steps that are possible now, and reports whether there was one.
func (w *world) step() bool {
	queued, _ := w.conn.session.calls.drain()
	w.commands = append(w.commands, queued...)
	var steps []func()
	if len(w.commands) > 0 {
		steps = append(steps, w.sendCommand)
	}
	if w.turn != nil || len(w.conn.Events()) > 0 || !w.wake.IsZero() && !w.wake.After(w.now) {
		steps = append(steps, w.continueTurn)
	}
	for _, h := range w.hosts {
		steps = append(steps, h.steps()...)
	}
	if len(steps) > 0 {
		steps[w.choose(len(steps))]()
	}
	return len(steps) > 0
}

// run lets time pass until the deadline. It returns early when stop, which may be nil, returns true
// before a step.
func (w *world) run(d time.Duration, stop func() bool) {
	const maxSteps = 100_000
	deadline := w.now.Add(d)
	for range maxSteps {
		if stop != nil && stop() {
			return
		}
		if w.step() {
			continue
		}
		next := deadline
		for _, at := range []time.Time{w.wake, w.mesos.NextDeadline()} {
			if !at.IsZero() && at.Before(next) {
				next = at
			}
		}
		if w.now.Equal(deadline) {
			return
		}
		if next.After(w.now) {
			w.now = next
		}
		w.toMaster(machine.Tick{})
	}
	w.failf("still busy after %d steps", maxSteps)
}

func (w *world) sendCommand() {
	cmd := w.commands[0]
	w.commands = w.commands[1:]
	if err := w.caller.execute(context.Background(), context.Background(), cmd, w.state.Framework); err != nil {
		w.failf("%v", err)
	}
}

// continueTurn takes the next stage of a turn of package scheduler: decide, record, or call.
func (w *world) continueTurn() {
	switch t := w.turn; {
	case t == nil:
		w.decide()
	case !t.recorded:
		for _, e := range t.Events {
			t.outcomes = append(t.outcomes, w.apply(e))
		}
		t.recorded = true
	default:
		w.queueCalls(t)
		w.turn = nil
	}
}

func (w *world) decide() {
	t := &worldTurn{}
	for len(w.conn.Events()) > 0 {
		switch e := <-w.conn.Events(); {
		case e.Subscribed != nil:
			w.leader.Subscribed(w.now)
		case e.Rescinded != "":
			w.leader.Rescind(e.Rescinded)
		case e.AgentLost != "":
			w.leader.AgentLost(w.now, e.AgentLost)
		case e.Reported != nil:
			t.reports = append(t.reports, *e.Reported)
		default:
			for _, o := range e.Offers {
				w.leader.Offer(w.now, o)
			}
		}
	}
	t.Decision = w.leader.Decide(w.now)
	reported := map[string]bool{}
	for _, r := range t.reports {
		if reported[r.Task] || w.state.Changes(r.Reported) {
			reported[r.Task] = true
			t.Events = append(t.Events, core.Event{Reported: &r.Reported})
		}
	}
	w.turn, w.wake = t, t.Wake
}

func (w *world) queueCalls(t *worldTurn) {
	if t.Revive {
		w.conn.Revive()
	}
	for _, l := range t.Launches {
		w.conn.Accept(l.Granted(t.outcomes))
	}
	if t.Suppress {
		w.conn.Suppress()
	}
	for _, d := range t.Declines {
		w.conn.Decline([]string{d.Offer}, d.Filter)
	}
	for _, k := range t.Kills {
		w.conn.Kill(k, w.state)
	}
	if r := t.Reconcile; r != nil {
		w.conn.Reconcile(r.Tasks)
		if r.All {
			w.conn.Reconcile(nil)
		}
	}
	for _, r := range t.reports {
		w.conn.Acknowledge(r)
	}
}
