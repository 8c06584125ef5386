package jobs

import (
	"fmt"
	"slices"
	"strings"

	"github.com/dewarhq/dewar/internal/text"
	v1 "github.com/dewarhq/dewar/scheduler/api/v1"
)

// Goal is the job state that a command waits for.
type Goal int

// These are the possible goals.
const (
	Settled    Goal = iota // all desired instances are ready or, for a batch job, have terminated
	Up                     // all desired instances are RUNNING, ready or not
	Terminated             // all tasks have terminated, including earlier tasks and tasks of removed instances
	Finished               // like Terminated, but an instance that did not succeed is a failure
	Serving                // like Settled, but it is a failure if all instances are stopped, or there are none
	Restarted              // like Settled, but it is a failure if the restart ends early
)

// Progress counts the desired instances that have reached the goal.
type Progress struct {
	Reached, Wanted int
	Failed          string // status of an instance that terminated unsuccessfully
	Unknown         []int  // instances that are done, but whose results an older scheduler has discarded
	Summary         string // number of instances by status; with goal Serving, also the awaited rollout
	Rollout         string // describes an update or restart, if only that keeps the job from the goal
	CrashLoop       string // with goal Settled or Serving, describes a crash-looping service instance
	RestartFailure  string // with goal Restarted, why the restart has ended early

	Lost   []v1.Task // with goal Terminated, the tasks whose exit no host has confirmed
	Killed []v1.Task // with goal Terminated, the tasks that were stopped

	// Blocking is the instance that CrashLoop or Failed is about, or else the first that has not
	// reached the goal. It may be nil.
	Blocking *v1.Instance
}

// Done reports whether the goal is reached.
func (p Progress) Done() bool { return p.Reached == p.Wanted }

// ComputeProgress returns the progress of a job, or of the instances in only.
func ComputeProgress(j *v1.JobStatus, goal Goal, only []int) Progress {
	p := Progress{Summary: FormatHealthCounts(TaskCounts(&j.Job), j.Health)}
	if goal == Restarted && j.RestartFailure != nil {
		p.RestartFailure = RestartFailure(j.RestartFailure)
	}
	selected := map[int]bool{}
	for _, i := range only {
		selected[i] = true
	}
	betweenRuns := j.Cron != "" && len(j.Tasks) == 0 && j.Severity == 0 // there is no run to judge
	awaitsExit := goal == Terminated || goal == Finished
	stopped, stillStopping := 0, 0
	restarted := 0
	for _, t := range j.Removed {
		if awaitsExit && (len(only) == 0 || selected[t.Instance]) {
			p.Wanted++
			stillStopping++
		}
	}
	for _, i := range j.Each {
		if len(only) > 0 && !selected[i.Instance] {
			continue
		}
		p.Wanted++
		status := ""
		if i.Task != nil {
			status = i.Task.Status
		}
		var reached bool
		switch {
		case awaitsExit || i.Wanted != v1.InstanceRunning:
			reached = status == "" || statusRank(status) >= statusRank(v1.TaskFinished)
		case j.Stale.Affects(i.Instance):
		case goal == Up:
			reached = status == v1.TaskRunning
		case j.Service && CrashLooping(&i):
			if p.CrashLoop == "" && j.Rolling == "" { // a restart or an update may be about to replace it
				p.CrashLoop = describeCrashLoop(j.Key, &i)
				p.Blocking = &i
			}
		case j.Service && p.RestartFailure != "": // a task that still serves was not restarted
			reached = Ready(i.Task) && !slices.Contains(j.RestartFailure.Remaining, i.Instance)
		case j.Service:
			reached = Serves(&i)
		}
		if i.Wanted == v1.InstanceStopped {
			stopped++
		}
		if reached && awaitsExit && i.Older != nil {
			stillStopping++
		} else if reached {
			p.Reached++
		}
		if _, awaitsTurn := slices.BinarySearch(j.RestartRemaining, i.Instance); reached && !awaitsTurn {
			restarted++
		}
		if goal == Terminated && status == v1.TaskLost {
			p.Lost = append(p.Lost, *i.Task)
		}
		if goal == Terminated && status == v1.TaskKilled {
			p.Killed = append(p.Killed, *i.Task)
		}
		if goal != Terminated && i.Wanted == v1.InstanceDone && status != v1.TaskFinished && p.Failed == "" {
			p.Failed = status
			p.Blocking = &i
		}
		if goal != Terminated && i.Wanted == v1.InstanceDone && i.Task == nil && !betweenRuns {
			p.Unknown = append(p.Unknown, i.Instance)
		}
		killed := i.Wanted == v1.InstanceStopped && goal == Finished
		if p.Blocking == nil && (!reached || killed) {
			p.Blocking = &i
		}
	}
	if stillStopping > 0 {
		p.Summary = strings.TrimPrefix(p.Summary+"; "+text.Count(stillStopping, "earlier task")+" still stopping", "; ")
	}
	isBatch := !j.Service && j.Cron == ""
	mustSucceed := goal == Finished || (isBatch && (goal == Settled || goal == Restarted))
	if p.Failed == "" && ((mustSucceed && stopped > 0) || (goal == Serving && stopped == p.Wanted)) {
		p.Failed = v1.TaskKilled
	}
	if goal != Terminated && j.Rolling != "" && p.Done() { // running tasks may still be the old ones
		p.Reached--
		p.Rollout = text.Printable(j.Rolling)
		if goal == Serving { // the user did not start the rollout, and may not know that it is paused
			p.Summary += "; " + p.Rollout
		}
	}
	if goal == Restarted {
		p.Reached = min(p.Reached, restarted)
	}
	return p
}

func describeCrashLoop(key string, i *v1.Instance) string {
	description := fmt.Sprintf("instance %s/%d is in a crash loop", key, i.Instance)
	if i.Health != nil && i.Health.LastFailure != nil {
		description += ": " + text.Printable(i.Health.LastFailure.String())
	}
	return description
}

// Line describes the progress of a job. barWidth is the width of the progress bar; 0 means
// none.
func (p Progress) Line(key string, barWidth int) string {
	progressBar := ""
	if barWidth > 0 && p.Wanted > 0 {
		full := barWidth * p.Reached / p.Wanted
		progressBar = strings.Repeat("█", full) + strings.Repeat("░", barWidth-full) + "  "
	}
	return fmt.Sprintf("%s  %s%d of %d  %s", key, progressBar, p.Reached, p.Wanted, p.Summary)
}
