package leader

import (
	"time"

	"github.com/dewarhq/dewar/internal/makemap"
	"github.com/dewarhq/dewar/scheduler/fsm"
	"github.com/dewarhq/dewar/scheduler/place"
)

// Mesos offers resources as soon as they are free, and placement gives them to the first pending
// task that fits. On a full cluster, every restart of a service would then lose an instance to some
// waiting job, and the victims of a preemption would get their own resources back.
//
// An earmark prevents that. It sets aside the resources of one task on one agent for an owner,
// which is an instance or a whole job. The earmark binds other tasks: they must leave that amount
// free, but may use the rest of the agent. earmarkKind lists the kinds, and earmark.binds the
// exceptions. Mesos knows nothing of earmarks, and may still offer the resources to another
// framework.
//
// refreshEarmarks computes the earmarks for each Decision, from the State, the offers and the
// candidates in earmarks. None is in the log, so these rules can change without a new format. A new
// leader finds them again, except that it does not know the times of trackExit, takes every agent
// as new, and may gather on other agents.

// maxEarmarkTime limits how long resources stay idle for a slow instance. A task that is being
// killed has an earmark for this long, and after that only when it reports its stop (trackExit). An
// instance whose backoff is longer than this has no replacement earmark, and no retry earmark
// while more than this remains of the backoff.
const maxEarmarkTime = time.Minute

// arrivalEarmarkTime is how long a every-host earmark lasts after the first offer of an agent that is
// new to this session or was lost. A host that returns under a new agent ID gets its task only
// after the master has given up the old ID, which takes up to 90 seconds by default.
const arrivalEarmarkTime = 2 * time.Minute

// earmarkKind is the purpose of an earmark. Only services have the kinds that belong to an instance.
// What a task with storage frees needs no earmark, because Mesos reserves it anyway.
type earmarkKind int

const (
	// replacementEarmark keeps the resources of a task that is stopping or has just exited for the
	// next task of its instance.
	replacementEarmark earmarkKind = iota

	// retryEarmark keeps the resources of an instance's last task that ran for a retry or a
	// rollback, while the replacement has yet to prove itself.
	retryEarmark

	// rollbackEarmark keeps what an update has taken from an instance that it has removed or shrunk,
	// until the update ends; see earmarks_rollback.go.
	rollbackEarmark

	// holdEarmark keeps room for the new task of an instance on the agent that it was promised, while the old task
	// stops; see earmarks_hold.go.
	holdEarmark

	// preemptionEarmark keeps room for one task of a preempting job on the agent of its victims.
	preemptionEarmark

	// everyHostEarmark keeps room for one task of a job with instances: all on an agent that has
	// just appeared.
	everyHostEarmark

	// vacatedEarmark keeps the resources of an old task of a job with instances: all, if an update has
	// placed its replacement on another host; see earmarks_vacated.go.
	vacatedEarmark

	// gatheredEarmark collects resources for a pending replacement that has no replacement earmark,
	// for example because its host is gone. They are not free yet: batch tasks free them one exit
	// at a time. See earmarkGathered. A held instance has such earmarks too; see gatherRoom.
	gatheredEarmark

	numEarmarkKinds
)

// earmark is one earmark on one agent.
type earmark struct {
	agent string

	// until is when a replacement, retry or rollback earmark ends. It is zero for the other kinds, and while
	// an update keeps the earmark (retryDeadline).
	until time.Time

	// slot is the owner. Preemption and every-host earmarks are for the whole job, and leave
	// slot.Instance at 0. Every instance owns a preemption earmark, and may use a every-host earmark.
	//
	// Only instance 0 owns a every-host earmark (isOwnedBy), and so may ignore the other earmarks on a new
	// host. Any other instance waits until those have ended, because kept capacity is a guarantee.
	slot fsm.Slot

	// config determines the size of the earmark, and which jobs may ignore it (CanPreempt). It is
	// the configuration of the old task for replacement, retry, rollback and vacated earmarks, and
	// otherwise that of the task to be placed.
	config *fsm.Config

	// need has the resources and ports of config; earmarks.add sets it, and its caller may reduce it.
	// Package place adds the executor's overhead.
	need place.Need

	kind earmarkKind

	// precedesExit is set if the task that frees the resources is still active.
	precedesExit bool

	// isReplaced is set with precedesExit if the next task of the instance serves already, as after an overlap.
	isReplaced bool

	// isForFallback is set on a replacement earmark that only the old task of an overlap needs.
	isForFallback bool

	// used is set on a preemption earmark once this Decision has placed a task of the owner on the
	// agent. The earmark then entitles no further task; see bindingOn.
	used bool
}

// earmarks is the leader's state for earmarks. Its first five fields list the candidates that
// refreshEarmarks examines, so that it need not scan all tasks. It deletes those that turn out to
// have no earmark.
type earmarks struct {
	// preempted has the IDs of the agents with an Agent.EarmarkedFor.
	preempted map[string]bool

	earmarkCache

	// exitingBatch has the IDs of the batch tasks that have begun to exit since the last Decision. They get
	// no earmark, but their resources may be in the offers already.
	exitingBatch map[string]bool

	// arrived maps the ID of an agent that has just appeared to the end of its every-host earmarks.
	arrived map[string]time.Time

	// vacated has the IDs of the tasks with instances: all that have exited during an update.
	vacated map[string]bool

	// gatherer chooses the agents of gathered earmarks, and remembers them between Decisions.
	gatherer place.Gatherer

	// byAgent has the earmarks of the current Decision, by agent ID.
	byAgent map[string][]*earmark

	// previous has, during refreshEarmarks, the last Decision's entries of byAgent that may have changed.
	previous map[string][]*earmark

	// keepsQuota is true while batch tasks must leave the rest of the Mesos quota to an update; see keepScarceQuota.
	keepsQuota bool

	// rollbacks is the number of rollback earmarks in byAgent.
	rollbacks int

	// uncached lists the earmarks that the next Decision discards, because they are not in the
	// earmarkCache.
	uncached []*earmark

	// firstInLine has, by job and instance, each task that awaits placement and has a replacement
	// earmark, or is in flight and not Skippable. Such a task is tried even if an older task of its
	// queue does not fit (assignEntitled). During a rollout, the older task even waits for it
	// (awaitedSibling).
	firstInLine map[fsm.Key]map[int]*fsm.Task
}

func (es *earmarks) add(e *earmark) {
	e.need = place.Need{Resources: resourcesOf(e.config), Ports: e.config.Ports, FixedPorts: e.config.Job.Task.Ports}
	if e.kind == rollbackEarmark {
		es.rollbacks++
	}
	es.rememberAgent(e.agent)
	makemap.IfNil(&es.byAgent)
	es.byAgent[e.agent] = append(es.byAgent[e.agent], e)
}

// addCached adds an earmark of an instance that is in the earmarkCache.
func (es *earmarks) addCached(e *earmark) {
	es.add(e)
	cached := es.replaced[e.slot]
	cached.list = append(cached.list, e)
}

// addUncached adds an earmark for the current Decision only.
func (es *earmarks) addUncached(e *earmark) {
	es.add(e)
	es.uncached = append(es.uncached, e)
}
