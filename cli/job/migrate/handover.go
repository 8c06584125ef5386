package migrate

import (
	"fmt"
	"time"

	"github.com/dewarhq/dewar/internal/text"
	"github.com/dewarhq/dewar/mesos/aurora/wire"
	"github.com/dewarhq/dewar/scheduler/api/v1"
	"github.com/dewarhq/dewar/task"
)

// taskState is the task of an instance in Dewar or in Aurora. The zero value means that there
// is none.
type taskState struct {
	id, status string
	since      time.Time
	scheduled  *wire.ScheduledTask // nil for a task in Dewar
}

// statusNotReady replaces RUNNING for a task in Dewar that is not ready.
const statusNotReady = "not ready"

// handoverStatus returns the status of a task in Dewar. As in an update, a task counts as running
// only while it is ready.
func handoverStatus(t *v1.Task) string {
	if t.Status == v1.TaskRunning && t.Ready != nil && !*t.Ready {
		return statusNotReady
	}
	return t.Status
}

func (t taskState) hasRunFor(minUptime task.Duration, now time.Time) bool {
	return t.status == v1.TaskRunning && now.Sub(t.since) >= time.Duration(minUptime)
}

// handoverPolicy decides when Aurora's task of an instance may be killed.
type handoverPolicy struct {
	task.UpdateConfig
	sla  task.SLAPolicy
	size int
}

// blockReason returns why Aurora's task may not be killed yet, or "". An instance that runs
// under both schedulers counts once.
func (p *handoverPolicy) blockReason(instance int, dewar, aurora map[int]taskState, now time.Time) string {
	minUptime := p.sla.Duration
	switch {
	case dewar[instance].status == statusNotReady:
		return "not ready in Dewar yet"
	case dewar[instance].status != v1.TaskRunning:
		return "not running in Dewar yet"
	case !dewar[instance].hasRunFor(p.Watch, now):
		return fmt.Sprintf("watching the new task for %s", p.Watch)
	case dewar[instance].hasRunFor(minUptime, now) || !aurora[instance].hasRunFor(minUptime, now):
		return "" // the number of serving instances does not drop
	}
	serving := 0
	for i := range p.size {
		if i != instance && (dewar[i].hasRunFor(minUptime, now) || aurora[i].hasRunFor(minUptime, now)) {
			serving++
		}
	}
	if needed := p.sla.MinAvailable(p.size); serving < needed {
		return fmt.Sprintf("sla_policy requires %s with an uptime of %s, which would drop to %d", text.Count(needed, "instance"), minUptime, serving)
	}
	return ""
}
