package move

import (
	"fmt"
	"slices"
	"time"

	"github.com/dewarhq/dewar/task"
)

// life is the task of an instance, here or in Aurora. The zero value is none.
type life struct {
	id, status string
	since      time.Time
}

func (l life) ended() bool {
	return slices.Contains([]string{"FINISHED", "FAILED", "KILLED", "LOST"}, l.status)
}

func (l life) hasRun(long task.Duration, now time.Time) bool {
	return l.status == "RUNNING" && now.Sub(l.since) >= time.Duration(long)
}

// rule says when Aurora's task of an instance may end.
type rule struct {
	task.UpdateConfig
	sla  task.SLAPolicy
	size int
}

// hindrance returns why it may not end now, or "". An instance that runs in both places counts once.
func (r *rule) hindrance(instance int, here, there map[int]life, now time.Time) string {
	long := r.sla.Duration
	switch {
	case here[instance].status != "RUNNING":
		return "it does not run here yet"
	case !here[instance].hasRun(r.Watch, now):
		return fmt.Sprintf("it is watched here for %s", r.Watch)
	case here[instance].hasRun(long, now) || !there[instance].hasRun(long, now):
		return "" // as many will count as before
	}
	serving := 0
	for i := range r.size {
		if i != instance && (here[i].hasRun(long, now) || there[i].hasRun(long, now)) {
			serving++
		}
	}
	if needed := r.sla.Needed(r.size); serving < needed {
		return fmt.Sprintf("sla_policy needs %d instances that have run for %s, and there would be %d", needed, long, serving)
	}
	return ""
}
