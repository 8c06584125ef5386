package service

import (
	"time"

	v1 "github.com/dewarhq/dewar/scheduler/api/v1"
	"github.com/dewarhq/dewar/scheduler/fsm"
	"github.com/dewarhq/dewar/scheduler/query"
)

// InstanceHealth returns the health of an instance. Every view of the scheduler derives from it.
func InstanceHealth(s *fsm.State, slot fsm.Slot, now time.Time) v1.InstanceHealth {
	inst := s.Instances[slot]
	newest := s.Tasks[inst.Task]
	if newest == nil {
		return v1.InstanceHealth{}
	}
	serving := s.ServingTask(slot)
	h := v1.InstanceHealth{Ready: serving.Ready(), Listed: serving.Listed()}
	h.CrashLoop = s.CrashLooping(slot, now) && !hasOutlivedCrashLoop(newest, s.Tasks[newest.Ancestor], now)
	if newest.Status.Active() && newest.Health != nil {
		h.PendingRestarts = max(0, newest.Health.Failures-newest.Health.Restarts)
	}
	for t := newest; t != nil; t = s.Tasks[t.Ancestor] {
		if t != newest && inst.PrecedesStart(t) {
			break
		}
		if t != newest && (t.Status == fsm.TaskFailed || t.Status == fsm.TaskFinished) {
			h.Restarts++
		}
		if t.Health == nil {
			continue
		}
		h.Restarts += t.Health.Restarts
		if failure := t.Health.LastFailure.Value(); h.LastFailure == nil && failure.Process != "" {
			rule, reason := failure.Stop()
			h.LastFailure = &v1.ProcessFailure{
				Task: t.ID, Process: failure.Process, Exit: failure.Exit, Output: failure.Output, StoppedBy: string(rule), StopReason: reason,
			}
		}
	}
	return h
}

// hasOutlivedCrashLoop reports whether t appears to have ended its instance's crash loop: it has
// been ready for at least 10 seconds, and for twice as long as its ancestor, the task before it,
// ran. It returns false if ancestor is nil. This lets views show a recovery early;
// fsm.State.CrashLooping, which the scheduler's rules use, waits a full minute.
func hasOutlivedCrashLoop(t, ancestor *fsm.Task, now time.Time) bool {
	const minReadyTime = 10 * time.Second
	if !t.Ready() || t.CrashLooping() || ancestor == nil {
		return false
	}
	var ran time.Duration
	if !ancestor.Ran.IsZero() {
		ran = ancestor.Since().Sub(ancestor.Ran)
	}
	return now.Sub(t.Since()) >= max(minReadyTime, 2*ran)
}

// JobHealth sums the health of a job's instances.
func JobHealth(s *fsm.State, j *fsm.Job, now time.Time) *v1.JobHealth {
	sum := &v1.JobHealth{}
	steady, idle := s.SteadyOf(j), s.IdleOf(j)
	for i := range j.Size {
		if i < len(steady) && steady[i] {
			sum.Ready++
			continue
		}
		if i < len(idle) && idle[i] {
			continue
		}
		h := InstanceHealth(s, fsm.Slot{Job: j.Key, Instance: i}, now)
		sum.Restarts += h.Restarts
		if h.Ready {
			sum.Ready++
		} else if h.Listed {
			sum.Degraded++
		}
		if h.CrashLoop {
			sum.CrashLooping++
		}
	}
	return sum
}

// slaWindow is the period over which job uptime is measured, limited by task retention.
const slaWindow = 24 * time.Hour

// SLAOf returns the SLA statistics of a service. It returns nil if the job is not a service or
// there is nothing to measure yet.
func SLAOf(j *fsm.Job, tasks []*fsm.Task, now time.Time) *v1.SLA {
	if !j.Configs[j.Revision].Job.Service {
		return nil
	}
	window := query.HistoryWindow(tasks, slaWindow, now)
	stats, measured := query.Measure(tasks, now.Add(-window), now)
	if !measured {
		return nil
	}
	return &v1.SLA{Window: window.Seconds(), Uptime: stats.Uptime, Start: stats.Start.Seconds()}
}
