package machine

import (
	"fmt"
	"reflect"
	"testing"
	"time"

	"pgregory.net/rapid"

	"github.com/dewarhq/dewar/task"
	"github.com/dewarhq/dewar/task/health"
	"github.com/dewarhq/dewar/test/support/needs"
	"github.com/dewarhq/dewar/test/support/soak"
)

func (s *simulator) newMachine() *Machine {
	return NewForLaunch(&task.Launch{Task: s.task, RestartBudgetTimeout: s.budget})
}

func (s *simulator) summary() health.Summary { return s.m.Health().At(s.now) }

// printRequest prints what the scheduler learns from the task's summary.
func (s *simulator) printRequest() {
	summary := s.summary()
	request := "no request"
	if r := summary.Restart.Value(); r.ID != 0 {
		request = fmt.Sprintf("request %d for %s is %s", r.ID, CheckID{r.Process, r.Check}, r.State)
	}
	s.printf("  %s; ready %t, listed %t", request, summary.Ready, summary.Listed)
}

// reply handles the command restart-reply. The default ID is the current one.
func (s *simulator) reply(w commandLine) {
	s.deliver(health.RestartReply{
		Request:       uint64(w.int("id", int(s.summary().Restart.Value().ID))),
		GrantUntilAge: time.Duration(w.duration("grant", 0)),
		Unlisted:      w.has("unlisted"),
		Note:          w.options["note"],
	})
}

func (s *simulator) deliver(reply health.RestartReply) {
	if r, ok := s.m.HandleRestartReply(s.instant(), reply); ok {
		s.write(r)
	} else {
		s.printf("the reply has no effect")
	}
}

// budgetWorld is a task under a restart budget, and a network that loses, delays and duplicates
// replies. It judges the machine only by its summary and its stop records.
type budgetWorld struct {
	*simulator
	t *rapid.T

	sent      []sentReply
	last      health.RestartRequest
	highest   uint64 // of the IDs so far
	seenAt    int64  // when the scheduler learned of the last ID
	repliedAt int64  // when the wait began or the last reply to it arrived
	unlisted  bool   // as the last reply said
	stops     int    // verdicts that have taken effect
}

// sentReply is a reply with the true time at which its grant expires.
type sentReply struct {
	health.RestartReply
	expires int64
}

var budgetChecks = []string{"web/live", "web/db", "worker/live", "health"}

func newBudgetWorld(t *rapid.T) *budgetWorld {
	w := &budgetWorld{simulator: newSimulator(), t: t}
	for _, line := range []string{
		"restart-budget timeout=60s",
		"process web daemon max_failures=0 min_duration=1s stop_timeout=100h",
		"process worker daemon max_failures=0 min_duration=1s stop_timeout=100h",
		"check web/live action=restart", "check web/db action=restart failures=1 successes=2", "check worker/live action=restart",
		drawOne(t, "task-level check", []string{"check health action=none", "check health action=none", "check health"}),
		"begin", "started web", "started worker",
	} {
		w.command(line)
	}
	for _, check := range budgetChecks {
		w.command("probe " + check + " ok ok")
	}
	return w
}

// do runs one command, and verifies what it did.
func (w *budgetWorld) do(line string) {
	w.t.Logf("%s\n%s", line, w.command(line))
	w.verify(nil)
}

// verify checks the last event. delivered is its reply, if it had one.
func (w *budgetWorld) verify(delivered *sentReply) {
	before, summary := w.last, w.summary()
	r := summary.Restart.Value()
	w.last = r
	if r.ID != 0 && r.ID != before.ID {
		if r.ID <= w.highest || !r.Waiting() {
			w.t.Fatalf("request %+v appeared after ID %d", r, w.highest)
		}
		w.highest, w.seenAt, w.repliedAt = r.ID, w.now, w.now
		w.unlisted = w.unlisted && r.Since == before.Since && delivered != nil
	}
	granted := r.State == health.RestartGranted && before.State != health.RestartGranted
	timedOut := r.State == health.RestartTimedOut && before.State != health.RestartTimedOut
	stops := w.countStops()
	switch {
	case granted && (delivered == nil || !before.Waiting() || delivered.Request != before.ID || w.now > delivered.expires):
		w.t.Fatalf("request %+v was granted at %d by %+v", before, w.now, delivered)
	case timedOut && w.now < w.repliedAt+int64(w.budget):
		w.t.Fatalf("acted alone %s after the last reply", time.Duration(w.now-w.repliedAt))
	case (granted || timedOut) && stops == w.stops:
		w.t.Fatalf("request %+v had no effect", r)
	case stops != w.stops && r.State != health.RestartGranted && !timedOut:
		w.t.Fatalf("a verdict took effect with request %+v", r)
	case r.Waiting() && (summary.Ready || r.Unlisted != w.unlisted || r.Unlisted && summary.Listed):
		w.t.Fatalf("waiting with summary %+v; told to unlist: %t", summary, w.unlisted)
	case summary.Ready && r.ID != 0:
		w.t.Fatalf("ready with request %+v", r)
	}
	w.stops = stops
}

// countStops returns a number that grows when a verdict takes effect.
func (w *budgetWorld) countStops() int {
	stops := 0
	if w.m.Unhealthy != nil {
		stops++
	}
	for i := range w.m.procs {
		p := &w.m.procs[i]
		stops += p.failedRuns
		if run := p.live(); run != nil && run.Unhealthy != nil {
			stops++
		}
	}
	return stops
}

func (w *budgetWorld) send() {
	if !w.last.Waiting() {
		return
	}
	reply := sentReply{RestartReply: health.RestartReply{Request: w.last.ID, Unlisted: rapid.Bool().Draw(w.t, "unlisted")}}
	if rapid.Bool().Draw(w.t, "grant") {
		reply.expires = w.now + int64(10*time.Second)
		skewed := time.Unix(int64(draw(w.t, "scheduler's clock", 0, 1e9)), 0)
		reply.GrantUntilAge = health.GrantUntilAge(skewed, skewed.Add(time.Duration(reply.expires-w.seenAt)))
	}
	w.sent = append(w.sent, reply)
}

func (w *budgetWorld) receive() {
	if len(w.sent) == 0 {
		return
	}
	reply := drawOne(w.t, "reply", w.sent[max(0, len(w.sent)-4):])
	if w.last.Waiting() && reply.Request == w.last.ID && reply.GrantUntilAge == 0 {
		w.repliedAt, w.unlisted = w.now, reply.Unlisted
	}
	w.deliver(reply.RestartReply)
	w.settle()
	w.verify(&reply)
}

// advanceProcesses lets the runs that are starting start, and those that are stopping exit.
func (w *budgetWorld) advanceProcesses() {
	for _, id := range w.m.Live() {
		switch run, _ := w.m.Run(id); {
		case run.Stop != nil:
			w.do("dies " + id.Process + " TERM delivered=TERM")
		case run.State == Forked:
			w.do("started " + id.Process)
		}
	}
}

func (w *budgetWorld) crash() {
	before := w.m.State()
	w.do(drawOne(w.t, "recovery", []string{"recover", "compact"}))
	if after := w.m.State(); !reflect.DeepEqual(before, after) {
		w.t.Fatalf("recovery changed the state from\n%+v to\n%+v", before, after)
	}
	w.do("attached boot1")
}

func (w *budgetWorld) step() {
	switch drawOne(w.t, "event", []string{"probe", "probe", "probe", "time", "send", "send", "receive", "receive", "processes", "processes", "crash"}) {
	case "probe":
		w.do("probe " + drawOne(w.t, "check", budgetChecks) + " " + drawOne(w.t, "outcome", []string{"ok", "ok", "fail"}))
	case "time":
		w.do(fmt.Sprint("at ", time.Duration(w.now-zeroBoot)+drawOne(w.t, "seconds", []time.Duration{1, 4, 11, 29, 59})*time.Second))
	case "send":
		w.send()
	case "receive":
		w.receive()
	case "processes":
		w.advanceProcesses()
	case "crash":
		w.crash()
	}
}

// No verdict takes effect without a valid grant or a full timeout of silence, no grant is used
// twice or late, and a task that keeps waiting acts in the end.
func TestBudgetProperties(t *testing.T) {
	needs.Time(t)
	for range soak.Times(t, 1) {
		rapid.Check(t, func(t *rapid.T) {
			w := newBudgetWorld(t)
			for i := 0; i < 120 && w.m.TaskState == Active; i++ {
				w.step()
			}
			if !w.last.Waiting() {
				return
			}
			w.do(fmt.Sprint("at ", time.Duration(w.now-zeroBoot+int64(w.budget)*12/10)))
			if w.last.State != health.RestartTimedOut {
				t.Fatalf("after a long silence the request is %+v", w.last)
			}
		})
	}
}
