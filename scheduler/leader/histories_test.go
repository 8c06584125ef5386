package leader

import (
	"cmp"
	"encoding/json"
	"errors"
	"flag"
	"fmt"
	"maps"
	"reflect"
	"runtime/debug"
	"slices"
	"strconv"
	"strings"
	"testing"

	"github.com/dewarhq/dewar/scheduler/fsm"
	"github.com/dewarhq/dewar/scheduler/place"
	"github.com/dewarhq/dewar/scheduler/query"
	"github.com/dewarhq/dewar/test/support/capacity"
	"github.com/dewarhq/dewar/test/support/needs"
	"github.com/dewarhq/dewar/test/support/soak"
)

var (
	firstSeed    = flag.Uint64("seed", 0, "start TestLongHistories with the history of this `seed`")
	historyCount = flag.Int("histories", 0, "run `N` histories in TestLongHistories")
)

// Apply handles every event in every state, in each format and across upgrades. A panic, or a
// state that Load rejects, would stop every node at every start.
func TestLongHistories(t *testing.T) {
	needs.Time(t)
	const eventsPerHistory = 400
	used := map[string]bool{}
	var accepted []fsm.Event
	for i := range cmp.Or(*historyCount, soak.Times(t, 100)) {
		n := *firstSeed + uint64(i)
		seeds := make([]uint64, eventsPerHistory)
		for i := range seeds {
			seeds[i] = fsm.SplitMix64(n<<32 | uint64(i))
		}
		h, err := runHistory(n, seeds, used)
		if err != nil {
			h, err := runHistory(n, shrinkHistory(n, seeds), used)
			t.Fatalf("-seed %d -histories 1 (final format %d):\n%s%v", n, h.state.Format, describeEvents(h.accepted), err)
		}
		if h.state.Format == fsm.Format && !h.hasStorage {
			accepted = append(accepted, h.accepted...)
		}
	}
	if *firstSeed == 0 && *historyCount == 0 { // another selection may lack a rare event
		checkAllGenerated(t, used)
		checkMostlyOrdinary(t, accepted)
	}
}

// checkMostlyOrdinary checks that special requests do not displace those that users make every day.
func checkMostlyOrdinary(t *testing.T, events []fsm.Event) {
	var updates, specialUpdates, jobs, oneOffs int
	for _, e := range events {
		if u := e.Updated; u != nil {
			updates++
			if u.RevertsTo != 0 || u.Undo || u.Empty {
				specialUpdates++
			}
		}
		if e.Created != nil {
			jobs++
			if e.Created.OneOff != "" {
				oneOffs++
			}
		}
	}
	t.Logf("%d of %d updates are reverts, undos or empty; %d of %d jobs are one-off jobs", specialUpdates, updates, oneOffs, jobs)
	if 3*specialUpdates > updates || 5*oneOffs > jobs {
		t.Error("want at most a third of such updates, and a fifth of such jobs")
	}
}

// checkAllGenerated checks that used has every field and kind of event.
func checkAllGenerated(t *testing.T, used map[string]bool) {
	for _, name := range eventFields(reflect.TypeFor[fsm.Event]()) {
		if !used[name] {
			t.Errorf("no event had %s: add it to the generator", name)
		}
	}
	for field := range reflect.TypeFor[fsm.Event]().Fields() {
		if kind, _, _ := strings.Cut(field.Tag.Get("json"), ","); isCoreType(field.Type) && !used[kind] {
			t.Errorf("no %s event was accepted", kind)
		}
	}
}

// history applies generated events, and those of a leader, and checks the state after each.
type history struct {
	*generator
	leader   *Leader
	follower *fsm.State // has no leader, gets encoded events, and is sometimes loaded from a snapshot
	accepted []fsm.Event
	used     map[string]bool // fields that were set in events, as in eventFields, and the kinds of accepted events

	hasStorage bool // whether it has events of volumes
}

// runHistory runs history number n with one step for each seed.
func runHistory(n uint64, seeds []uint64, used map[string]bool) (h *history, err error) {
	formats := [][2]int{{1, 2}, {1, fsm.Format}, {3, 3}, {2, fsm.Format}, {fsm.Format, fsm.Format}, {3, fsm.Format}, {4 + int(n/8%5), fsm.Format}, {fsm.Format, fsm.Format}}[n%8]
	h = &history{generator: newGenerator(n, formats[0], formats[1]), follower: &fsm.State{Format: formats[0]}, used: used, hasStorage: n%8 >= 6}
	defer func() {
		if p := recover(); p != nil {
			err = fmt.Errorf("panic: %v\n%s", p, debug.Stack())
		}
	}()
	if n%8 == 5 {
		if err := h.startWithMove(); err != nil {
			return h, err
		}
	}
	for _, seed := range seeds {
		if err := h.step(seed); err != nil {
			return h, err
		}
	}
	return h, h.reloadFollower()
}

// shrinkHistory removes as many seeds as possible from a history that fails.
func shrinkHistory(n uint64, seeds []uint64) []uint64 {
	for _, size := range []int{128, 64, 32, 16, 8, 4, 2, 1, 3, 2, 1, 1} {
		for at := len(seeds) - size; at >= 0; at -= size {
			shorter := slices.Concat(seeds[:at], seeds[at+size:])
			if _, err := runHistory(n, shorter, map[string]bool{}); err != nil {
				seeds = shorter
			}
		}
	}
	return seeds
}

// nextEvent is generator.next with the fields and events of formats after 2.
func (h *history) nextEvent(seed uint64) fsm.Event {
	e := h.next(seed)
	if h.oneIn(8) {
		h.fillNewFields(reflect.ValueOf(&e).Elem(), false)
	} else if e.Restarted != nil {
		e.Restarted.FollowsHealth = h.state.Format >= fsm.PacedFormat // as the API sets it
	}
	h.addRestartOptions(&e)
	h.addRevertOrRemoval(&e)
	h.addVolumes(&e)
	h.addPacing(&e)
	h.addIdentities(&e)
	h.addDeploymentFinish(&e)
	h.addKeyReuse(&e)
	return e
}

// addKeyReuse sometimes replaces an event with the next step in reusing the key of a job: the job is
// stopped, its tasks expire, and a job of any kind is submitted. Chance alone rarely gets that far.
func (h *history) addKeyReuse(e *fsm.Event) {
	g := h.generator
	job := h.state.Jobs[oneOf(g, g.jobs...)]
	if job == nil || h.state.Format < fsm.ExpiredJobFormat || g.oneIn(2) {
		return
	}
	switch {
	case h.state.IsExpired(job):
		*e = fsm.Event{At: e.At, Updated: &fsm.Updated{Job: g.job(job.Key), Instances: oneOf(g, nil, []int{0})}}
	case h.state.IsIdle(job) && !job.Scheduled() && job.Update == nil:
		g.now = g.now.Add(fsm.MaxHistoryAge)
		*e = fsm.Event{At: g.now, Woken: &fsm.Woken{}}
	case g.oneIn(60), job.Scheduled() && g.oneIn(10):
		*e = fsm.Event{At: e.At, Killed: &fsm.Killed{Job: job.Key}}
	}
}

// addDeploymentFinish sometimes replaces an event with the end of a deployment, whose jobs need not exist.
func (h *history) addDeploymentFinish(e *fsm.Event) {
	e.DeploymentFinished = nil
	if h.state.Format >= fsm.DeploymentFormat && h.oneIn(40) {
		jobs := []fsm.JobRevision{{Job: oneOf(h.generator, h.jobs...), Revision: h.intN(8)}, {Job: oneOf(h.generator, h.jobs...), Revision: h.intN(8)}}
		*e = fsm.Event{At: e.At, DeploymentFinished: &fsm.DeploymentFinished{Jobs: jobs}}
	}
}

// addIdentities lets a report name the directories of all volumes, also those of other tasks.
func (h *history) addIdentities(e *fsm.Event) {
	const identityFormat = 5
	if h.state.Format < identityFormat || e.Reported == nil || !h.oneIn(3) {
		return
	}
	identity := oneOf(h.generator, "1-100.0", "2-200.0")
	e.Reported.Identities = map[string]string{"unknown": identity}
	for id := range h.state.Volumes {
		e.Reported.Identities[id] = identity
	}
}

func (h *history) step(seed uint64) error {
	if err := h.apply(h.nextEvent(seed)); err != nil {
		return err
	}
	if h.hasStorage && h.oneIn(100) {
		fsm.MarkRestored(h.state, h.now)
		fsm.MarkRestored(h.follower, h.now)
		h.leader = nil // a restore ends its term
	}
	if h.oneIn(100) {
		if err := h.reloadFollower(); err != nil {
			return err
		}
	}
	if h.state.Format < fsm.LastReleaseFormat { // such a log is only replayed
		return nil
	}
	if h.leader == nil || h.oneIn(40) {
		h.leader = New(h.state, place.Config{Seed: 1})
		h.leader.Subscribed(h.now)
	}
	if h.oneIn(2) {
		return nil
	}
	return h.decide(seed)
}

// decide asks the leader for a decision, and sometimes applies it.
func (h *history) decide(seed uint64) error {
	agent := oneOf(h.generator, generatedAgents...)
	offer := offerOf(fmt.Sprint(seed), []string{agent, fmt.Sprint(h.intN(4))})
	offer.Agent.Host = agent
	h.leader.Offer(h.now, offer)
	h.disturbAgent()
	d := h.leader.Decide(h.now)
	if err := checkEarmarkCache(h.leader, h.now); err != nil {
		return err
	}
	if err := checkShortlists(h.leader, h.now); err != nil {
		return err
	}
	if d.ReadInventory {
		h.sendInventory()
	}
	if h.oneIn(4) {
		for _, e := range slices.Concat(d.Maintain, d.Events) {
			if err := h.apply(e); err != nil {
				return err
			}
		}
	}
	for _, key := range h.jobs { // what the API asks
		h.leader.WaitCauses(h.now, key)
		query.ExplainMissingHosts(h.state, key)
	}
	if t := h.task(func(t *fsm.Task) bool { return t.Status == fsm.TaskPending }); t != nil {
		h.leader.ExplainPending(h.now, t)
		CountPreemptible(h.state, t, h.now, nil)
	}
	h.state.ChargedQuotas()
	return nil
}

// sendInventory responds to the leader's request with agents that are empty or full, or with an error.
func (h *history) sendInventory() {
	if h.oneIn(5) {
		h.leader.HandleInventory(h.now, h.now, place.Inventory{}, errors.New("permission denied"))
		return
	}
	response := capacity.Unlimited(h.state)
	if h.oneIn(2) {
		for i := range response.Agents {
			response.Agents[i].Free = place.Resources{}
		}
	}
	h.leader.HandleInventory(h.now, h.now, response, nil)
}

func (h *history) apply(e fsm.Event) error {
	if e.Upgraded == nil && e.Needs() > h.state.Format {
		return nil // the store rejects it
	}
	data, err := json.Marshal(e)
	if err != nil {
		return err
	}
	var decoded fsm.Event
	if err := fsm.UnmarshalStrict(data, &decoded); err != nil {
		return err
	}
	before, rewinds := h.state.Copy(), h.state.IsAheadOf(e.At)
	h.accepted = append(h.accepted, e) // before Apply, which may panic
	markFields(reflect.ValueOf(e), h.used)
	outcome := applyTo(h.state, h.leader, e)
	h.follower.Apply(decoded)
	switch {
	case outcome.Rejection == nil && !outcome.Duplicate:
		h.used[e.Kind()] = true
	case rewinds: // also for a rejected event
	case !sameRecords(before, h.state):
		return errors.New("a rejected event changed the state")
	default:
		h.accepted = h.accepted[:len(h.accepted)-1]
	}
	if err := checkInvariants(h.state); err != nil {
		return err
	}
	return errors.Join(checkAbsent(h.state), checkVolumesKept(before, h.state, &e))
}

func sameRecords(a, b *fsm.State) bool {
	return maps.Equal(a.Jobs, b.Jobs) && maps.Equal(a.Instances, b.Instances) && maps.Equal(a.Tasks, b.Tasks) &&
		maps.Equal(a.Agents, b.Agents) && maps.Equal(a.Drains, b.Drains) && maps.Equal(a.Quotas, b.Quotas) &&
		maps.Equal(a.Volumes, b.Volumes) && maps.Equal(a.Abandoned, b.Abandoned) && a.Restored == b.Restored
}

// checkAbsent checks that, from format 3 on, an update leaves absent instances only in a job with
// instances: all, because nothing would start those of another job again.
func checkAbsent(s *fsm.State) error {
	for slot, inst := range s.Instances {
		if job := s.Jobs[slot.Job]; s.Format >= 3 && inst.Wanted == fsm.Absent && slot.Instance < job.Size && job.Update == nil && !job.RunsEverywhere() {
			return fmt.Errorf("instance %s is absent, but its job has a fixed number of instances", slot)
		}
	}
	return nil
}

// reloadFollower compares the follower with the leader's state, and loads it from a snapshot.
func (h *history) reloadFollower() error {
	want := stateText(h.state)
	if got := stateText(h.follower); got != want {
		return fmt.Errorf("the follower has diverged:\n%s\nthe leader has:\n%s", got, want)
	}
	loaded, err := fsm.Load(roundTripRecords(h.state))
	if err != nil {
		return err
	}
	if got := stateText(loaded); got != want {
		return fmt.Errorf("a snapshot was loaded as:\n%s\nwant:\n%s", got, want)
	}
	h.follower = loaded
	return nil
}

// fillNewFields gives random values to the fields of formats after 2, which generator cannot
// know. If fill is set, v is part of such a field. It sets most of them, so few events may get it.
func (h *history) fillNewFields(v reflect.Value, fill bool) {
	switch kind := v.Kind(); {
	case fill && h.oneIn(3):
	case kind == reflect.Pointer:
		if fill {
			v.Set(reflect.New(v.Type().Elem()))
		}
		if !v.IsNil() {
			h.fillNewFields(v.Elem(), fill)
		}
	case v.Type() == reflect.TypeOf(h.now):
		if fill {
			v.Set(reflect.ValueOf(h.now))
		}
	case kind == reflect.Struct:
		for field, value := range v.Fields() {
			since, _ := strconv.Atoi(field.Tag.Get("since")) // 0 without the tag
			if field.IsExported() && since <= h.state.Format && (fill || since > 2 || isCoreType(field.Type)) {
				h.fillNewFields(value, fill || since > 2)
			}
		}
	case !fill:
	case kind == reflect.Bool:
		v.SetBool(true)
	case kind == reflect.String:
		v.SetString(oneOf(h.generator, "p", "q"))
	case v.CanInt():
		v.SetInt(int64(h.intN(4)))
	case v.CanUint():
		v.SetUint(uint64(h.intN(4)))
	case kind == reflect.Slice:
		v.Set(reflect.MakeSlice(v.Type(), 1, 1))
		h.fillNewFields(v.Index(0), true)
	}
}

// isCoreType reports whether t is a struct of this package, or a pointer to one.
func isCoreType(t reflect.Type) bool {
	if t.Kind() == reflect.Pointer {
		t = t.Elem()
	}
	return t.Kind() == reflect.Struct && t.PkgPath() == reflect.TypeFor[fsm.Event]().PkgPath()
}

// eventFields returns the names, such as "Scaled.Copies", of the fields of a struct and of this
// package's structs in it.
func eventFields(t reflect.Type) (names []string) {
	if t.Kind() == reflect.Pointer {
		t = t.Elem()
	}
	for field := range t.Fields() {
		names = append(names, t.Name()+"."+field.Name)
		if isCoreType(field.Type) {
			names = append(names, eventFields(field.Type)...)
		}
	}
	return names
}

// markFields adds to used the eventFields that are set in v.
func markFields(v reflect.Value, used map[string]bool) {
	v = reflect.Indirect(v)
	for field, value := range v.Fields() {
		if value.IsZero() {
			continue
		}
		used[v.Type().Name()+"."+field.Name] = true
		if isCoreType(field.Type) {
			markFields(value, used)
		}
	}
}

// roundTripRecords returns the records of a state after they were encoded and decoded as JSON.
func roundTripRecords(s *fsm.State) func(func(fsm.Record, error) bool) {
	return func(yield func(fsm.Record, error) bool) {
		for r := range s.Records() {
			data, err := json.Marshal(r)
			if err != nil {
				panic(err)
			}
			var decoded fsm.Record
			if err := json.Unmarshal(data, &decoded); !yield(decoded, err) {
				return
			}
		}
	}
}

func stateText(s *fsm.State) string {
	var lines []byte
	for r := range s.Records() {
		data, err := json.Marshal(r)
		must(err)
		lines = append(append(lines, data...), '\n')
	}
	return string(lines)
}
