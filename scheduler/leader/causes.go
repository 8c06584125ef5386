package leader

import (
	"fmt"
	"maps"
	"strings"
	"time"

	"github.com/dewarhq/dewar/internal/text"
	v1 "github.com/dewarhq/dewar/scheduler/api/v1"
	"github.com/dewarhq/dewar/scheduler/fsm"
	"github.com/dewarhq/dewar/scheduler/wording"
)

// Command is a command line of dewar that a message advises.
type Command string

// Advise returns the command "dewar VERB ARG".
func Advise(verb string, arg any) Command {
	word := fmt.Sprint(arg)
	if strings.HasPrefix(word, "-") {
		word = "-- " + word
	}
	return Command("dewar " + verb + " " + word)
}

// Causef returns a cause with a formatted message. The arguments of type Command are its commands.
func Causef(code, format string, args ...any) v1.Cause {
	c := v1.Cause{Code: code, Message: fmt.Sprintf(format, args...)}
	for _, arg := range args {
		if command, ok := arg.(Command); ok {
			c.Commands = append(c.Commands, string(command))
		}
	}
	return c
}

// WaitCauses explains, by task ID, what the tasks of a job are waiting for: a drain or rollout that
// may not stop them yet, a move, a preemption, their turn, their volumes, or a report. It is for
// views; no rule depends on it.
func (l *Leader) WaitCauses(now time.Time, key fsm.Key) map[string]v1.Cause {
	job := l.state.Jobs[key]
	causes := map[string]v1.Cause{}
	if job == nil {
		return nil
	}
	l.explainDrainWaits(now, job, causes)
	l.explainRolloutWaits(now, job, causes)
	l.explainVerdict(job, causes)
	l.explainMoves(now, job, causes)
	l.explainPreemptors(now, key, causes)
	l.explainEarmarks(key, causes)
	l.volumes.explainJob(now, job, causes)
	l.explainDrops(now, key, causes)
	l.explainUnconfirmed(now, job, causes)
	l.explainSilence(now, key, causes)
	return causes
}

// explainUnconfirmed adds to causes the live tasks that the master has not reported in this session. A
// new master does not respond to their reconciliation until the agent has registered or timed out.
func (l *Leader) explainUnconfirmed(now time.Time, job *fsm.Job, causes map[string]v1.Cause) {
	if l.pool == nil || now.Sub(l.subscribedAt) < surveyDuration {
		return
	}
	for t := range l.state.ActiveTasks(job.Key) {
		if !l.IsUnconfirmed(t.ID) {
			continue
		}
		cause := Causef(v1.CauseUnconfirmed, "the Mesos master has not confirmed this status since the scheduler connected at %s; %s may be down",
			l.subscribedAt.UTC().Format(time.DateTime+" UTC"), t.Host)
		if other := causes[t.ID]; other.Code != "" {
			other.Message += "; " + cause.Message
			cause = other
		}
		causes[t.ID] = cause
	}
}

// explainDrainWaits adds to causes why tasks are still on draining hosts.
func (l *Leader) explainDrainWaits(now time.Time, job *fsm.Job, causes map[string]v1.Cause) {
	s := l.state
	stops := l.newStopRule(now)
	busyHosts := busyHosts(s)
	for t := range s.DrainingTasks(job.Key) {
		d := s.Drains[t.Host]
		var cause v1.Cause
		shownWith := t.ID
		subject := "the task"
		switch {
		case drainsFreely(job) || !now.Before(d.Deadline):
		case t == s.Predecessor(t.Slot()):
			cause = explainObjection(wording.CodeOnWatch.With(t.Instance))
			shownWith = s.Instances[t.Slot()].Task
			subject = "the old task"
		case !s.NeedsMove(t, now):
		case !stops.allows(t, forDrain):
			cause = explainObjection(stops.objection(t, forDrain))
		case job.RunsEverywhere() && busyHosts[t.Host]: // its coordinator is not asked yet; see drainJob
		case needsCoordinator(s, t):
			cause = l.explainCoordinatorWait(now, job, t)
		}
		if cause.Code != "" {
			causes[shownWith] = Causef(cause.Code, "waiting to move (%s): %s; %s will be stopped at the drain deadline, %s", d.KillReason(), cause.Message, subject, d.Deadline.UTC().Format(time.DateTime+" UTC"))
		}
	}
}

// explainRolloutWaits adds to causes why the update or restart of a job does not replace tasks.
func (l *Leader) explainRolloutWaits(now time.Time, job *fsm.Job, causes map[string]v1.Cause) {
	objections := map[string]string{}
	var awaited *fsm.Task
	// While an update waits for a host, its objections count held instances as down (planRelease).
	if r := l.rollouts[job.Key]; r != nil && !r.holds.lackHost() {
		maps.Copy(objections, r.waits)
		awaited = r.coordinator
	}
	var prefix string
	switch {
	case job.Update == nil:
		prefix = "waiting to be restarted: "
	case job.UpdateConfig().SLAAware:
		prefix = "waiting to be updated (sla_aware): "
	default:
		prefix = "waiting to be updated while an instance cannot run: "
	}
	waits := map[string]v1.Cause{}
	for id, objection := range objections {
		waits[id] = explainObjection(objection)
	}
	if awaited != nil {
		waits[awaited.ID] = l.explainCoordinatorWait(now, job, awaited)
	}
	for id, cause := range waits {
		if cause.Message != "" && causes[id].Code == "" {
			if cause.Code == v1.CauseUpdatedDown {
				cause.Message = "the update is waiting: " + cause.Message
			} else {
				cause.Message = prefix + cause.Message
			}
			causes[id] = cause
		}
	}
}

// explainObjection converts an objection, the stored message that tells why a task may not stop, to
// a cause.
func explainObjection(stored string) v1.Cause {
	code := v1.CauseSLAPolicy
	switch {
	case wording.CodePinnedToDrain.Matches(stored):
		code = v1.CauseVolumeHostDrained
	case wording.CodePinnedToLost.Matches(stored):
		code = v1.CauseVolumeHostLost
	case wording.CodeLastKnown.Matches(stored), wording.CodeHostReturned.Matches(stored), wording.CodeUnknownTaken.Matches(stored):
		code = v1.CauseUnknownInstances
	case wording.CodeUpdatedDown.Matches(stored), wording.CodeLastStays.Matches(stored):
		code = v1.CauseUpdatedDown
	case wording.CodeOnWatch.Matches(stored):
		code = v1.CauseOverlap
	}
	return v1.Cause{Code: code, Message: wording.Reword(stored)}
}

// explainCoordinatorWait explains why the job's coordinator has not allowed a task to be
// stopped. The result is zero if the job has no coordinator or the coordinator has allowed it.
func (l *Leader) explainCoordinatorWait(now time.Time, job *fsm.Job, t *fsm.Task) v1.Cause {
	policy := job.SLAPolicy()
	switch {
	case policy.Coordinator == "" || l.coordinators.permits(now, t):
		return v1.Cause{}
	case l.coordinators.denied[t.ID].reason != "":
		return Causef(v1.CauseCoordinator, "the SLA coordinator %s denied the request: %s",
			text.RedactWebhooks(policy.Coordinator), l.coordinators.denied[t.ID].reason)
	}
	return Causef(v1.CauseCoordinator, "the SLA coordinator %s has not responded yet", text.RedactWebhooks(policy.Coordinator))
}
