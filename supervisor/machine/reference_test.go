package machine

import (
	"github.com/dewarhq/dewar/task"
)

// reference is a second implementation of the machine, slow and simple. For every question
// it reads all records from the first, keeps no counters and no sets, and evaluates each
// rule on all the data. The property tests compare the machine with it.
type reference struct {
	task  task.Task
	edges [][]task.Edge
	full  bool

	procs    map[string]*refProcess
	phase    TaskState
	boot     string
	epoch    int // number of earlier boots
	kill     *KillRequested
	budget   moment
	result   TaskState
	clearing bool
	cleared  bool
	swept    bool

	calls     []refCall
	hooksDone bool

	taskHealth    refHealth
	failedByCheck bool // a verdict ends the task
	snoozes       []Snoozed

	paused    bool
	last      int64 // boot time of the last record
	overLimit bool  // over its disk limit, denied, or out of memory with oom: task
}

// moment is a boot time in one of several boots.
type moment struct {
	epoch int
	boot  int64
}

func (m moment) passed(epoch int, now int64) bool { return m.epoch < epoch || m.boot <= now }

func (m moment) before(o moment) bool {
	return m.epoch < o.epoch || m.epoch == o.epoch && m.boot < o.boot
}

type refProcess struct {
	def      task.Process
	edges    []task.Edge
	runs     []*refRun
	failures int
	retired  string // "finished", "failed"
	held     bool
	again    bool
	waived   bool // a user's request has removed the floor
	doubled  int
}

type refRun struct {
	epoch           int
	forked          int64
	started         *int64
	ready           bool
	preStopDeadline *moment // deadline of its pre_stop; earlier if that has ended
	stop            *moment
	stopCause       Cause
	wanted          bool // a user wants the next one
	killed          bool
	cause           Cause // of its pre_stop
	notReady        bool
	end             *Ended
	ended           moment
	orphans         int
	leftStop        *moment
	leftKill        bool
	pausedFor       int64 // how long it was paused or could not become healthy

	refHealth
	wasHealthy     bool
	dependencyLost bool // an edge with on_lost: restart was lost
}

func (p *refProcess) last() *refRun {
	if len(p.runs) == 0 {
		return nil
	}
	return p.runs[len(p.runs)-1]
}

func (p *refProcess) live() *refRun {
	if r := p.last(); r != nil && r.end == nil {
		return r
	}
	return nil
}

func newReference(t task.Task, entries []Entry, full bool) *reference {
	r := &reference{task: t, edges: t.Edges(), full: full, procs: make(map[string]*refProcess)}
	for i, def := range t.Processes {
		r.procs[def.Name] = &refProcess{def: def, edges: r.edges[i]}
	}
	for _, e := range entries {
		r.advance(e.At.Boot)
		r.read(e.At.Boot, e.Record)
		r.latchState()
	}
	return r
}

func (r *reference) read(at int64, rec Record) {
	switch rec := rec.(type) {
	case Created:
		r.phase = Active
	case Attached:
		r.takenUp(rec)
	case KillRequested:
		r.paused = false
		if r.kill == nil {
			r.kill = &rec
		}
		if until := (moment{r.epoch, at + int64(max(0, rec.Grace))}); r.budget == (moment{}) || until.before(r.budget) {
			r.budget = until
			r.shortenDeadlines(at)
		}
	case PauseRequested:
		r.paused = true
	case UnpauseRequested:
		r.paused = false
	case DiskExceeded:
		r.overLimit = r.overLimit || r.task.DiskAction != task.DiskWarn
	case Denied:
		r.overLimit = true
	case ResizeRequested, Unkillable:
	case Cleaning:
		r.paused = false
		r.phase, r.result, r.budget = StateCleaning, rec.Result, moment{r.epoch, rec.Deadline}
		for _, p := range r.procs {
			p.again = false
		}
		r.shortenDeadlines(at)
	case Calling, Called, CallsDone, PreStopping, PreStopped:
		r.readHooks(at, rec)
	case Probed, Snoozed, Unsnoozed:
		r.readCheck(rec)
	case Finalizing:
		r.phase = StateFinalizing
	case Clearing:
		r.clearing = true
	case Cleared:
		r.clearing, r.cleared = false, true
		r.swept = r.swept || r.phase == StateFinalizing
		r.clearOrphans()
	case Finished:
		r.phase = rec.State
	case RestartRequested:
		r.procs[rec.Process].requestRestart()
	case StartRequested:
		r.procs[rec.Process].requestRestart()
	case StopRequested:
		p := r.procs[rec.Process]
		p.held, p.again = true, false
	default:
		r.readRun(at, rec)
	}
}

// advance advances the time to the next record. That time does not count towards ready_timeout
// for runs that cannot become ready.
func (r *reference) advance(at int64) {
	for _, p := range r.procs {
		if run := p.live(); run != nil && run.started != nil && r.readyTimeoutPaused(p) {
			run.pausedFor += max(0, at-r.last)
		}
	}
	r.last = at
}

func (r *reference) takenUp(rec Attached) {
	if r.boot != "" && r.boot != rec.BootID {
		r.epoch++
		r.taskHealth, r.snoozes = refHealth{}, nil
		r.clearOrphans()
	}
	r.boot = rec.BootID
}

func (r *reference) clearOrphans() {
	for _, p := range r.procs {
		for _, run := range p.runs {
			run.orphans = 0
		}
	}
}

// requestRestart applies a user's restart or start.
func (p *refProcess) requestRestart() {
	p.held = false
	for _, run := range p.runs {
		run.wanted = run.wanted || run.end == nil || run.orphans > 0
	}
	if p.live() != nil {
		p.again = true
		return
	}
	p.revive()
}

func (p *refProcess) revive() {
	if p.retired != "" {
		p.retired, p.failures, p.doubled = "", 0, 0
	}
	p.waived = true
}

func (r *reference) readRun(at int64, rec Record) {
	switch rec := rec.(type) {
	case Forking:
		p := r.procs[rec.Process]
		p.runs = append(p.runs, &refRun{epoch: r.epoch, forked: at})
		p.waived, r.cleared = false, false
	case Started:
		t := rec.At.Boot
		if rec.At == (Instant{}) || t > at {
			t = at
		}
		r.run(rec.RunID).started = &t
	case Ready:
		r.run(rec.RunID).ready = true
	case Stopping:
		run, until := r.run(rec.RunID), moment{r.epoch, rec.Deadline}
		if run.end == nil {
			run.stop, run.stopCause, run.notReady = &until, rec.Cause, rec.Cause == CauseNotReady
		} else {
			run.leftStop = &until
		}
	case Killing:
		if run := r.run(rec.RunID); run.end == nil {
			run.killed = true
		} else {
			run.leftKill = true
		}
	case OrphansExited:
		r.run(rec.RunID).orphans = 0
	case Ended:
		r.ended(at, rec)
	}
}

func (r *reference) run(id task.RunID) *refRun { return r.procs[id.Process].runs[id.Run] }

func (r *reference) ended(at int64, rec Ended) {
	p, run := r.procs[rec.Process], r.run(rec.RunID)
	t := rec.At.Boot
	if rec.At == (Instant{}) || t > at && run.epoch == r.epoch {
		t = at
	}
	r.overLimit = r.overLimit || r.task.OOM == task.OOMTask && rec.OOM != nil && rec.OOM.Kills > 0 && rec.State == RunFailed
	run.end, run.ended, run.orphans = &rec, moment{run.epoch, t}, rec.Orphans
	long := false
	if b := p.def.Backoff; b != nil && run.started != nil && !(rec.State == RunLost && run.epoch < r.epoch) {
		long = b.Reset > 0 && t-*run.started >= int64(b.Reset)
	}
	if long {
		p.doubled = 0
	} else if rec.State == RunFailed {
		p.doubled++
	}
	switch rec.State {
	case RunSuccess:
		if !p.def.Daemon {
			p.retired = "finished"
		}
	case RunFailed:
		p.failures++
		if p.def.MaxFailures > 0 && p.failures >= p.def.MaxFailures {
			p.retired = "failed"
			if p.def.Ephemeral {
				p.retired = "finished"
			}
		}
	}
	if p.retired != "" {
		p.held = false
	}
	if p.again {
		p.again = false
		p.revive()
	}
}
