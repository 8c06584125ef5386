package leader

import (
	"cmp"
	"math"
	"time"

	"github.com/dewarhq/dewar/scheduler/fsm"
	"github.com/dewarhq/dewar/scheduler/wording"
)

// Users restart a service when something is wrong with it, so a restart cannot assume that all
// instances are healthy, or that new tasks will be. It must repair the broken instances without
// taking down those that work. The planner sorts the remaining instances by what a stop would cost,
// and restarts them in this order:
//
//	idle       no live task; all at once
//	unlisted   live but not serving; AtOnce at a time, or all if none serves
//	unknown    possibly serving (unknown.go); AtOnce at a time
//	serving    AtOnce at a time, within the sla_policy
//
// Idle and unlisted instances start in the same step. A replacement is awaited until it has passed
// (rolling_restart_watch.go), and uses up one of AtOnce meanwhile.

// restartPlanner chooses the next step of a restart that follows health.
type restartPlanner struct {
	*planner

	step     fsm.RestartAdvanced
	awaited  []fsm.Replaced // instances whose replacements have not proven themselves yet
	failing  []int          // instances that were in a crash loop, and do not serve after their restart either
	relapsed []fsm.Replaced // awaited instances that have passed before

	// awaitedAgain is the number of other awaited instances that the restart had gone past because
	// they lack a host. It waits for them again whenever mayGoPastUnknown is false.
	awaitedAgain int

	// stopFirst lists the instances whose overlap is given up, so that the predecessor stops now;
	// see mustEndOverlap.
	stopFirst []int
}

// plan adds an event if the restart can make progress or must end. No serving instance stops while
// the replacement of one that did not serve is awaited. The restart is complete when no instance
// remains, and only such replacements are still awaited.
func (p *restartPlanner) plan() {
	p.step = fsm.RestartAdvanced{Job: p.job.Key, Began: p.job.Rolling.Began}
	idle, unlisted, unknown, serving := p.classifyRemaining()
	p.stopsServing = len(serving) > 0
	p.checkReplacements()
	awaitsServing, awaitsOthers := false, false
	for _, r := range p.awaited {
		awaitsServing = awaitsServing || r.Was.Served()
		awaitsOthers = awaitsOthers || !r.Was.Served()
	}
	room := p.job.Rolling.AtOnce - len(p.awaited)
	switch {
	case len(idle)+len(unlisted)+len(unknown)+len(serving) == 0 && !awaitsServing:
		p.step.End = true
		p.step.Failure = ""
	case p.step.Failure != "":
	case len(p.stopFirst) > 0:
		p.stop(p.stopFirst, math.MaxInt)
	case len(idle)+len(unlisted) > 0:
		if p.known == 0 { // a lost quorum needs all of them to form again
			room = math.MaxInt
		}
		p.stop(unlisted, room)
		p.stop(idle, math.MaxInt)
	default:
		p.stop(unknown, room)
		if len(p.step.Stop) == 0 && !awaitsOthers && !p.placing {
			p.stop(serving, room)
		}
	}
	if p.objection != "" {
		p.rollout.wakeAt(p.now, p.stops.nextChange(p.job))
	}
	if !p.step.End && p.step.Failure == "" {
		p.step.Failure = p.stalledTooLong()
	}
	p.step.End = p.step.End || p.step.Failure != ""
	if p.step.End || len(p.step.Stop) > 0 {
		p.decision.Events = append(p.decision.Events, fsm.Event{At: p.now, RestartAdvanced: &p.step})
	}
}

// stalledTooLong returns why a restart that makes no progress must end, or "". It makes progress
// when it stops an instance, or awaits a replacement for the first time. Each happens only once per
// instance, whereas a replacement can be awaited again any number of times, so a flapping task cannot
// keep the restart going forever. Time spent waiting for a host to reboot does not count.
func (p *restartPlanner) stalledTooLong() string {
	awaitsFirstTime := len(p.awaited) > len(p.relapsed)+p.awaitedAgain
	switch {
	case len(p.step.Stop) > 0 || awaitsFirstTime || p.jobAwaitsHost(p.job.Key):
		p.rollout.blocked = time.Time{}
	case len(p.relapsed) > 0:
		// Such a replacement must also last for the watch, so allow for that.
		if !p.relapsed[0].Was.Served() {
			p.rollout.recovery = max(p.rollout.recovery, time.Duration(p.job.UpdateConfig().Watch))
		}
		return p.rollout.trackBlockage(p.now, p.job, wording.CodeRelapsed.With(p.relapsed[0].Instance))
	case p.objection != "":
		return p.rollout.trackBlockage(p.now, p.job, p.objection)
	}
	return ""
}

// classifyRemaining sorts the instances that are still to be restarted into the four classes above.
// Two kinds could not start again, and are returned only when no unlisted or serving instance
// remains: an instance whose volumes are on a draining host, as serving, and one that may return and whose
// replacement is pending, as unknown.
func (p *restartPlanner) classifyRemaining() (idle, unlisted, unknown, serving []int) {
	var pinned, pending []int
	for _, i := range p.job.Rolling.Remaining {
		if !p.state.IsWanted(p.job, i) {
			continue
		}
		switch t := p.servingTask(i); {
		case p.mayReturn[i] && t.Status == fsm.TaskPending:
			pending = append(pending, i)
			p.placing = p.placing || !p.hasWaited(t, capWait(p.job, placementTime))
		case p.mayReturn[i]:
			unknown = append(unknown, i)
		case !t.IsLive():
			idle = append(idle, i)
		case p.pinnedHost(t) != "":
			pinned = append(pinned, i)
		case p.serves[i]:
			serving = append(serving, i)
		default:
			unlisted = append(unlisted, i)
		}
	}
	if len(unlisted)+len(serving) == 0 {
		serving = pinned
		unknown = append(unknown, pending...)
	}
	return idle, unlisted, unknown, serving
}

// pinnedHost returns the draining host that has the volumes of a live task, or "". A user who names
// the instance may stop it regardless.
func (p *restartPlanner) pinnedHost(t *fsm.Task) string {
	if p.job.Rolling.Named || p.state.Drains[t.Host] == nil || !p.state.Config(t).HasStorage() {
		return ""
	}
	return t.Host
}

// stop adds up to limit of the instances to the step, in order. For an instance that may not stop,
// it records an objection, or fails the restart if waiting cannot help.
func (p *restartPlanner) stop(instances []int, limit int) {
	stops, named := p.stops, p.job.Rolling.Named
	for _, i := range instances {
		t := p.servingTask(i)
		newest := p.newestTask(i)
		switch {
		case limit <= 0:
			return
		case t.IsLive() && p.pinnedHost(t) != "":
			p.failIfIdle(wording.CodePinnedToDrain.With(i, t.Host))
		case !named && p.risksLastServing(i):
			p.failIfIdle(wording.CodeLastServing.With(i, p.failing[0]))
		case !named && p.awaitsEarlierOverlap(newest, i):
			p.recordWait(newest, wording.CodeOnWatch.With(i))
		case !named && p.mayOverlap(t):
			p.step.Stop = append(p.step.Stop, fsm.Replaced{Instance: i, Was: fsm.WasReady})
			p.step.Overlap = append(p.step.Overlap, i)
			limit--
		case !named && !stops.allows(t, forReplacement):
			p.recordWait(t, stops.objection(t, forReplacement))
		case (named && p.serves[i]) || p.admitReplacement(i, p.job.Rolling.AtOnce):
			stops.record(t, forReplacement)
			p.step.Stop = append(p.step.Stop, fsm.Replaced{Instance: i, Was: p.priorHealth(i, t)})
			limit--
		}
	}
}

// risksLastServing reports whether an instance is the only one that serves, after a restart has failed
// to repair another.
func (p *restartPlanner) risksLastServing(instance int) bool {
	return p.serves[instance] && len(p.failing) > 0 && p.stops.countsOf(p.job.Key).listed <= 1
}

// awaitsEarlierOverlap reports whether an instance is in an overlap that the restart has not begun, and
// its predecessor is ready or healthier than the newest task. A restart would kill the predecessor for
// a task like the one that has not passed.
func (p *restartPlanner) awaitsEarlierOverlap(newest *fsm.Task, instance int) bool {
	if p.job.Rolling.Overlaps(instance) {
		return false
	}
	old := p.state.Predecessor(p.slot(instance))
	return old.Ready() || old.Level() > newest.Level()
}

// mayOverlap reports whether the replacement of a task, which may be nil, can start first.
func (p *restartPlanner) mayOverlap(t *fsm.Task) bool {
	return t.Ready() && p.state.MovesWithOverlap(t)
}

// failIfIdle fails the restart, unless a replacement is awaited or this step stops an instance,
// either of which may change the situation.
func (p *restartPlanner) failIfIdle(message string) {
	if len(p.awaited)+len(p.step.Stop) == 0 {
		p.step.Failure = cmp.Or(p.step.Failure, message)
	}
}

// priorHealth returns the health of an instance that is about to be restarted, whose serving task
// is t. An unknown instance that was last seen ready counts as ready, unless it is the only one
// that remains.
func (p *restartPlanner) priorHealth(instance int, t *fsm.Task) fsm.PriorHealth {
	lost := p.unknown[instance]
	lastSeenReady := lost != nil && lost.WasReady() && !lost.WasUnready()
	switch {
	case t.Ready():
		return fsm.WasReady
	case lastSeenReady && t.Status != fsm.TaskRunning && len(p.job.Rolling.Remaining) > 1:
		return fsm.WasReady
	case t.Listed():
		return fsm.WasDegraded
	case p.state.CrashLooping(p.slot(instance), p.now):
		return fsm.WasFailing
	}
	return fsm.WasUnlisted
}
