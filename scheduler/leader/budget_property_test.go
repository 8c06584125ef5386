package leader

import (
	"cmp"
	"math/rand/v2"
	"slices"
	"testing"
	"time"

	"github.com/dewarhq/dewar/scheduler/fsm"
	"github.com/dewarhq/dewar/scheduler/place"
	"github.com/dewarhq/dewar/task"
	"github.com/dewarhq/dewar/task/health"
	"github.com/dewarhq/dewar/test/support/needs"
	"github.com/dewarhq/dewar/test/support/soak"
	"pgregory.net/rapid"
)

// TestRestartBudgetProtocol runs the scheduler against real supervisor state machines, with lost,
// late and duplicated messages, leader changes, skewed clocks, partitions and supervisor kills.
// No more than max_unavailable restarts may be in progress, no grant may be used twice or late,
// and once the faults end, every hung instance must be restarted.
func TestRestartBudgetProtocol(t *testing.T) {
	needs.Time(t)
	for range soak.Times(t, 1) {
		rapid.Check(t, func(t *rapid.T) {
			w := newBudgetWorld(t)
			for range rapid.IntRange(5, 25).Draw(t, "faults") {
				w.injectFault()
				w.run(rapid.SampledFrom([]int{1, 2, 6, 15, 70}).Draw(t, "seconds"))
			}
			w.converge()
		})
	}
}

const budgetJob fsm.Key = "www/prod/web"

// budgetWorld is a service with a restart budget, its scheduler, and the network between them.
type budgetWorld struct {
	*rapid.T
	rng  *rand.Rand
	now  time.Time // the true time
	size int
	max  int // max_unavailable

	s         *fsm.State
	l         *Leader
	skew      time.Duration // of the leader's clock
	awayUntil time.Time     // there is no leader with a session before this time
	away      bool
	changed   bool      // an event was applied since the last decision
	wake      time.Time // on the leader's clock

	executors      []*budgetExecutor
	dependencyDown bool
	faultFree      bool
	replyLoss      float64
	replyDelay     time.Duration
	updateDelay    time.Duration

	restarts    map[int]*observedRestart // by instance, those in progress
	usedGrants  map[health.RestartReply]bool
	grantExpiry map[health.RestartReply]time.Time // of the grants of the current session
	lastReply   map[string]time.Time              // by task, or when it was last not waiting
}

// observedRestart is a health restart whose instance has not been ready since.
type observedRestart struct {
	executor   *budgetExecutor
	request    health.RestartRequest
	unreported time.Duration // how long a connected scheduler has not known of it

	unreachable bool // the report took longer than the protocol allows, or the task was lost
}

func newBudgetWorld(t *rapid.T) *budgetWorld {
	w := &budgetWorld{
		T: t, rng: rand.New(rand.NewPCG(rapid.Uint64().Draw(t, "seed"), 0)), now: testStart, s: &fsm.State{Format: fsm.Format},
		size: rapid.IntRange(2, 5).Draw(t, "instances"), restarts: map[int]*observedRestart{}, usedGrants: map[health.RestartReply]bool{},
	}
	check, process := task.DefaultCheck(), task.DefaultProcess()
	check.Name, check.InitialInterval, check.MaxConsecutiveFailures = "db", task.Duration(5*time.Second), 2
	check.Action = rapid.SampledFrom([]task.Action{task.Restart, task.FailTask}).Draw(t, "action")
	process.Name, process.Daemon, process.MaxFailures, process.MinDuration, process.Checks = "web", true, 0, task.Duration(time.Second), []task.Check{check}
	job := jobOf(string(budgetJob), []string{"1", "service"})
	job.Instances, job.Task.Processes = w.size, []task.Process{process}
	job.PartitionPolicy.Reschedule = rapid.Bool().Draw(t, "replace unreachable tasks")
	job.RestartBudget = &task.RestartBudget{
		MaxUnavailable: rapid.SampledFrom([]task.InstanceLimit{{Value: 1}, {Value: 1}, {Value: 50, Percent: true}}).Draw(t, "max_unavailable"),
		Timeout:        task.Duration(rapid.SampledFrom([]time.Duration{24 * time.Hour, time.Minute}).Draw(t, "timeout")),
	}
	w.max = job.RestartBudget.MaxUnavailable.Of(w.size)
	w.apply(fsm.Event{Created: &fsm.Created{Job: job}})
	w.changeLeader(0)
	w.run(10)
	return w
}

func (w *budgetWorld) upTo(d time.Duration) time.Duration {
	return time.Duration(w.rng.Int64N(int64(d) + 1))
}

func (w *budgetWorld) apply(e fsm.Event) {
	e.At, w.changed = w.now.Add(w.skew), true
	for _, c := range applyTo(w.s, w.l, e).Changes {
		w.Logf("%v: %s", w.now.Sub(testStart), c.Message)
	}
	if err := checkInvariants(w.s); err != nil {
		w.Fatal(err)
	}
}

func (w *budgetWorld) injectFault() {
	fault := rapid.SampledFrom([]string{"hang", "hang all", "dependency", "replies", "updates", "leader", "disconnect", "partition", "supervisor", "restart"}).Draw(w.T, "fault")
	duration := rapid.SampledFrom([]time.Duration{0, 8 * time.Second, 40 * time.Second, 100 * time.Second}).Draw(w.T, "duration")
	live := slices.DeleteFunc(slices.Clone(w.executors), (*budgetExecutor).exited)
	switch fault {
	case "dependency":
		w.dependencyDown = !w.dependencyDown
	case "replies":
		w.replyLoss, w.replyDelay = rapid.SampledFrom([]float64{0, 0.5, 0.95}).Draw(w.T, "loss"), duration
	case "updates":
		w.updateDelay = min(duration, 30*time.Second) // two retries by the agent
	case "leader":
		w.changeLeader(duration)
	case "disconnect":
		w.disconnect(duration)
	case "restart":
		i := w.rng.IntN(w.size)
		w.apply(fsm.Event{Restarted: &fsm.Restarted{Job: budgetJob, Instances: []int{i}, AtOnce: w.size}})
		delete(w.restarts, i)
	}
	chosen := w.rng.IntN(len(live) + 1)
	for n, x := range live {
		switch {
		case fault == "hang all", fault == "hang" && n == chosen:
			x.hung = true
		case fault == "supervisor" && (n == chosen || duration == 0):
			x.killSupervisor()
		case fault == "partition" && n == chosen && !x.isCut():
			x.cutAt, x.cutUntil = w.now, w.now.Add(duration)
		}
	}
}

// changeLeader elects a node that has loaded a snapshot and has a different clock.
func (w *budgetWorld) changeLeader(outage time.Duration) {
	loaded, err := fsm.Load(roundTripRecords(w.s))
	if err != nil {
		w.Fatal(err)
	}
	w.s, w.skew = loaded, w.upTo(4*time.Minute)-2*time.Minute
	w.l = New(w.s, place.Config{Seed: 1})
	w.disconnect(outage)
}

func (w *budgetWorld) disconnect(outage time.Duration) {
	w.l.Disconnected()
	w.away, w.awayUntil = true, w.now.Add(outage)
}

func (w *budgetWorld) run(seconds int) {
	for range seconds {
		w.now = w.now.Add(time.Second)
		if w.away && !w.now.Before(w.awayUntil) {
			w.l.Subscribed(w.now.Add(w.skew))
			w.away, w.changed = false, true
			w.grantExpiry, w.lastReply = map[health.RestartReply]time.Time{}, map[string]time.Time{}
		}
		for _, x := range w.executors {
			x.tick()
		}
		if !w.away {
			w.schedule() // first, as in a turn
			for _, x := range w.executors {
				w.deliverUpdates(x)
			}
			w.schedule()
			w.checkScheduler()
		}
		w.checkRestarts()
		w.executors = slices.DeleteFunc(w.executors, func(x *budgetExecutor) bool { return x.exited() && len(x.updates) == 0 })
	}
}

// deliverUpdates does what the master does with the updates of a task.
func (w *budgetWorld) deliverUpdates(x *budgetExecutor) {
	switch {
	case x.isCut() && !x.declared && w.now.Sub(x.cutAt) > 20*time.Second:
		x.declared = true
		w.apply(fsm.Event{Reported: &fsm.Reported{Task: x.id, Status: fsm.TaskPartitioned}})
	case !x.isCut() && x.declared:
		x.declared = false
		w.apply(fsm.Event{Reported: &fsm.Reported{Task: x.id, Agent: x.id, Status: fsm.TaskRunning}})
	}
	for len(x.updates) > 0 && !x.isCut() && !w.now.Before(x.updates[0].at) {
		w.apply(fsm.Event{Reported: new(x.updates[0].message)})
		if w.rng.IntN(4) > 0 { // otherwise the acknowledgment is lost, and the update is repeated
			x.updates = x.updates[1:]
		}
	}
}

// schedule makes the leader decide only when the scheduler's loop would.
func (w *budgetWorld) schedule() {
	for w.changed || !w.wake.IsZero() && !w.now.Add(w.skew).Before(w.wake) {
		d := w.l.Decide(w.now.Add(w.skew))
		w.changed, w.wake = false, d.Wake
		for _, e := range d.Events {
			w.apply(e)
		}
		for i := range w.size {
			if t := w.s.Tasks[w.s.Instances[fsm.Slot{Job: budgetJob, Instance: i}].Task]; t.Status == fsm.TaskPending {
				w.apply(fsm.Event{Assigned: &fsm.Assigned{Task: t.ID, Agent: t.ID, Host: t.ID}})
				w.launch(t)
			}
		}
		for _, x := range w.executors {
			if d.Reconcile != nil { // the master knows every task
				w.l.Confirm(w.now.Add(w.skew), fsm.Reported{Task: x.id, Agent: x.id, Status: w.s.Tasks[x.id].Status})
			}
			if slices.ContainsFunc(d.Kills, func(k Kill) bool { return k.Task == x.id }) {
				x.kill()
			}
			for _, r := range d.Replies {
				if r.Task.ID == x.id {
					w.send(x, r)
				}
			}
		}
	}
}

func (w *budgetWorld) send(x *budgetExecutor, r Reply) {
	w.lastReply[x.id] = w.now
	grant := r.RestartReply
	grant.Unlisted, grant.Note = false, ""
	if _, sent := w.grantExpiry[grant]; !sent {
		w.grantExpiry[grant] = w.now.Add(grantLifetime << min(r.Task.Restart.Wait.Renewals, maxGrantDoublings))
	}
	for range 1 + w.rng.IntN(2) {
		if w.rng.Float64() >= w.replyLoss {
			x.replies = append(x.replies, timed[sentReply]{w.now.Add(w.upTo(w.replyDelay)), sentReply{r.RestartReply, w.grantExpiry[grant]}})
		}
	}
}

func (w *budgetWorld) checkGrantUse(x *budgetExecutor, reply sentReply) {
	key, t := health.RestartReply{Task: x.id, Request: reply.Request}, w.s.Tasks[x.id]
	switch {
	case w.usedGrants[key]:
		w.Fatalf("the grant %+v was used twice", key)
	case w.now.After(reply.expires):
		w.Fatalf("the grant %+v was used %v after it expired", key, w.now.Sub(reply.expires))
	case !t.RestartState().Wait.Granted && t.RestartState().UsedGrant.Since.IsZero():
		w.Fatalf("the grant %+v was used after the scheduler had released it", key)
	}
	w.usedGrants[key] = true
}

// restartBegan records that an executor is stopping its process because of the check.
func (w *budgetWorld) restartBegan(x *budgetExecutor) {
	state := x.summary().Restart.Value().State
	if state != health.RestartGranted && state != health.RestartTimedOut {
		w.Fatalf("%s restarts with the request %+v", x.id, x.summary().Restart.Value())
	}
	if w.s.Tasks[x.id].KillReason != "" { // a user has replaced it
		return
	}
	r := cmp.Or(w.restarts[x.instance], &observedRestart{})
	if request := x.summary().Restart.Value(); r.executor != x || r.request != request {
		r.executor, r.request, r.unreported = x, request, 0
	}
	w.restarts[x.instance] = r
}

// checkRestarts counts the restarts in progress by what the executors do, not by what they report.
func (w *budgetWorld) checkRestarts() {
	var counted []int
	for i, r := range w.restarts {
		if slices.ContainsFunc(w.executors, func(x *budgetExecutor) bool { return x.instance == i && x.summary().Ready }) {
			delete(w.restarts, i)
			continue
		}
		if !w.away && w.s.Tasks[r.executor.id].RestartRequest() != r.request {
			r.unreported += time.Second
		}
		r.unreachable = r.unreachable || r.unreported >= grantReportTimeout || w.wasLost(i)
		if r.request.State == health.RestartGranted && !r.unreachable {
			counted = append(counted, i)
		}
	}
	if len(counted) > w.max {
		slices.Sort(counted)
		w.Fatalf("after %v, instances %v are restarting; max_unavailable is %d", w.now.Sub(testStart), counted, w.max)
	}
}

// wasLost reports whether an executor of an instance is running although it was replaced as lost.
func (w *budgetWorld) wasLost(instance int) bool {
	return slices.ContainsFunc(w.executors, func(x *budgetExecutor) bool {
		return x.instance == instance && slices.ContainsFunc(w.s.Tasks[x.id].Events, func(s fsm.Step) bool { return s.Status == fsm.TaskLost })
	})
}

// checkScheduler checks that waiting tasks get replies, and are unlisted by the rule of one half.
func (w *budgetWorld) checkScheduler() {
	var waiting []*fsm.Task
	listed := map[int]bool{}
	for _, x := range w.executors {
		t := w.s.Tasks[x.id]
		if t.WaitsForRestart() && t.KillReason == "" {
			waiting = append(waiting, t)
			continue
		}
		w.lastReply[x.id] = w.now
		if t.Listed() {
			listed[t.Instance] = true
		}
	}
	for _, t := range waiting {
		if silence := w.now.Sub(w.lastReply[t.ID]); silence > maxReplyInterval {
			w.Fatalf("%s has had no reply for %v", t.ID, silence)
		}
		if want := t.Status == fsm.TaskRunning && t.Health.Listed && 2*len(listed) < w.size; t.Listed() != want {
			w.Fatalf("%s: Listed() = %t while %d of %d instances are listed without waiting", t.ID, t.Listed(), len(listed), w.size)
		}
	}
}

// converge ends all faults. Hung processes stay hung until they are restarted.
func (w *budgetWorld) converge() {
	w.faultFree, w.dependencyDown, w.replyLoss, w.replyDelay, w.updateDelay = true, false, 0, 0, 0
	for deadline := w.now.Add(time.Hour); ; w.run(5) {
		q := w.s.RestartQueue(w.s.Jobs[budgetJob])
		unsettled := func(x *budgetExecutor) bool { return x.hung || !x.summary().Ready || !w.s.Tasks[x.id].Ready() }
		if len(w.executors) == w.size && !slices.ContainsFunc(w.executors, unsettled) && len(q.Grantees)+len(q.Waiting) == 0 {
			return
		}
		if w.now.After(deadline) {
			w.Fatalf("not all instances are ready an hour after the last fault:\n%s", stateText(w.s))
		}
	}
}
