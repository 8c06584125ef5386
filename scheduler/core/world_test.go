package core

import (
	"fmt"
	"maps"
	"math/bits"
	"slices"
	"strings"
	"time"

	"pgregory.net/rapid"

	"github.com/dewarhq/dewar/scheduler/place"
	"github.com/dewarhq/dewar/task"
)

// world simulates a master and agents that run what is launched. Their messages arrive
// late, and ours may be lost. It has none of the core's rules, so it serves as a
// reference.
type world struct {
	*rapid.T
	s      *State
	twin   *State // gets the same events after they were encoded and decoded, and is itself sometimes replaced by a decoded copy
	l      *Leader
	now    time.Time
	lives  map[string]*life
	cut    map[string]bool    // agents that are unreachable
	offers map[string]float64 // free CPUs of each agent that has an offer; an agent has only one at a time
	wake   time.Time          // that of the last Decision
	calmly bool               // no message is lost, and no task fails
	away   map[Slot]bool      // instances that a restart has taken down and that do not run again yet
	atOnce map[Key]int        // AtOnce of the last restart
	old    map[Slot]uint64    // by instance, the highest number of a task that users no longer want
	before map[Key]*Job       // jobs as they were before their last update …
	each   map[Slot]*Config   // … and what their instances ran; nil: nothing
	down   map[Slot]bool      // instances that an update has taken down and that do not run again yet

	roomy     bool               // there is always room on each agent
	preempted map[Slot]time.Time // when an instance was last ended for others
	questions []Question         // to coordinators, without an answer
}

// life is a launched task.
type life struct {
	agent  string
	cpu    float64
	status Status     // its actual status
	words  []Reported // updates that have not arrived yet
	stuck  bool       // the master knows the task, but its agent never got it

	unready bool // it is RUNNING, and a check fails
}

var (
	agents = []string{"a1", "a2", "a3"}
	keys   = []Key{"www/prod/web", "www/prod/sum"} // a service and a batch job
)

func newWorld(t *rapid.T) *world {
	format := rapid.IntRange(1, Format).Draw(t, "format")
	w := &world{T: t, s: &State{Format: format}, twin: &State{Format: format}, now: morning, lives: map[string]*life{}, cut: map[string]bool{}, offers: map[string]float64{}, away: map[Slot]bool{}, atOnce: map[Key]int{}, old: map[Slot]uint64{}, before: map[Key]*Job{}, each: map[Slot]*Config{}, down: map[Slot]bool{}, preempted: map[Slot]time.Time{}}
	w.roomy = rapid.Bool().Draw(t, "roomy")
	w.lead()
	return w
}

// draw returns a random number from 0 to below-1 with equal probabilities. Rapid's own
// generators prefer small numbers.
func (w *world) draw(label string, below int) int {
	return rapid.Custom(func(t *rapid.T) int {
		n := 0
		for range bits.Len(uint(below)) + 3 {
			n <<= 1
			if rapid.Bool().Draw(t, "bit") {
				n++
			}
		}
		return n % below
	}).Draw(w.T, label)
}

func pick[V any](w *world, label string, of []V) V { return of[w.draw(label, len(of))] }

func (w *world) apply(e Event) Outcome {
	w.Helper()
	e.At = w.now
	data, err := e.Encode()
	must(err)
	again, err := DecodeEvent(data)
	must(err)
	w.twin.Apply(again)
	before := w.s.Copy()
	o := w.s.Apply(e)
	if err := w.s.checkInvariants(); err != nil {
		w.Fatalf("after %s: %v", data, err)
	}
	w.counts()
	w.quotas()
	if o.Refusal == nil {
		w.preempts(before, e.Preempted)
	}
	w.restarts(before, e.Restarted, o)
	if o.Refusal == nil {
		w.renews(before, &e)
		w.updates(before, &e, o)
	}
	if o.Refusal == nil {
		w.drains(before, &e)
		w.awareUpdates(before, o)
	}
	w.crons(before, &e, o)
	for _, t := range o.Tasks {
		if before.Tasks[t.ID] != nil || !t.Status.Active() { // an update may end a task at once that it has made
			continue
		}
		for id, other := range before.Tasks {
			if now := w.s.Tasks[id]; now != nil && other.Status.Active() && now.Status.Active() && other.Slot() == t.Slot() && !w.s.Instances[t.Slot()].Overlap {
				w.Fatalf("after %s: the task %s was made beside %s ", data, t.ID, id)
			}
		}
	}
	return o
}

// counts compares State.Counts with the newest task of each instance.
func (w *world) counts() {
	for key, j := range w.s.Jobs {
		counts, wanted := map[Status]int{}, 0
		for i := range j.Size {
			if w.s.Instances[Slot{key, i}].Wanted == Runs {
				wanted++
			}
			if t := w.s.Tasks[w.s.Instances[Slot{key, i}].Task]; t != nil {
				counts[t.Status]++
			}
		}
		if !maps.Equal(counts, w.s.Counts(key)) || !maps.Equal(counts, w.twin.Counts(key)) {
			w.Fatalf("the newest tasks of %s are %v; counted were %v, and %v by who has read the state", key, counts, w.s.Counts(key), w.twin.Counts(key))
		}
		for _, s := range []*State{w.s, w.twin} {
			if index := s.jobs[key]; index != nil && index.wanted != wanted {
				w.Fatalf("%d instances of %s are to run; counted were %d", wanted, key, index.wanted)
			}
		}
	}
}

// restarts checks that a restart never takes down more running tasks than it may.
func (w *world) restarts(before *State, r *Restarted, o Outcome) {
	if r != nil && o.Refusal == nil {
		w.atOnce[r.Job] = max(r.AtOnce, 1)
	}
	for slot := range w.away {
		if inst := w.s.Instances[slot]; inst == nil || inst.Wanted != Runs || w.s.runs(slot) {
			delete(w.away, slot)
		}
	}
	for _, t := range o.Tasks {
		if was := before.Tasks[t.ID]; was == nil || was.Status != TaskRunning || was.Doomed != "" || !strings.HasPrefix(t.Doomed, "restarted") {
			continue
		}
		w.away[t.Slot()] = true
		away := 0
		for slot := range w.away {
			if slot.Job == t.Job {
				away++
			}
		}
		if away > w.atOnce[t.Job] {
			w.Fatalf("a restart has taken down %d instances of %s, and not %d", away, t.Job, w.atOnce[t.Job])
		}
	}
}

// renews notes which tasks users no longer want. A PENDING task counts as new.
func (w *world) renews(before *State, e *Event) {
	slots := func(job Key, instances []int) {
		for slot := range w.s.Instances {
			if slot.Job == job && (len(instances) == 0 || slices.Contains(instances, slot.Instance)) {
				w.old[slot] = before.Made
				if inst := before.Instances[slot]; inst != nil && before.Tasks[inst.Task] != nil && before.Tasks[inst.Task].Status == TaskPending {
					w.old[slot] = before.Tasks[inst.Task].Number - 1
				}
			}
		}
	}
	if e.Created != nil {
		slots(KeyOf(&e.Created.Job), nil)
	}
	if r := e.Restarted; r != nil {
		if job := before.Jobs[r.Job]; job != nil && job.Rolling != nil { // the new restart replaces the rest of the old one
			for _, i := range job.Rolling.Left {
				delete(w.old, Slot{r.Job, i})
			}
		}
		slots(r.Job, r.Instances)
	}
}

// missed reports whether a message is lost.
func (w *world) missed() bool { return !w.calmly && w.draw("missed", 10) == 9 }

func (w *world) people() {
	key := pick(w, "job", keys)
	var instances []int
	if rapid.Bool().Draw(w.T, "some") {
		instances = []int{w.draw("instance", 4)}
	}
	switch w.draw("wish", 10) {
	case 0:
		w.apply(Event{Created: &Created{Job: w.job(key)}})
	case 1:
		scaled := &Scaled{Job: key, Instances: w.draw("size", 6)}
		if first := w.draw("first copy", 8) - 3; first > 0 {
			scaled.Copies = &Copies{Of: first - 1, First: first}
		}
		w.apply(Event{Scaled: scaled})
	case 2, 3:
		w.apply(Event{Restarted: &Restarted{Job: key, Instances: instances, AtOnce: w.draw("at once", 3)}})
	case 4:
		w.apply(Event{Killed: &Killed{Job: key, Instances: instances, OnlySchedule: w.draw("only the schedule", 4) == 3}})
	case 5:
		w.apply(Event{Updated: &Updated{Job: w.job(key), Instances: instances}})
	case 6, 7:
		w.apply(Event{UpdateControlled: &UpdateControlled{Job: key, Action: pick(w, "action", Actions)}})
	case 8:
		w.apply(Event{CronControlled: &CronControlled{Job: keys[1], Action: pick(w, "cron action", []CronAction{CronStart, CronPause, CronResume})}})
	case 9:
		w.apply(Event{QuotaSet: &QuotaSet{Role: pick(w, "role", []string{"www", EveryRole}), Quota: quotaOf(strings.Fields(pick(w, "quota", []string{"", "cpu=3", "cpu=12"})))}})
	}
}

// job returns a random job. A service may have an update config.
func (w *world) job(key Key) task.Job {
	j := task.DefaultJob()
	j.Role, j.Environment, j.Name = key.Parts()
	j.Instances, j.Service = 1+w.draw("size", 4), key == keys[0]
	j.Task.Resources = &task.Resources{CPU: float64(1 + w.draw("cpu", 3))}
	j.Constraints = map[string]string{"host": "limit:2"}
	j.Tier, j.Priority = pick(w, "tier", []task.Tier{task.Preemptible, task.Preferred}), w.draw("priority", 2)
	j.MaxTaskFailures = pick(w, "max", []int{-1, 1, 3})
	j.PartitionPolicy.Delay = task.Duration(pick(w, "delay", []time.Duration{0, time.Minute}))
	j.PartitionPolicy.Keep = pick(w, "keep", task.Keeps)
	if j.Service && w.draw("everywhere", 5) == 0 {
		j.Everywhere, j.Instances, j.Constraints = true, 1, nil
	}
	if !j.Service {
		j.CronSchedule = pick(w, "schedule", []string{"", "*/10 * * * *", "7 * * * *", "30 2 * * *"})
		j.CronCollision = pick(w, "collision", task.Collisions)
		j.Misfire = pick(w, "misfire", task.Misfires)
	}
	if j.Service {
		j.SLA = w.sla()
	}
	if j.Service && w.s.Format > 1 && rapid.Bool().Draw(w.T, "readiness") {
		check := task.DefaultCheck()
		check.Name, check.Role, check.Action = "ready", task.Readiness, task.NoAction
		j.Task.Check = &check
	}
	if j.Service && rapid.Bool().Draw(w.T, "update config") {
		j.Update = &task.UpdateConfig{
			BatchSize: 1 + w.draw("batch", 3), BatchSizes: pick(w, "sizes", [][]int{nil, nil, {1, 2}, {2, 1, 3}}),
			WaitForBatch: rapid.Bool().Draw(w.T, "whole"), PauseAfterBatch: rapid.Bool().Draw(w.T, "stop"),
			Canary: w.draw("canary", 3), AutoPromote: rapid.Bool().Draw(w.T, "promote"),
			Watch: task.Duration(pick(w, "watch", []time.Duration{0, time.Minute})), StartTimeout: task.Duration(10 * time.Minute),
			MaxPerInstanceFailures: w.draw("tries", 2), MaxFailures: w.draw("failures", 2),
			SLAAware: rapid.Bool().Draw(w.T, "aware"), Rollback: rapid.Bool().Draw(w.T, "rollback"), Overlap: !j.Everywhere && rapid.Bool().Draw(w.T, "overlap"),
			Pulse: task.Duration(pick(w, "pulse", []time.Duration{0, 0, 5 * time.Minute})),
		}
	}
	return j
}

// lead replaces the leader by a new one, which subscribes.
func (w *world) lead() {
	w.l = Lead(w.s, place.Config{Seed: 1})
	w.l.Subscribed(w.now)
	w.questions = nil
	clear(w.offers)
}

// decide makes offers, and carries out a Decision. It reports whether there was anything
// to do.
func (w *world) decide() bool {
	for _, agent := range agents {
		if !w.cut[agent] {
			w.offer(agent)
		}
	}
	d := w.l.Decide(w.now)
	for _, e := range d.Maintain {
		w.apply(e)
	}
	w.wake, w.questions = d.Wake, append(w.questions, d.Questions...)
	if len(d.Events)+len(d.Maintain) == 0 {
		w.l.gained = true // so it examines all queues again
		if d := w.l.Decide(w.now); len(d.Launches) > 0 {
			w.Fatalf("a task was overlooked: %s", d.Launches[0].Tasks[0].Task.ID)
		}
	}
	var outcomes []Outcome
	for _, e := range d.Events {
		outcomes = append(outcomes, w.apply(e))
	}
	if d.Revive { // the master makes all offers again
		for agent := range w.offers {
			w.l.Rescind(agent)
		}
		clear(w.offers)
	}
	for _, l := range d.Launches {
		w.launch(l.Granted(outcomes))
	}
	for _, r := range d.Declines {
		delete(w.offers, r.Offer)
	}
	for _, k := range d.Kills {
		w.kill(k.Task)
	}
	if d.Reconcile != nil {
		w.reconcile(d.Reconcile)
	}
	return len(d.Maintain)+len(d.Events)+len(d.Kills) > 0 || d.Reconcile != nil || d.Revive
}

func (w *world) launch(l Launch) {
	room, has := w.offers[l.Agent]
	delete(w.offers, l.Agent)
	missed := w.missed()
	for _, t := range l.Tasks {
		if w.s.Drains[l.Agent] != nil {
			w.Fatalf("%s is launched on %s, which is drained", t.Task.ID, l.Agent)
		}
		if room -= t.Config.Job.Task.Limits().CPU; !has || room < 0 || t.Task.Agent != l.Agent {
			w.Fatalf("%s has no room for %s", l.Agent, t.Task.ID)
		}
		siblings, everywhere := 0, 0
		for _, other := range w.s.Tasks {
			if other.Job == t.Task.Job && other.Status.Active() && other.Agent == l.Agent {
				siblings++
				if w.s.Config(other).Job.Everywhere {
					everywhere++
				}
			}
		}
		if siblings > 2 || everywhere > 1 {
			w.Fatalf("%d tasks of %s are on %s", siblings, t.Task.Job, l.Agent)
		}
		if !missed {
			w.lives[t.Task.ID] = &life{agent: l.Agent, cpu: t.Config.Job.Task.Limits().CPU, status: TaskAssigned, stuck: w.missed()}
		}
	}
}

func (w *world) kill(id string) {
	switch l := w.lives[id]; {
	case w.missed():
	case l == nil:
		w.apply(Event{Reported: &Reported{Task: id, Status: TaskLost, Machine: true}})
	case w.cut[l.agent]:
		w.apply(Event{Reported: &Reported{Task: id, Status: TaskPartitioned}})
	case l.status.Active():
		l.turn(id, TaskKilled)
	}
}

func (w *world) reconcile(r *Reconcile) {
	for _, t := range r.Tasks {
		switch l := w.lives[t.ID]; {
		case w.missed():
		case l == nil:
			w.apply(Event{Reported: &Reported{Task: t.ID, Status: TaskLost, Machine: true}})
		case l.status == TaskAssigned && !w.cut[l.agent]: // the task is STAGING
			w.apply(Event{Reported: &Reported{Task: t.ID, Status: TaskAssigned, Agent: l.agent}})
		}
	}
	for _, agent := range agents {
		if r.All {
			w.tell(agent)
		}
	}
}

// tell makes the master report the tasks of an agent.
func (w *world) tell(agent string) {
	for _, id := range slices.Sorted(maps.Keys(w.lives)) {
		switch l := w.lives[id]; {
		case l.agent != agent || !l.status.Active() || w.missed():
		case w.cut[agent]:
			w.apply(Event{Reported: &Reported{Task: id, Status: TaskPartitioned}})
		case l.status != TaskAssigned:
			w.apply(Event{Reported: &Reported{Task: id, Status: l.status, Agent: agent}})
		}
	}
}

// part disconnects or reconnects an agent.
func (w *world) part(agent string, cut bool) {
	if w.cut[agent] != cut {
		w.cut[agent] = cut
		w.l.Rescind(agent)
		delete(w.offers, agent)
		w.tell(agent)
	}
}

// lose ends all tasks of an agent.
func (w *world) lose(agent string) {
	for _, id := range slices.Sorted(maps.Keys(w.lives)) {
		if l := w.lives[id]; l.agent == agent && l.status.Active() {
			l.turn(id, TaskLost)
		}
	}
	w.l.Rescind(agent)
	delete(w.offers, agent)
}

// some returns a random task for which the condition is true.
func (w *world) some(is func(*life) bool) (string, *life) {
	var found []string
	for _, id := range slices.Sorted(maps.Keys(w.lives)) {
		if is(w.lives[id]) {
			found = append(found, id)
		}
	}
	if len(found) == 0 {
		return "", nil
	}
	id := pick(w, "which", found)
	return id, w.lives[id]
}

// live changes the status of a random task as if by itself.
func (w *world) live() bool {
	id, l := w.some(func(l *life) bool {
		return !l.stuck && (l.status == TaskAssigned || l.status == TaskStarting || l.status == TaskRunning && (!w.calmly || l.unready))
	})
	switch {
	case l == nil:
	case l.status == TaskRunning && (l.unready || w.draw("a check fails", 3) == 0):
		l.unready = !l.unready
		l.turn(id, TaskRunning)
	default:
		l.unready = !w.calmly && w.draw("unready", 4) == 0
		l.turn(id, pick(w, "next", map[Status][]Status{
			TaskAssigned: {TaskStarting, TaskRunning},
			TaskStarting: {TaskRunning},
			TaskRunning:  {TaskFinished, TaskFailed, TaskKilled, TaskLost},
		}[l.status]))
	}
	return l != nil
}

func (l *life) turn(id string, status Status) {
	l.status = status
	r := Reported{Task: id, Status: status, Agent: l.agent, Machine: status == TaskLost}
	if status == TaskRunning {
		r.Ready = new(!l.unready)
	}
	l.words = append(l.words, r)
}

// hear delivers one update.
func (w *world) hear() bool {
	_, l := w.some(func(l *life) bool { return len(l.words) > 0 && !w.cut[l.agent] })
	if l != nil {
		r := w.s.ForLog(l.words[0])
		if !w.missed() { // otherwise the acknowledgement is lost, and the update comes again
			l.words = l.words[1:]
		}
		w.apply(Event{Reported: &r})
	}
	return l != nil
}

// soon returns the time in a minute, or that of the next timer if it is due before.
func (w *world) soon() time.Time {
	next := w.now.Add(time.Minute)
	if due, ok := w.s.Due(); ok && due.After(w.now) && due.Before(next) {
		return due
	}
	return next
}

// calm lets everything settle. It takes long enough for one more reconciliation of all
// tasks and its consequences.
func (w *world) calm() {
	w.calmly, w.roomy = true, true
	for _, agent := range agents {
		w.part(agent, false)
	}
	w.endDrains()
	for end := w.now.Add(2 * askEvery); w.now.Before(end); w.now = w.soon() {
		for key, job := range w.s.Jobs {
			if job.Update != nil {
				w.apply(Event{UpdateControlled: &UpdateControlled{Job: key, Action: Pulse}})
				w.apply(Event{UpdateControlled: &UpdateControlled{Job: key, Action: Resume}})
			}
		}
		w.rest()
	}
	for range 3 { // a run that has just begun finds offers a moment later
		w.rest()
		w.now = w.now.Add(5 * time.Second)
	}
}

// rest runs until nothing happens any more. Nothing fails meanwhile.
func (w *world) rest() {
	was := w.calmly
	w.calmly = true
	for step := 0; w.decide() || w.hear() || w.live() || w.coordinate(); step++ {
		if step > 10000 {
			w.Fatal("it does not come to rest")
		}
	}
	w.calmly = was
}

// compare compares the tasks that run with those that should run.
func (w *world) compare() {
	living := map[Slot]int{}
	for _, id := range slices.Sorted(maps.Keys(w.lives)) {
		if l := w.lives[id]; l.status.Active() && !l.stuck {
			t := w.s.Tasks[id]
			if t == nil {
				w.Fatalf("%s lives, and is forgotten", id)
			}
			if t.Number <= w.old[t.Slot()] {
				w.Fatalf("%s lives, and people had asked for a new one", id)
			}
			if t.Status == TaskRunning && !t.Serves() {
				w.Fatalf("%s is ready, and does not count", id)
			}
			living[t.Slot()]++
		}
	}
	for key, job := range w.s.Jobs {
		if job.Rolling != nil {
			w.Fatalf("the restart of %s does not end: %+v", key, job.Rolling)
		}
		w.overdue(job)
		w.covers(job)
		if job.Update != nil {
			w.Fatalf("the update of %s does not end: %+v", key, job.Update)
		}
	}
	for slot, inst := range w.s.Instances {
		want := 0
		if inst.Wanted == Runs {
			want = 1
		}
		if t := w.s.Tasks[inst.Task]; want == 1 && t.Status == TaskPending && w.s.Config(t).Job.Everywhere && !w.s.Jobs[t.Job].everywhere() {
			want = 0 // an update was aborted that had more instances than machines
		}
		if living[slot] != want {
			w.Fatalf("%d tasks of %s live, and it is %s: %s", living[slot], slot, inst.Wanted, fmt.Sprint(w.s.Tasks[inst.Task]))
		}
		delete(living, slot)
	}
	if len(living) > 0 {
		w.Fatalf("tasks live of instances that are no more: %v", living)
	}
}
