package supervisor

import (
	"path/filepath"
	"slices"
	"sync/atomic"
	"time"

	"github.com/dewarhq/dewar/healthcheck"
	"github.com/dewarhq/dewar/healthcheck/judge"
	"github.com/dewarhq/dewar/healthcheck/watch"
	"github.com/dewarhq/dewar/sandbox/cgroup"
	"github.com/dewarhq/dewar/supervisor/journal"
	"github.com/dewarhq/dewar/supervisor/machine"
	"github.com/dewarhq/dewar/task"
)

// healthChecks are the health checks that are being asked. In a task without checks there
// is no watch.
type healthChecks struct {
	drivenTask
	askers    *askers
	watch     *watch.Watch // nil until something is to be asked
	asked     map[machine.CheckID]*asked
	due       []machine.CheckID    // checks with new answers
	pressures map[string]*pressure // by process
	seen      uint64               // the last result of machine.AskingChanged
}

// asked is a check of one run that is being asked.
type asked struct {
	machine.Asked
	snoozed atomic.Bool
	answers []machine.Answer // not recorded yet
}

// answered returns the watch's notifications of answers, or nil if nothing is being asked.
func (h *healthChecks) answered() <-chan struct{} {
	if h.watch == nil {
		return nil
	}
	return h.watch.Ready()
}

// follow starts and ends checks, so that exactly those that the machine wants are asked.
func (h *healthChecks) follow() {
	seen := h.machine.AskingChanged()
	if seen == h.seen {
		return
	}
	h.seen = seen
	wanted := make(map[machine.CheckID]bool)
	var questions []watch.Question
	for _, a := range h.machine.Asking() {
		wanted[a.CheckID] = true
		if q := h.asked[a.CheckID]; q != nil && q.Run == a.Run {
			q.snoozed.Store(a.Snoozed)
			continue
		}
		questions = append(questions, h.question(a))
	}
	for id := range h.asked {
		if !wanted[id] {
			delete(h.asked, id)
			h.watch.Drop(id.Process, id.Check)
		}
	}
	if len(questions) > 0 {
		if h.watch == nil {
			h.watch = watch.New(h.launch.ID)
		}
		h.watch.Add(questions...)
	}
}

// question returns how to ask a check about the run that the machine names.
func (h *healthChecks) question(a machine.Asked) watch.Question {
	q := &asked{Asked: a}
	q.snoozed.Store(a.Snoozed)
	h.asked[a.CheckID] = q
	check := h.launch.check(a.CheckID)
	asker, err := h.askers.ofCheck(task.RunID{Process: a.Process, Run: a.Run}, check)
	if err != nil {
		asker = fixedAnswer{healthcheck.Answer{Outcome: judge.Misconfigured, Reason: err.Error()}}
	}
	return watch.Question{
		Process: a.Process, Check: a.Check, Run: a.Run,
		Interval: time.Duration(check.Interval), Timeout: time.Duration(check.Timeout),
		Asker: &fairAsker{
			Asker: asker, snoozed: &q.snoozed, snoozeFile: filepath.Join(h.launch.dir.Sandbox(), snoozeName),
			pressure: h.pressureOn(a.Process), silence: check.Notify != nil || check.File != nil,
		},
	}
}

// pressureOn returns the pressure on the control groups that a check's target depends
// on: the leaf of its process, or with "" all groups of the task.
func (h *healthChecks) pressureOn(process string) *pressure {
	tree := h.askers.cgroups()
	if tree == nil {
		return &pressure{}
	}
	if s := h.pressures[process]; s != nil {
		return s
	}
	s := &pressure{groups: []cgroup.Group{tree.Process(process)}}
	if process == "" {
		s.groups = []cgroup.Group{tree.Task()}
		for i := range h.launch.Task.Processes {
			s.groups = append(s.groups, tree.Process(h.launch.Task.Processes[i].Name))
		}
	}
	h.pressures[process] = s
	return s
}

// collect takes new answers from the watch, and notes which checks they belong to.
func (h *healthChecks) collect() {
	told, errs := h.watch.Take()
	for _, err := range errs {
		h.config.log("%v", err)
	}
	for _, t := range told {
		id := machine.CheckID{Process: t.Process, Check: t.Check}
		q := h.asked[id]
		if q == nil || q.Run != t.Run {
			continue
		}
		q.gather(machine.Answer{
			At: machine.Instant{Boot: t.Boot, Wall: t.At.UnixNano()}, Outcome: t.Answer.Outcome,
			Phase: string(t.Answer.Phase), Reason: t.Answer.Reason, Excerpt: t.Answer.Excerpt, Code: t.Answer.Code, Latency: int64(t.Answer.Latency), Missed: t.Missed,
		})
		if !slices.Contains(h.due, id) {
			h.due = append(h.due, id)
		}
	}
}

// mostGathered bounds how many answers of a check wait for room on a full disk. Older
// ones are dropped.
const mostGathered = 1000

func (q *asked) gather(a machine.Answer) {
	q.answers = append(q.answers, a)
	if extra := len(q.answers) - mostGathered; extra > 0 {
		q.answers = slices.Delete(q.answers, 0, extra)
	}
}

// mostTold is how many answers a record has at most. The machine keeps as many of each
// check.
const mostTold = 20

// takeDue returns the checks that have new answers.
func (h *healthChecks) takeDue() []machine.CheckID {
	due := h.due
	h.due = nil
	return due
}

// toRecord returns the record of a check's new answers, if the machine wants to have
// one, and where it may be written: a verdict that stops something also in the journal's
// reserve. All other answers wait while the disk is full.
func (h *healthChecks) toRecord(id machine.CheckID) (r machine.Answered, space journal.Space, ok bool) {
	q := h.asked[id]
	if q == nil {
		return r, space, false
	}
	if r, ok = h.machine.Consider(id, q.Run, q.answers...); !ok {
		return r, space, false
	}
	space, most := journal.Ordinary, mostTold
	if h.fatal(&r) {
		space = journal.Reserve
	} else if h.machine.Full() {
		return r, space, false
	}
	if h.machine.Full() {
		most = 1 // leave room in the reserve for the verdicts of all checks
	}
	r.Answers = r.Answers[max(0, len(r.Answers)-most):]
	return r, space, true
}

// fatal reports whether answers lead to a stop, or to the end of the task.
func (h *healthChecks) fatal(r *machine.Answered) bool {
	return r.State.Verdict == judge.Unhealthy &&
		(h.launch.check(r.CheckID).Action != task.NoAction || r.Answers[len(r.Answers)-1].Outcome == judge.Misconfigured)
}

// recorded forgets the answers of a check that are in the journal now.
func (h *healthChecks) recorded(id machine.CheckID) { h.asked[id].answers = nil }

// close ends all checks.
func (h *healthChecks) close() {
	if h.watch != nil && !h.watch.Stop() {
		h.config.log("a check that was being asked goes on to its deadline")
	}
}
