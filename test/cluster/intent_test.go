package cluster

import (
	"cmp"
	"slices"
	"time"

	v1 "github.com/dewarhq/dewar/scheduler/api/v1"
	"github.com/dewarhq/dewar/task"
)

// This file derives what should run from the commands that the scheduler has accepted.

// maxInstances is more than any job of a history has.
const maxInstances = 32

// intent is what users have asked of a job. An update that ends halfway leaves several possibilities.
type intent struct {
	config           *task.Job
	minSize, maxSize int
	instances        [maxInstances]instanceIntent
	update           *deployment // in progress, or nil
	scheduled        bool        // its cron schedule is certainly in effect
	restarted        time.Time   // by the last command, unless it has failed or an update has superseded it
	cronPaused       time.Time
	cronResumed      time.Time // zero during the pause
}

type instanceIntent struct {
	mustRun, mayRun bool
	versions        []string  // that its tasks may have
	skipped         time.Time // the end of an update that may have left an older task running
	started         time.Time // by the last command that resets its failures
	restartWanted   bool
	restarted       time.Time
}

// mayRestart reports whether a restart may stop the instance. Each command allows that once.
func (inst *instanceIntent) mayRestart(at time.Time) bool {
	return inst.restartWanted && (inst.restarted.IsZero() || inst.restarted.Equal(at))
}

func (inst *instanceIntent) allow(c *task.Job) {
	inst.versions = append(slices.Clip(inst.versions), version(&c.Task))
}

// newIntent returns the intent of a job whose instances all start with a configuration.
func newIntent(c *task.Job, at time.Time) *intent {
	in := &intent{config: c}
	in.scale(c.Instances, at)
	if c.Everywhere || c.CronSchedule != "" { // the hosts or the schedule decide
		in.scale(maxInstances, at)
		in.minSize = 0
		for i := range in.instances {
			in.instances[i].mustRun = false
		}
	}
	return in
}

func (in *intent) scale(size int, at time.Time) {
	for i := in.minSize; i < size; i++ {
		inst := &in.instances[i]
		inst.mustRun = i >= in.maxSize
		inst.mayRun = true
		inst.started = at
		inst.allow(in.config)
	}
	for i := size; i < maxInstances; i++ { // a restart in progress still covers an instance that returns
		in.instances[i] = instanceIntent{restartWanted: in.instances[i].restartWanted}
	}
	in.minSize, in.maxSize = size, size
}

// recordCommand applies an event to the intents if it is a command.
func (h *history) recordCommand(e v1.Event, d detail) {
	key, named := d.jobKey(), decode[[]int](d.Instances)
	if e.By != "" {
		h.commanded[key] = e.At
	}
	switch in := h.intents[key]; {
	case e.Kind == "restored":
		h.restoreIntents()
	case e.Kind == v1.EventDrained || e.Kind == v1.EventActivated:
		for _, host := range d.Hosts {
			h.drained[host] = e.Kind == v1.EventDrained
		}
	case e.Kind == v1.EventCreated:
		h.intents[key] = newIntent(h.configs[e.At.UnixNano()], e.At)
		h.intents[key].scheduled = true
	case in == nil:
	case e.Kind == v1.EventRemoved:
		delete(h.intents, key)
	case e.Kind == v1.EventUpdated:
		h.checkRevert(h.jobs[key], d.RevertsTo)
		h.beginUpdate(key, in, e, named)
	case e.Kind == v1.EventUpdateControlled && in.update != nil:
		in.update.recordAction(d, e.At)
	case e.Kind == v1.EventScaled:
		in.scale(decode[int](d.Instances), e.At)
	case e.Kind == v1.EventCronControlled && d.Action == "pause":
		in.scheduled = false
		in.cronPaused = e.At
		in.cronResumed = time.Time{}
	case e.Kind == v1.EventCronControlled && d.Action == "resume":
		in.scheduled = true
		in.cronResumed = cmp.Or(in.cronResumed, e.At) // a later one follows a kill or a deschedule, not the pause
	case e.Kind == v1.EventKilled && in.config.CronSchedule != "":
		in.scheduled = false
	case e.Kind == v1.EventKilled && !d.OnlySchedule:
		for _, inst := range in.selected(named) {
			inst.mustRun = false
			inst.mayRun = false
		}
	case e.Kind == v1.EventRestarted:
		in.endRestart()
		in.restarted = e.At
		for i, inst := range in.selected(named) {
			inst.mustRun = i < in.minSize
			inst.mayRun = true
			inst.started = e.At
			inst.restartWanted = true
			inst.restarted = time.Time{}
		}
	}
	if in := h.intents[key]; in != nil && e.Kind == v1.EventRestarted && in.config.Everywhere { // it covers new hosts again
		for i := range in.instances {
			in.instances[i].mayRun = true
		}
	}
}

func (in *intent) endRestart() {
	in.restarted = time.Time{}
	for i := range in.instances {
		in.instances[i].restartWanted = in.instances[i].restartWanted && !in.config.Service // see checkRetry
	}
}

// selected returns the named instances, or all if none is named.
func (in *intent) selected(named []int) map[int]*instanceIntent {
	selected := map[int]*instanceIntent{}
	for i := range in.maxSize {
		if len(named) == 0 || slices.Contains(named, i) {
			selected[i] = &in.instances[i]
		}
	}
	return selected
}

// beginUpdate computes the intents for the success and the rollback of an update, and allows both until then.
func (h *history) beginUpdate(key string, in *intent, e v1.Event, named []int) {
	target := h.configs[e.At.UnixNano()]
	in.restarted = time.Time{}
	for i, inst := range in.selected(nil) {
		tasks := h.alive(key, i)
		settled := len(tasks) == 1 && h.status[tasks[0].ID] == v1.TaskRunning && tasks[0].Launched.After(inst.skipped)
		if inst.mustRun && settled && !h.mayOverlap(h.jobs[key]) {
			inst.versions = []string{version(&tasks[0].Spec)}
		}
		if j := h.jobs[key]; j != nil && len(tasks) > 0 && i < len(j.Each) && j.Each[i].Older != nil && h.mayOverlap(j) {
			inst.allow(&task.Job{Task: tasks[0].Spec}) // a later update also rolls back to that version (rollbackRevision in package fsm)
		}
		if !inst.mustRun || i >= target.Instances || target.Everywhere { // a stopped instance returns with the job's configuration
			inst.allow(in.config)
		}
	}
	u := h.newDeployment(key, in, target, named, e.At)
	u.after = *newIntent(target, e.At)
	if len(named) > 0 && target.Service {
		u.after = *in
		for _, inst := range u.after.selected(named) {
			if !target.Everywhere {
				*inst = instanceIntent{mustRun: true}
			}
			inst.mayRun = true
			inst.allow(target)
		}
	}
	for i := range in.instances {
		inst, after := &in.instances[i], &u.after.instances[i]
		after.restartWanted = inst.restartWanted // an update that replaces no task lets a restart continue
		after.mayRun = after.mayRun || target.Everywhere
		if i >= in.maxSize {
			inst.allow(in.config)
		}
		inst.mustRun = inst.mustRun && after.mustRun
		inst.mayRun = inst.mayRun || after.mayRun
		inst.versions = slices.Concat(inst.versions, after.versions)
	}
	in.minSize = min(in.minSize, u.after.minSize)
	in.maxSize = max(in.maxSize, u.after.maxSize)
	in.update = u
	if !slices.ContainsFunc(e.Changes, func(c v1.Change) bool { return c.About == v1.AboutUpdate }) { // there is nothing to roll out
		in.setUpdateStatus(v1.UpdateRolledForward, e.At)
	}
}

func (in *intent) setUpdateStatus(status string, at time.Time) {
	u := in.update
	switch status {
	case v1.UpdateRolledForward:
		*in = u.after
	case v1.UpdateRolledBack:
		*in = u.before
	case v1.UpdateAborted, v1.UpdateFailed:
		in.update = nil
	default:
		return
	}
	for i := range in.instances {
		if u.skipped[i] || u.hidden {
			in.instances[i].skipped = at
		}
	}
}

// backup is what the commands had asked for when a backup was taken.
type backup struct {
	at      time.Time // zero if there is none
	intents map[string]intent
}

func (h *history) recordBackup(start time.Time, succeeded bool) {
	h.handleEvents()
	h.backup = backup{}
	if !succeeded {
		return
	}
	h.backup = backup{at: time.Now(), intents: map[string]intent{}}
	for key, in := range h.intents {
		if h.expectsLeader() && !h.readMayMiss(h.commanded[key], start) { // otherwise the observer or the node may be behind
			h.backup.intents[key] = *in
		}
	}
}

// readMayMiss reports whether a read by the CLI, which tries the first node first, may lack an earlier change.
// A follower's "data can be stale" (http-api.md): Raft tells it of a commit within two commit intervals.
func (h *history) readMayMiss(changed, read time.Time) bool {
	commitInterval := 50 * time.Millisecond
	if h.Cluster.config.SlowRaft {
		commitInterval = slowCommitInterval
	}
	return h.leader != h.Nodes[0] && read.Sub(changed) <= 2*commitInterval
}

// restoreIntents handles a gap in the events. Unless that is a restore, commands may be missing.
func (h *history) restoreIntents() {
	clear(h.intents)
	for key, in := range h.backup.intents {
		if in.update != nil {
			in.update.hidden = true
		}
		if h.restoring {
			h.intents[key] = &in
		}
	}
	h.restoring = false
	clear(h.drained)
	for host := range h.drains {
		h.drained[host] = true
	}
}
