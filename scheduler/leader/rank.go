package leader

import (
	"cmp"
	"maps"
	"slices"

	"github.com/dewarhq/dewar/scheduler/fsm"
	"github.com/dewarhq/dewar/task"
)

// When capacity is short, the order of placement decides which jobs run. The preferred tier goes
// first, then higher priorities, then kindOrder. Priorities are comparable only within one role and
// tier, or a role could get ahead of all others by choosing a large number. So a rank has the
// position of a priority within its role, and the highest priorities of all roles are equal.

// rank is the position of a job in the order of placement. Lower values come first.
type rank struct {
	tier     int // 0 if it is preferred
	priority int // number of higher priorities that are pending in its priorityGroup
	kind     int // see kindOrder
}

func (r rank) compare(other rank) int {
	return cmp.Or(r.tier-other.tier, r.priority-other.priority, r.kind-other.kind)
}

// kindOrder puts jobs with instances: all first, because they cannot use another host, and batch jobs
// last, because a backlog would keep a service down for as long as it lasts.
func kindOrder(j *task.Job) int {
	switch {
	case j.Everywhere:
		return 0
	case j.Service:
		return 1
	}
	return 2
}

// groupByRank groups queues by rank, in the order of placement. Within a group, the queue that has
// waited longest for its turn is first. A queue moves the lower priorities of its role back only if
// competes returns true for it, so that a job that fits nowhere does not put its role at a
// disadvantage.
func groupByRank(s *fsm.State, open []*queue, competes func(*queue) bool) (groups [][]*queue) {
	if len(open) <= 1 {
		return [][]*queue{open}
	}
	lowest := map[priorityGroup]int{}
	for _, q := range open {
		j := queueJob(s, q)
		group := priorityGroup{j.Role, j.Tier}
		if p, known := lowest[group]; !known || j.Priority < p {
			lowest[group] = j.Priority
		}
	}
	priorities := map[priorityGroup][]int{}
	for _, q := range open {
		j := queueJob(s, q)
		group := priorityGroup{j.Role, j.Tier}
		// The lowest priority moves no other back, which saves the search of competes.
		if j.Priority > lowest[group] && !slices.Contains(priorities[group], j.Priority) && competes(q) {
			priorities[group] = append(priorities[group], j.Priority)
		}
	}
	slices.SortFunc(open, func(a, b *queue) int { return cmp.Compare(a.turn, b.turn) })
	byRank := map[rank][]*queue{}
	for _, q := range open {
		j := queueJob(s, q)
		r := rank{kind: kindOrder(j)}
		if j.Tier != task.Preferred {
			r.tier = 1
		}
		for _, p := range priorities[priorityGroup{j.Role, j.Tier}] {
			if p > j.Priority {
				r.priority++
			}
		}
		byRank[r] = append(byRank[r], q)
	}
	for _, r := range slices.SortedFunc(maps.Keys(byRank), rank.compare) {
		groups = append(groups, byRank[r])
	}
	return groups
}

// hasRank reports whether a job has a non-default tier or priority.
func hasRank(j *task.Job) bool { return j.Tier != task.Preemptible || j.Priority != 0 }

// priorityGroup identifies the jobs whose priorities are comparable.
type priorityGroup struct {
	role string
	tier task.Tier
}

func queueJob(s *fsm.State, q *queue) *task.Job { return &s.Jobs[q.job].Configs[q.revision].Job }
