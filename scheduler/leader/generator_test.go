package leader

import (
	"cmp"
	"fmt"
	"maps"
	"math/rand/v2"
	"slices"
	"time"

	"github.com/dewarhq/dewar/scheduler/fsm"
	"github.com/dewarhq/dewar/task"
)

// A change to the events that this file generates requires a new recording; see freeze_test.go.

// generator makes random events for one or two jobs of at most three instances on three agents.
// Most events fit the state, so that histories reach updates, drains and cron runs. The others
// are stale or out of order, as they can be in a real log.
type generator struct {
	state     *fsm.State
	maxFormat int // the highest format that the history upgrades to
	jobs      []fsm.Key
	now       time.Time
	rng       *rand.PCG

	// Each history has its own mix of events. Rare sequences are much more likely in one that
	// has only a few kinds than in one that has all of them equally often.
	weights map[string]int // by Event.Kind, from 1 to maxWeight
}

const maxWeight = 16

var generatedAgents = []string{"a1", "a2", "a3"}

func newGenerator(seed uint64, format, maxFormat int) *generator {
	g := &generator{
		state:     &fsm.State{Format: format},
		maxFormat: maxFormat,
		jobs:      []fsm.Key{"www/prod/web", "www/prod/sum"}[:1+seed%2],
		now:       time.Date(2026, 1, 1, 8, 0, 0, 0, time.UTC),
		rng:       rand.NewPCG(seed, 1),
		weights:   map[string]int{"assigned": maxWeight / 2, "reported": maxWeight / 2, "woken": maxWeight / 2},
	}
	for _, kind := range []string{"created", "scaled", "restarted", "killed", "quota_set", "updated", "update_controlled",
		"cron_controlled", "drained", "activated", "moved", "triggered", "preempted", "covered", "framework", "upgraded"} {
		g.weights[kind] = oneOf(g, 1, maxWeight/2, maxWeight)
	}
	return g
}

func (g *generator) intN(n int) int { return int(g.rng.Uint64() % uint64(n)) }

func (g *generator) oneIn(n int) bool { return g.intN(n) == 0 }

func oneOf[V any](g *generator, values ...V) V { return values[g.intN(len(values))] }

// next returns an event that the format of the state allows. It depends only on the state, the
// time and the seed, so a history still makes sense when some of its seeds are removed.
func (g *generator) next(seed uint64) fsm.Event {
	g.rng = rand.NewPCG(seed, 0x9e3779b97f4a7c15)
	g.advanceClock()
	for {
		var e fsm.Event
		switch n := g.intN(100); {
		case n < 45:
			e = g.userEvent()
		case n < 65:
			e = g.leaderEvent()
		default:
			e = g.taskEvent()
		}
		if g.intN(maxWeight) < g.weights[e.Kind()] && (e.Upgraded != nil || e.Needs() <= max(g.state.Format, 1)) {
			e.At = g.now
			return e
		}
	}
}

func (g *generator) advanceClock() {
	switch n := g.intN(100); {
	case n < 1:
		g.now = g.now.Add(-oneOf(g, time.Second, 7*time.Minute, 60*time.Hour))
	case n < 3:
		g.now = g.now.Add(oneOf(g, time.Hour, 25*time.Hour, 60*time.Hour))
	case n < 20:
		g.now = g.now.Add(oneOf(g, time.Minute, 3*time.Minute, 11*time.Minute))
	default:
		g.now = g.now.Add(oneOf(g, 0, time.Second, 11*time.Second))
	}
}

func (g *generator) userEvent() fsm.Event {
	key := oneOf(g, g.jobs...)
	e := fsm.Event{By: oneOf(g, "", "ann"), Request: oneOf(g, "", "", "", fmt.Sprint("r", g.intN(20)))}
	reason, ports := oneOf(g, "", "test"), oneOf(g, nil, nil, nil, []string{"http"})
	origin := oneOf(g, nil, nil, nil, &fsm.Origin{Sent: []byte("x"), Version: oneOf(g, "1", "2")})
	instances := oneOf(g, nil, nil, nil, []int{0}, []int{g.intN(3), g.intN(4)})
	kind := g.intN(20)
	if job := g.state.Jobs[key]; !g.oneIn(5) { // skip most requests that would be rejected
		updating, controls := job != nil && job.Update != nil, 12 <= kind && kind <= 15
		if updating && kind < 12 && kind != 7 || !updating && controls {
			return fsm.Event{}
		}
	}
	switch kind {
	case 0, 1, 2:
		e.Created = &fsm.Created{Job: g.job(key), Ports: ports, Origin: origin}
	case 3, 4:
		e.Scaled = &fsm.Scaled{Job: key, Instances: g.intN(4), Copies: oneOf(g, nil, nil, &fsm.Copies{Of: g.intN(2), First: g.intN(3)})}
	case 5, 6:
		e.Restarted = &fsm.Restarted{Job: key, Instances: instances, AtOnce: g.intN(3), Reason: reason}
	case 7:
		e.Killed = &fsm.Killed{Job: key, Instances: instances, Reason: reason, OnlySchedule: g.oneIn(6)}
		e.Killed.DeleteWhenExpired = g.state.Format >= fsm.ExpiredJobFormat && g.oneIn(3)
	case 8, 9, 10, 11:
		e.Updated = &fsm.Updated{Job: g.job(key), Ports: ports, Instances: instances, Reason: reason, Origin: origin, Note: oneOf(g, nil, []byte("x"))}
		if g.state.Format >= fsm.ExpiredJobFormat && e.Updated.Job.Service && !e.Updated.Job.Everywhere && g.oneIn(6) {
			e.Updated.Empty = true
			e.Updated.Undo = g.oneIn(2)
		}
	case 12, 13, 14, 15:
		action := oneOf(g, fsm.Pause, fsm.Resume, fsm.Resume, fsm.Abort, fsm.Rollback, fsm.Pulse, fsm.Pulse)
		e.UpdateControlled = &fsm.UpdateControlled{Job: key, Action: action, Reason: reason, Revision: oneOf(g, 0, 0, 0, g.intN(4))}
	case 16:
		e.CronControlled = &fsm.CronControlled{Job: key, Action: oneOf(g, fsm.CronStart, fsm.CronStart, fsm.CronPause, fsm.CronResume), Reason: reason}
	case 17:
		limited := fsm.Quota{CPU: new(float64(1 + g.intN(6))), RAM: new(task.Size(8 << 30)), Disk: new(task.Size(8 << 30)), GPU: new(1)}
		e.QuotaSet = &fsm.QuotaSet{Role: oneOf(g, "www", fsm.EveryRole), Quota: oneOf(g, fsm.Quota{}, limited)}
	case 18:
		e.Drained = &fsm.Drained{
			Hosts: []string{oneOf(g, generatedAgents...)}, Timeout: g.duration(0, time.Hour), DefaultTimeout: g.oneIn(2),
			Until: oneOf(g, time.Time{}, g.now.Add(time.Hour)), Reason: reason, Announced: g.oneIn(4),
		}
	case 19:
		e.Activated = &fsm.Activated{Hosts: slices.Sorted(maps.Keys(g.state.Drains))}
	}
	return e
}

func (g *generator) duration(of ...time.Duration) task.Duration {
	return task.Duration(oneOf(g, of...))
}

// job returns a valid job. The same key can be a service, a batch job and a cron job in turn.
func (g *generator) job(key fsm.Key) task.Job {
	j := task.Job{Instances: 1 + g.intN(3), Placement: task.Spread, MaxTaskFailures: oneOf(g, -1, 1, 3), Task: task.DefaultTask()}
	j.Role, j.Environment, j.Name = key.Parts()
	j.Service = g.intN(8) < map[fsm.Key]int{"www/prod/web": 7, "www/prod/sum": 3}[key]
	j.Task.Resources = &task.Resources{CPU: float64(1 + g.intN(2)), RAM: 1 << 30}
	j.PartitionPolicy = task.PartitionPolicy{Reschedule: !g.oneIn(4), Delay: g.duration(0, time.Minute), Keep: oneOf(g, task.KeepReplacement, task.KeepOriginal)}
	if g.oneIn(6) {
		j.Task.Isolation = new(task.DefaultIsolation())
		j.Task.Isolation.Volumes = []task.Volume{{Source: "/data", Target: "/data", ReadOnly: g.oneIn(3)}}
	}
	if g.state.Format < 2 {
		return j
	}
	j.Tier, j.Priority = oneOf(g, task.Preemptible, task.Preferred), g.intN(2)
	if !j.Service {
		if g.oneIn(2) {
			j.CronSchedule = oneOf(g, "*/10 * * * *", "30 2 * * *")
			j.CronCollision = oneOf(g, "", task.CollisionSkip, task.CollisionQueue)
			j.Misfire = oneOf(g, "", task.MisfireSkip)
		}
		return j
	}
	if g.oneIn(2) {
		j.Everywhere, j.Instances = true, 1
	}
	if g.oneIn(4) {
		j.Task.Check = new(task.DefaultCheck())
		j.Task.Check.Name, j.Task.Check.Role, j.Task.Check.Action = "ready", task.Readiness, task.NoAction
	}
	j.SLA = oneOf(g, nil, nil, &task.SLAPolicy{Count: 1 + g.intN(3)}, &task.SLAPolicy{Percentage: 50, Duration: task.Duration(time.Minute)},
		&task.SLAPolicy{Coordinator: "http://coordinator.example"})
	if !g.oneIn(5) {
		j.Update = g.updateConfig(&j)
	}
	return j
}

func (g *generator) updateConfig(j *task.Job) *task.UpdateConfig {
	return &task.UpdateConfig{
		BatchSize: 1 + g.intN(3), BatchSizes: oneOf(g, nil, nil, nil, []int{1, 2}),
		WaitForBatch: g.oneIn(3), PauseAfterBatch: g.oneIn(5),
		Canary: oneOf(g, 0, 0, 1, 2), AutoPromote: g.oneIn(2),
		Watch: g.duration(0, 20*time.Second, time.Minute), StartTimeout: g.duration(30*time.Second, 10*time.Minute, 2*time.Hour),
		MaxPerInstanceFailures: g.intN(2), MaxFailures: g.intN(2), Rollback: !g.oneIn(3),
		SLAAware: g.oneIn(3) && (j.SLA == nil || j.SLA.Coordinator == ""),
		Overlap:  g.oneIn(2) && !j.Everywhere,
		Pulse:    g.duration(0, 0, 0, 5*time.Minute),
	}
}

// task returns a random task that satisfies match, or nil.
func (g *generator) task(match func(*fsm.Task) bool) *fsm.Task {
	var found []*fsm.Task
	for _, t := range g.state.Tasks {
		if match(t) {
			found = append(found, t)
		}
	}
	if len(found) == 0 {
		return nil
	}
	slices.SortFunc(found, func(a, b *fsm.Task) int { return cmp.Compare(a.Number, b.Number) })
	return oneOf(g, found...)
}

// leaderEvent returns a decision of the leader or the store. The event is empty if the chosen
// kind has no subject in this state.
func (g *generator) leaderEvent() fsm.Event {
	key := oneOf(g, g.jobs...)
	job := g.state.Jobs[key]
	pending := g.task(func(t *fsm.Task) bool { return t.Status == fsm.TaskPending })
	placed := g.task(func(t *fsm.Task) bool { return t.Status.Active() && t.Agent != "" })
	switch n := g.intN(40); {
	case n < 1:
		return fsm.Event{Framework: &fsm.Framework{ID: oneOf(g, "", "f1")}}
	case n < 2 && g.state.Format < g.maxFormat:
		return fsm.Event{Upgraded: fsm.UpgradeTo(oneOf(g, g.state.Format+1, g.maxFormat))}
	case n < 10 && job != nil:
		return fsm.Event{HostsCounted: &fsm.HostsCounted{Job: key, Machines: g.intN(4)}}
	case n < 16 && job != nil && job.Cron != nil:
		due := g.now.Add(-oneOf(g, 0, 0, 2*time.Minute))
		return fsm.Event{Triggered: &fsm.Triggered{Job: key, Revision: job.Revision, Due: due, First: oneOf(g, time.Time{}, due.Add(-time.Hour))}}
	case n < 24 && placed != nil && len(g.state.Drains) > 0:
		return fsm.Event{Moved: &fsm.Moved{Task: placed.ID, Permitted: g.oneIn(2)}}
	case n < 28 && placed != nil && pending != nil:
		return fsm.Event{Preempted: &fsm.Preempted{Task: pending.ID, Agent: placed.Agent, Victims: []string{placed.ID}}}
	case n < 28:
		return fsm.Event{}
	case n < 32 && pending != nil:
		return fsm.Event{Woken: &fsm.Woken{Vetoes: map[string]string{pending.ID: "no capacity"}}}
	}
	return fsm.Event{Woken: &fsm.Woken{Resumed: g.oneIn(4)}}
}

// taskEvent usually moves an active task to its next status. Otherwise it reports any status
// for any task.
func (g *generator) taskEvent() fsm.Event {
	expected := !g.oneIn(4)
	t := g.task(func(t *fsm.Task) bool {
		return t.Status.Active() && t.Status != fsm.TaskRunning && t.Status != fsm.TaskThrottled
	})
	if !expected || t == nil {
		anyTask := g.oneIn(3)
		t = g.task(func(t *fsm.Task) bool { return anyTask || t.Status.Active() })
	}
	if t == nil {
		return fsm.Event{}
	}
	agent := cmp.Or(t.Agent, oneOf(g, generatedAgents...))
	r := &fsm.Reported{Task: t.ID, Status: fsm.TaskRunning, Agent: agent}
	switch {
	case expected && t.Status == fsm.TaskPending:
		return fsm.Event{Assigned: &fsm.Assigned{
			Task: t.ID, Agent: agent, Host: agent,
			Ports: oneOf(g, nil, map[string]int{"http": 31000}), Attributes: oneOf(g, nil, map[string][]string{"rack": {"r1"}}),
		}}
	case expected && t.Status == fsm.TaskKilling:
		r.Status = fsm.TaskKilled
	case !expected:
		r.Status = oneOf(g, fsm.TaskAssigned, fsm.TaskStarting, fsm.TaskRunning, fsm.TaskPartitioned, fsm.TaskFinished, fsm.TaskFailed, fsm.TaskFailed, fsm.TaskFailed, fsm.TaskKilled, fsm.TaskLost)
		r.Agent, r.Message, r.Stderr = oneOf(g, agent, agent, ""), oneOf(g, "", "exit status 1"), oneOf(g, "", "", "no such file")
		r.Reason = oneOf(g, "", "", "REASON_RECONCILIATION", "REASON_EXECUTOR_TERMINATED", "REASON_CONTAINER_LAUNCH_FAILED")
		r.HostFault = (r.Status == fsm.TaskFailed || r.Status == fsm.TaskLost) && g.oneIn(3)
	}
	if r.Status == fsm.TaskRunning {
		r.Ready = oneOf(g, nil, new(true), new(true), new(false))
	}
	return fsm.Event{Reported: r}
}
