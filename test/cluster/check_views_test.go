package cluster

import (
	"fmt"
	"slices"
	"strings"
	"time"

	v1 "github.com/dewarhq/dewar/scheduler/api/v1"
)

// deliveryTime is how long a status update may take. An agent repeats it every 10 seconds.
const deliveryTime = 25 * time.Second

// lossTime returns how long the scheduler may take to learn that an agent is lost. A new master waits ten
// minutes for its agents, and then reports their tasks only in the next reconciliation.
func (h *history) lossTime() time.Duration {
	if h.masterRestarted {
		return 16 * time.Minute
	}
	return 2 * time.Minute
}

// isHiddenByOutage reports whether an outage of the master may be withholding a message from or to a task.
// See isSettled.
func (h *history) isHiddenByOutage(t *Task) bool {
	unchanged := t.isAlive() && len(t.unacknowledged) == 0 && h.status[t.ID] == v1.TaskRunning && h.isSteady(t.Host, 0)
	return !h.isSettled() && !unchanged
}

// checkAgreement checks that the endpoints and the status of a job agree with the truth.
func (h *history) checkAgreement(j *job) {
	for _, t := range h.tasks {
		if t.Job != j.Key || (!t.isAlive() && h.find(t.ID) != t) || h.isHiddenByOutage(t) {
			continue
		}
		listed := slices.ContainsFunc(h.endpoints, func(e v1.Endpoint) bool {
			return e.Task == t.ID && e.Host == t.Host.Name && e.Ports["http"] == t.Ports["http"]
		})
		active := slices.ContainsFunc(h.active, func(other v1.Task) bool { return other.ID == t.ID })
		switch {
		case !t.Host.isReachable() && listed && j.Service:
			h.suspect(min(h.lossTime(), 3*time.Minute+deliveryTime), "%s of a service is an endpoint, although its host is unreachable", t)
		case !t.Host.isReachable() && listed:
			h.suspect(h.lossTime(), "%s is an endpoint, although its host is unreachable", t)
		case !h.isSteady(t.Host, 0):
		case listed != (t.level() > down):
			h.suspect(deliveryTime, "%s is an endpoint: %v, but its report %d disagrees", t, listed, len(t.reports))
		case t.isAlive() && !active && !t.health().Stopping:
			h.suspect(deliveryTime, "%s runs, but the scheduler neither knows nor stops it", t)
		case !t.isAlive() && active && h.status[t.ID] != v1.TaskPartitioned && h.status[t.ID] != v1.TaskKilling:
			h.suspect(deliveryTime, "%s has terminated, but the scheduler does not know", t)
		}
	}
	current := h.config(j, j.Revision)
	for _, inst := range j.Each {
		tasks, best := h.alive(j.Key, inst.Instance), down
		for _, t := range tasks {
			best = max(best, t.level())
		}
		unknown := slices.ContainsFunc(h.launched(j.Key, inst.Instance), func(t *Task) bool {
			mayRun := t.isAlive() || !v1.IsTerminal(h.status[t.ID])
			return mayRun && (!h.isSteady(t.Host, 0) || h.isHiddenByOutage(t))
		})
		if unknown || !j.Service {
			continue
		}
		if inst.Health.Ready != (best == ready) || inst.Health.Listed != (best > down) {
			h.suspect(deliveryTime, "the status of %s/%d is ready=%v listed=%v, but its tasks %v have level %d", j.Key, inst.Instance, inst.Health.Ready, inst.Health.Listed, tasks, best)
		}
		shown := slices.ContainsFunc(j.OtherRevisions, func(use v1.RevisionUse) bool { return slices.Contains(use.Instances, inst.Instance) })
		if len(tasks) == 1 && best > down && tasks[0].ID == inst.Task.ID && version(&tasks[0].Spec) != version(&current.Task) && !shown && inst.Older == nil && !j.isUpdating() && inst.Task.Status == v1.TaskRunning {
			h.suspect(deliveryTime, "the status of %s hides that %s runs another revision", j.Key, tasks[0])
		}
	}
}

// isUnreachable reports whether the scheduler has lost contact with a task that has the port http.
func (h *history) isUnreachable(job string, port int) bool {
	return slices.ContainsFunc(h.Launches(job), func(t *Task) bool {
		if t.Ports["http"] != port {
			return false
		}
		known := v1.Task{Status: h.status[t.ID]}
		if known.Status == "" && t.Launched.Before(h.forgotAt) { // a restore hides the events of its first moment
			h.get("/v1/tasks/"+t.ID, &known)
		}
		return known.Status == v1.TaskPartitioned || known.Status == v1.TaskLost
	})
}

// checkOtherViews checks that DNS, the metrics and job diff agree with the endpoints and the status.
func (h *history) checkOtherViews() {
	h.handleEvents()
	if h.leader == nil || !h.expectsLeader() || !h.refresh() {
		return
	}
	var problems []string
	_, metrics := h.Get(h.leader.URL + "/metrics")
	for key, j := range h.jobs {
		var want []int
		for _, e := range h.endpoints {
			if e.Job == key {
				want = append(want, e.Ports["http"])
			}
		}
		slices.Sort(want)
		got, err := h.leader.LookupSRV("_http._tcp." + strings.TrimPrefix(key, jobKey("")) + ".prod.www.dewar.internal")
		if len(want) == 0 { // DNS then keeps the tasks that are unreachable
			got = slices.DeleteFunc(got, func(port int) bool { return h.isUnreachable(key, port) })
		}
		if err != nil || !slices.Equal(got, want) {
			problems = append(problems, fmt.Sprintf("DNS has the ports %v for %s (error: %v), but the endpoints have %v", got, key, err, want))
		}
		ready := len(slices.DeleteFunc(slices.Clone(j.Each), func(inst v1.Instance) bool { return !inst.Health.Ready }))
		sample := fmt.Sprintf("dewar_scheduler_job_ready_instances{key=%q} %d\n", key, ready)
		if j.Service && (j.Health.Ready != ready || !strings.Contains(metrics, sample)) {
			problems = append(problems, fmt.Sprintf("the metrics or the summary of %s lack its %d ready instances", key, ready))
		}
		if len(j.OtherRevisions) > 0 {
			config := *h.config(j, j.Revision)
			config.Instances = j.Instances
			if diff, err := h.Client.DiffJob(h.t.Context(), &config); err == nil && len(diff.Lines) == 0 {
				problems = append(problems, fmt.Sprintf("job diff hides that %s runs other revisions", key))
			}
		}
	}
	cursor := h.cursor
	if h.handleEvents(); len(problems) > 0 && h.cursor == cursor {
		h.failf("%s", problems[0])
	}
}
