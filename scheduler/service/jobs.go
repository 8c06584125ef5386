package service

import (
	"cmp"
	"slices"
	"strings"
	"time"

	v1 "github.com/dewarhq/dewar/scheduler/api/v1"
	"github.com/dewarhq/dewar/scheduler/fsm"
	"github.com/dewarhq/dewar/scheduler/leader"
	"github.com/dewarhq/dewar/scheduler/query"
	"github.com/dewarhq/dewar/scheduler/store"
	"github.com/dewarhq/dewar/task"
	"github.com/dewarhq/dewar/task/oneoff"
)

// Jobs lists the jobs whose keys match a pattern, or all jobs if it is empty.
func (s *Service) Jobs(p Principal, pattern string) (v1.Jobs, error) {
	match, err := authorizeList(p, pattern)
	if err != nil {
		return v1.Jobs{}, err
	}
	list := []v1.Job{}
	staleness := s.store.Staleness()
	s.store.View(func(state *fsm.State) {
		for key, j := range state.Jobs {
			if match(key) && (!j.IsOneOff() || strings.Contains(pattern, oneoff.Marker)) {
				list = append(list, jobSummary(state, j, staleness))
			}
		}
	})
	slices.SortFunc(list, func(a, b v1.Job) int { return cmp.Compare(a.Key, b.Key) })
	return redacted(p, NoJob, v1.Jobs{Jobs: list}), nil
}

// jobSummary returns a job's entry in the job list.
func jobSummary(s *fsm.State, j *fsm.Job, staleness store.Staleness) v1.Job {
	config := &j.Configs[j.Revision].Job
	summary := v1.Job{
		Key: string(j.Key), Cluster: config.Cluster, Service: config.Service, Instances: j.Size,
		Tasks: map[string]int{}, Revision: j.Revision, Created: j.Created, Cron: config.CronSchedule,
		Health: JobHealth(s, j, time.Now()),
	}
	states := InstanceStates(s, j)
	state, severity := JobState(s, j, states)
	summary.State = state
	summary.NewestRevision = versionOf(j).newest
	summary.OlderRunning = len(PendingReplacements(s, j))
	summary.Severity = int(severity)
	summary.UpdateState = UpdateBadge(j)
	summary.Cause, _ = JobCause(s, j, states)
	summary.Stale = JobStale(s, j.Key, staleness)
	if summary.Stale != nil {
		summary.Severity = int(max(severity, SeverityWaiting))
		summary.Cause = strings.TrimSuffix(summary.Stale.String()+"; "+summary.Cause, "; ")
	}
	if j.Cron != nil {
		summary.CronHeld = string(j.Cron.Suspended)
	}
	for status, n := range s.Counts(j.Key) {
		summary.Tasks[string(status)] = n
	}
	return summary
}

// findJob returns a job, or nil if it does not exist.
func findJob(st *store.Store, key fsm.Key) (j *fsm.Job) {
	st.View(func(s *fsm.State) { j = s.Jobs[key] })
	return j
}

// jobNotFound returns the error for an unknown job, suggesting a similar name if there is one.
// A follower refers to the leader instead, which may know a job that was just created.
func (s *Service) jobNotFound(key fsm.Key) error {
	if err := s.node.notLeaderError(); !s.node.IsLeader() && err.Leader.URL != "" {
		return err
	}
	var names []string
	s.store.View(func(state *fsm.State) {
		for other := range state.Jobs {
			names = append(names, string(other))
		}
	})
	return errorf(NotFound, "", "job %s not found%s", task.Quote(string(key)), suggest(string(key), names))
}

// jobView is a snapshot of a job with its instances and their newest tasks, which may be nil.
type jobView struct {
	*fsm.Job
	summary   v1.Job
	instances []*fsm.Instance
	tasks     []*fsm.Task
	health    []v1.InstanceHealth
	allTasks  []*fsm.Task // every retained task of the job
	older     []*fsm.Task // by instance: see fsm.State.Older
	serving   []*fsm.Task // by instance: see fsm.State.ServingTask
	removed   []*fsm.Task // active tasks of instances that the job no longer has
	budget    *v1.RestartBudget
	canaries  map[int]*fsm.Task
	rollout   string           // see describeRollout
	others    []v1.RevisionUse // see OtherRevisions
	warning   string           // see SharedHostWarning
	framework string
	cursor    uint64
}

// viewJob authorizes the principal to read a job, and returns a snapshot of the job.
func (s *Service) viewJob(p Principal, key fsm.Key) (*jobView, error) {
	if err := p.Authorize(Read, key); err != nil {
		return nil, err
	}
	var v *jobView
	staleness := s.store.Staleness()
	cursor := s.store.View(func(state *fsm.State) {
		j := state.Jobs[key]
		if j == nil {
			return
		}
		v = &jobView{Job: j, summary: jobSummary(state, j, staleness), framework: state.Framework, allTasks: state.TasksOf(key), budget: RestartBudget(state, j)}
		v.canaries = query.Canaries(state, j)
		v.rollout = describeRollout(state, j)
		v.others = OtherRevisions(state, j)
		v.warning = SharedHostWarning(state, j)
		for t := range state.ActiveTasks(key) {
			if t.Instance >= j.Size {
				v.removed = append(v.removed, t)
			}
		}
		now := time.Now()
		for i := range j.Size {
			slot := fsm.Slot{Job: key, Instance: i}
			inst := state.Instances[slot]
			v.instances = append(v.instances, inst)
			v.tasks = append(v.tasks, state.Tasks[inst.Task])
			v.health = append(v.health, InstanceHealth(state, slot, now))
			v.older = append(v.older, state.Older(slot))
			v.serving = append(v.serving, state.ServingTask(slot))
		}
	})
	if v == nil {
		return nil, s.jobNotFound(key)
	}
	v.cursor = cursor
	return v, nil
}

// JobStatus returns the state of a job and of each of its instances.
func (s *Service) JobStatus(p Principal, key fsm.Key) (v1.JobStatus, error) {
	v, err := s.viewJob(p, key)
	if err != nil {
		return v1.JobStatus{}, err
	}
	out := v1.JobStatus{
		Job: v.summary, Contact: v.Configs[v.Revision].Job.Contact, Rolling: v.rollout, Due: describeSchedule(v.Job),
		SLA: SLAOf(v.Job, v.allTasks, time.Now()), Each: []v1.Instance{}, Cursor: formatCursor(v.cursor), RestartBudget: v.budget,
		RestartFailure: convertRestartFailure(v.RestartFailure), OtherRevisions: v.others, Warning: v.warning, Time: time.Now().UTC(),
	}
	out.UpdateProgress = updateProgress(v.Update)
	if times, _ := nextRuns(v.Job, time.Now(), 1); len(times) > 0 { // Due has the error
		out.NextRun = times[0]
	}
	if v.Rolling != nil {
		out.RestartRemaining = slices.Sorted(slices.Values(v.Rolling.Remaining))
	}
	if s.config.DNSName != nil {
		out.DNSName = s.config.DNSName(key)
	}
	convert := func(t *fsm.Task) *v1.Task {
		if t == nil {
			return nil
		}
		return new(s.convertTask(t, v.Configs[t.Revision], v.framework, 0))
	}
	for i, inst := range v.instances {
		out.Each = append(out.Each, v1.Instance{
			Instance: i,
			Wanted:   string(inst.Wanted),
			Health:   &v.health[i],
			Task:     convert(v.tasks[i]),
			Older:    convert(v.older[i]),
			Canary:   v.canaries[i] != nil,
		})
	}
	s.addDropBackoffs(v, out.Each)
	slices.SortFunc(v.removed, func(a, b *fsm.Task) int { return cmp.Compare(a.Number, b.Number) })
	for _, t := range v.removed {
		out.Removed = append(out.Removed, *convert(t))
	}
	return redacted(p, key, out), nil
}

// addDropBackoffs gives a message to the pending tasks that are backing off after a drop. Only the leader
// knows those, so it is consulted only if there may be any, and a follower omits the message.
func (s *Service) addDropBackoffs(v *jobView, instances []v1.Instance) {
	mayBackOff := v.summary.Tasks[v1.TaskPending] > 0 && slices.ContainsFunc(v.allTasks, leader.WasDropped)
	if !mayBackOff || s.config.Loop.WaitCauses == nil {
		return
	}
	causes, err := s.config.Loop.WaitCauses(v.Key)
	if err != nil {
		return
	}
	for _, i := range instances {
		if t := i.Task; t != nil && causes[t.ID].Code == v1.CauseDropped {
			t.Message = causes[t.ID].Message
		}
	}
}

// JobConfig returns the current configuration of a job, and the fields in it whose secrets are
// hidden from the principal.
func (s *Service) JobConfig(p Principal, key fsm.Key) (_ task.Job, hidden []string, _ error) {
	if err := p.Authorize(Read, key); err != nil {
		return task.Job{}, nil, err
	}
	j := findJob(s.store, key)
	if j == nil {
		return task.Job{}, nil, s.jobNotFound(key)
	}
	config := j.CurrentJob()
	hidden = HideSecrets(p, &config)
	return config, hidden, nil
}

// Diff compares a job file with the current configuration of the job. It also returns the fields
// that were not compared, because their secrets are hidden from the principal.
func (s *Service) Diff(p Principal, key fsm.Key, jobFile []byte) (_ v1.Diff, hidden []string, _ error) {
	if err := p.Authorize(Read, key); err != nil {
		return v1.Diff{}, nil, err
	}
	sub, err := s.parseJob(key, jobFile)
	if err != nil {
		return v1.Diff{}, nil, err
	}
	existing := findJob(s.store, key)
	out := v1.Diff{Job: string(key), New: existing == nil, Lines: []string{}}
	out.Warning = joinWarnings(scaleWarning(existing, sub.job), s.volumeChangeWarning(sub.job), s.placementWarning(sub.job))
	out.Quota = s.quotaChange(sub.job)
	out.Version = versionOf(existing).String()
	if existing == nil {
		s.store.View(func(state *fsm.State) {
			out.JobsLeft = new(max(0, s.config.RoleLimits.Jobs-len(jobsOfRole(state, sub.job.Role))))
		})
	} else {
		current := existing.CurrentJob()
		if existing.Size == 0 && existing.Cron == nil && !current.Everywhere { // CurrentJob has the last file's count
			current.Instances = 0
		}
		hidden = HideSecrets(p, &current, sub.job, sub.sent)
		desired := sub.comparedWith(current)
		changes := CompareConfigs(p, current, *desired, sub.redaction(existing)).toDiff(key)
		out.Lines = append(out.Lines, task.MarkNewDefaults(changes.Lines, task.DiffJobs(*sub.sent, *desired))...)
		out.Scripts = changes.Scripts
		running, othersMatch := s.diffRunning(p, key, desired)
		out.Lines = append(out.Lines, running...)
		out.KeepsTasks = othersMatch && fsm.SameTasks(&fsm.Config{Job: current}, fsm.NewConfig(*desired))
		if u := existing.Update; u != nil {
			target := existing.Configs[u.Revision].Job
			HideSecrets(p, &target)
			out.MatchesUpdate = new(!u.Partial && len(task.DiffJobs(target, *desired)) == 0)
		}
	}
	return redacted(p, key, out), hidden, nil
}
