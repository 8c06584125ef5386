package cluster

import (
	"slices"
	"strings"
	"time"

	"github.com/dewarhq/dewar/task"
)

// This file is also compiled into the last release; see compare_test.go.

// outcome is what users notice of a scenario. All but the exit status and the duration of the command is
// measured at the simulated processes, so it does not depend on what Dewar reports.
//
// A server serves from when it would pass its check until it gets a signal or exits. One that is going to
// crash or hang by itself is faulty, and never serves, so that the phase of a crash loop does not matter.
type outcome struct {
	Status int `json:"status"`
	Took   int `json:"took"` // in seconds

	LaterStatuses []int `json:"later_statuses,omitempty"` // of the commands among the follow-ups

	// These count instances at the end of the scenario. The new revision is scenario.intended.
	Old    int `json:"old"`    // those that serve with another revision only
	New    int `json:"new"`    // those that serve with the new revision
	Broken int `json:"broken"` // those that have a task of the new revision, but do not serve

	// Fewest is the smallest number of instances that served at any time since the deployment began.
	Fewest int `json:"fewest"`

	// Served is the total number of seconds for which instances served until windowEnd.
	Served int `json:"served"`

	// Outage is the number of seconds for which no instance served until windowEnd.
	Outage int `json:"outage,omitempty"`

	// Misplaced is the number of web's tasks that were launched in violation of their constraint.
	Misplaced int `json:"misplaced,omitempty"`

	Neighbors []neighborOutcome `json:"neighbors,omitempty"` // in the order of scenario.neighbors
}

// neighborOutcome is what a neighbor got until windowEnd.
type neighborOutcome struct {
	Wait    int `json:"wait"`    // seconds from its creation until its first process started, or until windowEnd
	Runs    int `json:"runs"`    // processes that started, and that Dewar did not stop
	Stopped int `json:"stopped"` // processes that Dewar stopped
}

// serverRun is a run of web's server.
type serverRun struct {
	*process
	task     *Task
	isNew    bool
	isFaulty bool
}

// serverRuns returns the runs of web's servers. Its caller holds Cluster.mu.
func (s scenario) serverRuns(tasks []*Task) (runs []serverRun) {
	for _, t := range tasks {
		if t.Job != webKey {
			continue
		}
		cmdline := serverCmdline(t)
		planned := newProcess(task.RunID{}, cmdline, t.Host.Name)
		horizon := planned.started.Add(never)
		isFaulty := planned.exitAt.Before(horizon) || planned.hangAt.Before(horizon)
		for _, p := range t.runs {
			if p.id.Process == "web" {
				runs = append(runs, serverRun{process: p, task: t, isNew: hasServerVersion(t, s.intended), isFaulty: isFaulty})
			}
		}
	}
	return runs
}

func serverCmdline(t *Task) string { return t.Spec.Processes[len(t.Spec.Processes)-1].Cmdline }

func hasServerVersion(t *Task, version string) bool {
	return slices.Contains(strings.Fields(serverCmdline(t)), version)
}

// endTimes returns the times at which the run may have stopped serving. Those that have not come are zero.
func (r serverRun) endTimes() []time.Time {
	return []time.Time{r.signaled, r.ended, r.task.ended, r.task.unready}
}

func (r serverRun) servesAt(at time.Time) bool {
	hasEnded := slices.ContainsFunc(r.endTimes(), func(end time.Time) bool { return hasHappened(end, at) })
	return !r.isFaulty && hasHappened(r.readyAt, at) && !hasEnded
}

// servingAt returns the instances that serve at some time. The value is true for the new revision.
func servingAt(runs []serverRun, at time.Time) map[int]bool {
	instances := map[int]bool{}
	for _, r := range runs {
		if r.servesAt(at) {
			instances[r.task.Instance] = instances[r.task.Instance] || r.isNew
		}
	}
	return instances
}

// measureService fills in what web's processes have done. Its caller holds Cluster.mu.
func (o *outcome) measureService(s scenario, tasks []*Task) {
	runs := s.serverRuns(tasks)
	now := time.Now()

	// The number of serving instances can change only at these times.
	changes := []time.Time{deploymentStart, windowEnd, now}
	for _, r := range runs {
		changes = append(changes, r.readyAt)
		changes = append(changes, r.endTimes()...)
	}
	changes = slices.DeleteFunc(changes, func(at time.Time) bool { return at.Before(deploymentStart) || at.After(now) })
	slices.SortFunc(changes, time.Time.Compare)

	o.Fewest = len(runs)
	var served, outage time.Duration
	for i, at := range changes {
		count := len(servingAt(runs, at))
		o.Fewest = min(o.Fewest, count)
		if !at.Before(windowEnd) {
			continue
		}
		period := changes[i+1].Sub(at)
		served += time.Duration(count) * period
		if count == 0 {
			outage += period
		}
	}
	o.Served = wholeSeconds(served)
	o.Outage = wholeSeconds(outage)

	serving := servingAt(runs, now)
	for _, isNew := range serving {
		if isNew {
			o.New++
		} else {
			o.Old++
		}
	}
	for _, t := range tasks {
		if _, serves := serving[t.Instance]; t.Job == webKey && t.ended.IsZero() && hasServerVersion(t, s.intended) && !serves {
			o.Broken++
		}
	}
}

// measureNeighbor returns what a neighbor's processes have done. Its caller holds Cluster.mu.
func measureNeighbor(n neighbor, tasks []*Task) (o neighborOutcome) {
	firstStart := windowEnd
	for _, t := range tasks {
		if t.Job != "www/prod/"+n.name {
			continue
		}
		for _, p := range t.runs {
			switch {
			case p.started.After(windowEnd):
			case hasHappened(p.signaled, windowEnd):
				o.Stopped++
			default:
				o.Runs++
			}
			if p.started.Before(firstStart) {
				firstStart = p.started
			}
		}
	}
	o.Wait = wholeSeconds(firstStart.Sub(deploymentStart.Add(n.at)))
	return o
}

func wholeSeconds(d time.Duration) int { return int(d.Round(time.Second).Seconds()) }
