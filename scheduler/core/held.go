package core

import (
	"cmp"
	"fmt"
	"maps"
	"time"

	"github.com/dewarhq/dewar/internal/text"
)

// Held explains, by task ID, why the job's sla_policy is delaying the replacement of tasks, when
// those in a crash loop are rescheduled, and why its pending tasks may not preempt others.
func (l *Leader) Held(now time.Time, key Key) map[string]string {
	job, held := l.state.Jobs[key], map[string]string{}
	if job == nil {
		return nil
	}
	l.explainDrainWaits(now, job, held)
	l.explainRolloutWaits(now, job, held)
	l.explainMoves(now, job, held)
	l.explainPreemptors(now, key, held)
	l.volumes.explainJob(job, held)
	return held
}

// explainDrainWaits adds to held why tasks are still on draining hosts.
func (l *Leader) explainDrainWaits(now time.Time, job *Job, held map[string]string) {
	s, stops := l.state, l.state.newStopRule(now)
	for _, m := range s.drainingTasks[job.Key] {
		t := s.Tasks[m.id]
		d := s.Drains[t.Host]
		reason := ""
		switch {
		case job.runsEverywhere() || !s.needsMove(t, now) || !now.Before(d.Deadline):
		case !stops.allows(t, forDrain):
			reason = Reword(stops.objection(t, forDrain))
		case s.needsCoordinator(t):
			reason = l.explainCoordinatorWait(job, t)
		}
		if reason != "" {
			held[t.ID] = fmt.Sprintf("waiting to move (%s): %s; the task will be stopped at the drain deadline, %s", d.killReason(), reason, d.Deadline.UTC().Format(time.DateTime+" UTC"))
		}
	}
}

// explainRolloutWaits adds to held why the update or restart of a job does not replace tasks.
func (l *Leader) explainRolloutWaits(now time.Time, job *Job, held map[string]string) {
	waits := map[string]string{}
	awaited := l.state.awaitedTask(job)
	if r := l.rollouts[job.Key]; r != nil {
		maps.Copy(waits, r.waits)
		awaited = cmp.Or(awaited, r.coordinator)
	}
	if awaited != nil {
		waits[awaited.ID] = l.explainCoordinatorWait(job, awaited)
	}
	var prefix string
	switch {
	case job.Update == nil:
		prefix = "waiting to be restarted: "
	case job.updateConfig().SLAAware:
		prefix = "waiting to be updated (sla_aware): "
		l.state.addWaitsFormat3(job, now, waits)
	default:
		prefix = "waiting to be updated while an instance cannot run: "
	}
	for id, reason := range waits {
		if reason != "" && held[id] == "" {
			held[id] = prefix + Reword(reason)
		}
	}
}

// explainCoordinatorWait explains why the job's coordinator has not allowed a task to be
// stopped. It returns "" if the job has no coordinator or the coordinator has allowed it.
func (l *Leader) explainCoordinatorWait(job *Job, t *Task) string {
	policy := job.sla()
	switch {
	case policy.Coordinator == "" || l.allowed[t.ID]:
		return ""
	case l.denied[t.ID].reason != "":
		return fmt.Sprintf("the SLA coordinator %s denied the request: %s", text.RedactWebhooks(policy.Coordinator), l.denied[t.ID].reason)
	}
	return fmt.Sprintf("the SLA coordinator %s has not responded yet", text.RedactWebhooks(policy.Coordinator))
}
