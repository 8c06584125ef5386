package query

import (
	"slices"
	"time"

	"github.com/dewarhq/dewar/scheduler/fsm"
)

// SLA is the availability of a job's instances.
type SLA struct {
	Uptime float64       // the share of the observed time in which they were ready, from 0 to 1
	Start  time.Duration // the median time from the creation of a task until it was RUNNING; 0 if there was none
}

// Measure returns the SLA of a period from the remembered tasks of a job (TasksOf). An instance
// is up while any of its tasks is ready. Otherwise it is down, unless it has no active task
// (a user stopped it) or the state of one is unknown; that time does not count. Measure
// returns false if no time counts.
func Measure(tasks []*fsm.Task, from, to time.Time) (SLA, bool) {
	edges := map[int][]edge{} // by instance
	var starts []time.Duration
	for _, t := range tasks {
		edges[t.Instance] = appendEdges(edges[t.Instance], t, from, to)
		if t.Ran.After(from) {
			starts = append(starts, t.Ran.Sub(t.Events[0].At))
		}
	}
	var up, down float64 // in seconds, because a day of many instances overflows a Duration
	for _, list := range edges {
		u, d := sumAvailability(list)
		up += u.Seconds()
		down += d.Seconds()
	}
	if up+down == 0 {
		return SLA{}, false
	}
	sla := SLA{Uptime: up / (up + down)}
	if len(starts) > 0 {
		slices.Sort(starts)
		sla.Start = starts[len(starts)/2]
	}
	return sla, true
}

// availability is what is known about an active task between two of its steps.
type availability int

const (
	taskDown availability = iota
	taskUnobserved
	taskUp
)

// edge is the start (delta 1) or the end (delta -1) of a span in which a task has an availability.
type edge struct {
	at    time.Time
	kind  availability
	delta int
}

// appendEdges appends the spans in which a task was active, clipped to a period.
func appendEdges(edges []edge, t *fsm.Task, from, to time.Time) []edge {
	for n, step := range t.Events {
		start, end := step.At, to
		if n+1 < len(t.Events) && t.Events[n+1].At.Before(to) {
			end = t.Events[n+1].At
		}
		if start.Before(from) {
			start = from
		}
		if !step.Status.Active() || !start.Before(end) {
			continue
		}
		kind := taskDown
		switch {
		case step.Status == fsm.TaskPartitioned, n+1 == t.HistoryGap():
			kind = taskUnobserved
		case step.Status == fsm.TaskRunning && !step.Unready:
			kind = taskUp
		}
		edges = append(edges, edge{start, kind, 1}, edge{end, kind, -1})
	}
	return edges
}

// sumAvailability returns how long an instance was up and down. Its tasks may overlap in any way.
func sumAvailability(edges []edge) (up, down time.Duration) {
	slices.SortFunc(edges, func(a, b edge) int { return a.at.Compare(b.at) })
	var tasks [taskUp + 1]int
	for n, e := range edges[:max(0, len(edges)-1)] {
		tasks[e.kind] += e.delta
		length := edges[n+1].at.Sub(e.at)
		switch {
		case tasks[taskUp] > 0:
			up += length
		case tasks[taskUnobserved] == 0 && tasks[taskDown] > 0:
			down += length
		}
	}
	return up, down
}

// HistoryWindow returns the part of a window before now that the history of a job covers. That
// starts with the job's first task. A job whose tasks keep exiting or flapping loses history
// early; before that point only its stable instances would count.
func HistoryWindow(tasks []*fsm.Task, window time.Duration, now time.Time) time.Duration {
	known := map[string]bool{"": true}
	var age, oldestEnd time.Duration
	ended := 0
	for _, t := range tasks {
		known[t.ID] = true
		age = max(age, now.Sub(t.Events[0].At))
		if !t.Status.Active() && !t.Retained { // tasks are forgotten in the order of their ends
			ended++
			oldestEnd = max(oldestEnd, now.Sub(t.Since()))
		}
		if gap := t.HistoryGap(); gap >= 0 {
			window = min(window, max(fsm.MinHistoryAge, now.Sub(t.Events[gap].At)))
		}
	}
	followsForgotten := func(t *fsm.Task) bool { return !known[t.Ancestor] && now.Sub(t.Events[0].At) < window }
	if ended >= fsm.MaxHistoryTasks && slices.ContainsFunc(tasks, followsForgotten) {
		window = min(window, max(fsm.MinHistoryAge, oldestEnd))
	}
	return min(window, age)
}
