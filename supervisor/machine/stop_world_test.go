package machine

import (
	"fmt"
	"math/rand/v2"
	"strings"
	"testing"
	"time"

	"github.com/dewarhq/dewar/healthcheck/judge"
	"github.com/dewarhq/dewar/task"
	"github.com/dewarhq/dewar/task/health"
)

// The journals of TestStopsOfOldRelease belong to the worlds of their seeds, so a seed must keep its world.

// stopWorld runs a random task until it has finished. The graph, the behavior of the processes and
// the users' requests all follow from a seed, so the world can continue from any part of a journal.
// Unlike in type world, the supervisor is never late, and SIGKILL acts at once.
type stopWorld struct {
	t    *testing.T
	seed uint64

	task      task.Task
	behaviors map[string]behavior
	requests  map[int64][]Record // by second
	grantAt   int64              // boot time from which the scheduler permits restarts

	m        *Machine
	now      int64
	journal  []Entry
	buffered map[CheckID][]ProbeResult
}

// behavior describes the runs of a process. Durations are in nanoseconds.
type behavior struct {
	lifetime     int64 // until it exits by itself
	status       int   // of that exit
	outOfMemory  bool  // that exit follows an OOM kill
	hookTime     int64 // until its pre_stop exits
	afterHook    int64 // from the beginning of its pre_stop to its own exit
	afterSignal  int64 // from the stop signal to its exit
	orphans      int
	orphanTime   int64 // from the stop signal to the exit of its orphans
	failsCheckAt int64 // boot time; the check passes in later runs
}

const (
	oneSecond = int64(time.Second)
	forever   = 1000 * oneSecond
)

func newStopWorld(t *testing.T, seed uint64) *stopWorld {
	r := rand.New(rand.NewPCG(seed, 0))
	w := &stopWorld{
		t: t, seed: seed, now: oneSecond,
		behaviors: make(map[string]behavior),
		requests:  make(map[int64][]Record),
		buffered:  make(map[CheckID][]ProbeResult),
		grantAt:   int64(randomSeconds(r, 15)),
		task:      task.Task{Name: "t", OOM: task.OOMTask, FinalizationWait: randomSeconds(r, 20)},
	}
	if r.IntN(4) == 0 {
		w.task.Lifecycle = &task.Lifecycle{HTTP: &task.HTTPLifecycle{ShutdownEndpoint: "/quit", ShutdownWait: randomSeconds(r, 5)}}
	}
	for range 2 + r.IntN(6) {
		w.addProcess(r)
	}
	report := task.DefaultProcess()
	report.Name = "report"
	report.Final = true
	w.task.Processes = append(w.task.Processes, report)
	w.behaviors[report.Name] = behavior{status: 1, outOfMemory: r.IntN(2) == 0}
	for range 2 {
		w.addRequest(10+r.Int64N(20), KillRequested{Grace: randomSeconds(r, 30)})
	}
	w.m = NewForLaunch(&task.Launch{Task: w.task, RestartBudgetTimeout: task.Duration(forever)})
	return w
}

// randomSeconds returns between one and limit seconds.
func randomSeconds(r *rand.Rand, limit int64) task.Duration {
	return task.Duration((1 + r.Int64N(limit)) * oneSecond)
}

// randomDelay returns less than limit seconds, or in half of the cases forever.
func randomDelay(r *rand.Rand, limit int64) int64 {
	if r.IntN(2) == 0 {
		return forever
	}
	return r.Int64N(limit * oneSecond)
}

// addProcess adds a server or a step, and requests that concern it.
func (w *stopWorld) addProcess(r *rand.Rand) {
	p := task.DefaultProcess()
	p.Name = fmt.Sprint("p", len(w.task.Processes))
	p.Daemon = r.IntN(3) > 0
	p.MaxFailures = 0
	p.Leave = r.IntN(5) == 0
	p.StopTimeout = randomSeconds(r, 20)
	if r.IntN(2) == 0 {
		p.PreStop = &task.PreStop{Cmdline: "bye", Timeout: randomSeconds(r, 5)}
	}
	for _, from := range w.task.Processes {
		switch {
		case r.IntN(2) == 0:
		case from.Daemon:
			p.After = append(p.After, task.Edge{Process: from.Name, When: task.WhenStarted})
		default:
			p.After = append(p.After, task.Edge{Process: from.Name, When: task.WhenSuccess})
		}
	}
	b := behavior{
		lifetime:     r.Int64N(oneSecond),
		hookTime:     randomDelay(r, 3),
		afterHook:    randomDelay(r, 3),
		afterSignal:  randomDelay(r, 10),
		orphans:      r.IntN(2),
		orphanTime:   randomDelay(r, 10),
		failsCheckAt: randomDelay(r, 10),
	}
	if p.Daemon {
		b.lifetime = randomDelay(r, 50)
		b.status = r.IntN(2)
		b.outOfMemory = r.IntN(2) == 0
		check := task.DefaultCheck()
		check.Name = "live"
		check.Action = task.Restart
		check.InitialInterval = 0
		p.Checks = []task.Check{check}
	}
	w.task.Processes = append(w.task.Processes, p)
	w.behaviors[p.Name] = b
	w.addRequest(r.Int64N(60), StopRequested{Process: p.Name})
	w.addRequest(r.Int64N(60), RestartRequested{Process: p.Name})
	w.addRequest(r.Int64N(20), Snoozed{Process: p.Name, Until: Instant{Boot: 20 * oneSecond}})
}

func (w *stopWorld) addRequest(second int64, r Record) {
	w.requests[second] = append(w.requests[second], r)
}

func (w *stopWorld) instant() Instant { return Instant{Boot: w.now, Wall: w.now} }

func (w *stopWorld) fatalf(format string, args ...any) {
	w.t.Helper()
	w.t.Fatalf("seed %d: %s\n%s", w.seed, fmt.Sprintf(format, args...), strings.Join(w.payloads(), "\n"))
}

func (w *stopWorld) write(r Record) {
	if err := w.m.Apply(w.instant(), r); err != nil {
		w.fatalf("%v", err)
	}
	w.journal = append(w.journal, Entry{w.m.Seq(), w.instant(), r})
}

func (w *stopWorld) payloads() []string {
	var payloads []string
	for _, e := range w.journal {
		payloads = append(payloads, string(Encode(e.Seq, e.At, e.Record)))
	}
	return payloads
}

// run replays the beginning of a journal, which may be empty, and continues until the task's end.
func (w *stopWorld) run(payloads []string) *stopWorld {
	for _, payload := range payloads {
		e, err := Decode([]byte(payload))
		if err != nil {
			w.fatalf("%v", err)
		}
		w.now = e.At.Boot
		w.write(e.Record)
	}
	if len(payloads) == 0 {
		w.write(Created{Format: JournalFormat})
	}
	for w.settle(); !w.m.TaskState.IsTerminal(); w.settle() {
		if w.now > forever {
			w.fatalf("the task does not finish")
		}
		w.advance()
	}
	return w
}

func (w *stopWorld) settle() {
	for decisions := w.m.Decide(w.instant()); len(decisions) > 0; decisions = w.m.Decide(w.instant()) {
		for _, d := range decisions {
			w.write(d.Record)
		}
	}
}

// advance moves the clock to the next event, and performs it.
func (w *stopWorld) advance() {
	next := (w.now/oneSecond + 1) * oneSecond
	perform := w.tick
	schedule := func(at int64, event func()) {
		if at < next {
			next = at
			perform = event
		}
	}
	if deadline, ok := w.m.Deadline(); ok {
		schedule(deadline, func() {})
	}
	for _, id := range w.m.Live() {
		w.scheduleRun(id, schedule)
	}
	for _, id := range w.m.Orphans() {
		exit := func() { w.write(OrphansExited{id}) }
		if run, _ := w.m.Run(id); run.OrphanKill != "" {
			schedule(w.now, exit)
		} else if run.OrphanStop != nil {
			schedule(run.OrphanStop.At.Boot+w.behaviors[id.Process].orphanTime, exit)
		}
	}
	if w.m.Clearing && len(w.m.Live()) == 0 {
		schedule(w.now, func() { w.write(Cleared{}) })
	}
	w.now = max(w.now, next)
	perform()
}

// scheduleRun schedules what may happen next to a live run.
func (w *stopWorld) scheduleRun(id task.RunID, schedule func(at int64, event func())) {
	run, _ := w.m.Run(id)
	b := w.behaviors[id.Process]
	exitAt := func(at int64, e Exit) {
		e.RunID = id
		schedule(at, func() { w.write(w.m.ExitRecord(w.instant(), e)) })
	}
	if run.Kill != "" || w.m.Clearing {
		exitAt(w.now, Exit{Signal: 9, Signals: []int{9}})
		return
	}
	if run.State == Forked {
		schedule(w.now, func() { w.write(Started{RunID: id, Pid: 1}) })
		return
	}
	exit := Exit{Exit: &b.status, Orphans: b.orphans}
	if run.Stop != nil {
		exit.Signals = []int{15}
		exitAt(run.Stop.At.Boot+b.afterSignal, exit)
	}
	if run.PreStop != nil && !run.PreStop.Completed {
		exitAt(run.PreStop.At.Boot+b.afterHook, exit)
		schedule(run.PreStop.At.Boot+b.hookTime, func() { w.write(PreStopped{RunID: id}) })
	}
	if b.outOfMemory {
		exit.OOM = &OOM{Kills: 1}
	}
	exitAt(run.Forked.Boot+b.lifetime, exit)
}

// tick delivers the requests, the probes' results and the scheduler's reply of one second.
func (w *stopWorld) tick() {
	for _, r := range w.requests[w.now/oneSecond] {
		if d, err := w.m.HandleRequest(r); err == nil {
			w.write(d.Record)
			w.settle()
		}
	}
	for _, check := range w.m.ActiveChecks() {
		w.probe(check)
	}
	if p := w.m.Permission; p != nil && w.now >= w.grantAt {
		if r, ok := w.m.HandleRestartReply(w.instant(), health.RestartReply{Request: p.ID, GrantUntilAge: time.Hour}); ok {
			w.write(r)
		}
	}
}

func (w *stopWorld) probe(check ActiveCheck) {
	result := ProbeResult{At: w.instant(), Outcome: judge.OK}
	switch {
	case check.Run > 0:
		delete(w.buffered, check.CheckID) // they may be from an earlier run
	case w.now >= w.behaviors[check.Process].failsCheckAt:
		result.Outcome = judge.Fail
	}
	if check.Snoozed {
		result.Outcome = judge.Snoozed
	}
	w.buffered[check.CheckID] = append(w.buffered[check.CheckID], result)
	if r, ok := w.m.EvaluateResults(check.CheckID, check.Run, w.buffered[check.CheckID]...); ok {
		delete(w.buffered, check.CheckID)
		w.write(r)
	}
}
