package service

import (
	"context"
	"errors"
	"maps"
	"slices"
	"strings"

	v1 "github.com/dewarhq/dewar/scheduler/api/v1"
	"github.com/dewarhq/dewar/scheduler/fsm"
	"github.com/dewarhq/dewar/scheduler/leader"
	"github.com/dewarhq/dewar/task"
	"github.com/dewarhq/dewar/taskdir"
	"github.com/dewarhq/dewar/view/jobs"
)

// SecretsChecker compares the secrets of running tasks with the files on their hosts.
type SecretsChecker interface {
	// CheckSecrets returns an element for each container. It must return when ctx is done.
	CheckSecrets(ctx context.Context, host string, containers []taskdir.Container) ([]taskdir.SecretsReport, error)
}

// secretsQuery holds the tasks with secrets on one host. Its slices are parallel.
type secretsQuery struct {
	containers []taskdir.Container
	instances  []int
	reports    []taskdir.SecretsReport // nil if the host has not responded
}

// explainSecrets names the instances that run with an outdated secret, and those for which that is unknown. It
// queries every host of the selected instances, because it is how an operator verifies a rotation.
func (s *Service) explainSecrets(ctx context.Context, key fsm.Key, selected int) (causes []v1.Cause) {
	var hosts map[string]*secretsQuery
	s.store.View(func(state *fsm.State) { hosts = findTasksWithSecrets(state, key, selected) })
	failed := queryHosts(ctx, s.usageSlots, hosts, func(ctx context.Context, host string, q *secretsQuery) (err error) {
		if s.config.Secrets == nil {
			return errors.New("access to observers is not configured")
		}
		q.reports, err = s.config.Secrets.CheckSecrets(ctx, host, q.containers)
		return err
	})
	var outdated, unchecked []int
	names := map[string]bool{}
	problem := "" // one example
	for _, host := range slices.Sorted(maps.Keys(hosts)) {
		q := hosts[host]
		if err := failed[host]; err != nil {
			unchecked = append(unchecked, q.instances...)
			problem = host + ": " + err.Error()
		}
		for i, report := range q.reports {
			for _, name := range report.Outdated {
				names[name] = true
				outdated = append(outdated, q.instances[i])
			}
			if report.Error != "" {
				unchecked = append(unchecked, q.instances[i])
				problem = host + ": " + report.Error
			}
		}
	}
	if len(outdated) > 0 {
		outdated = sortedSet(outdated)
		list := task.TruncateMessage(strings.Join(slices.Sorted(maps.Keys(names)), ", "))
		restart := leader.Advise("job restart", string(key)+"/"+jobs.FormatRanges(outdated))
		causes = append(causes, leader.Causef(v1.CauseOutdatedSecret, "outdated secret (%s) in %s; run %q", list, jobs.FormatInstances(outdated), restart))
	}
	if len(unchecked) > 0 {
		causes = append(causes, leader.Causef(v1.CauseSecretsUnchecked, "cannot check the secrets of %s (%s)", jobs.FormatInstances(sortedSet(unchecked)), task.TruncateMessage(problem)))
	}
	return causes
}

// findTasksWithSecrets returns the tasks that use secrets and may have processes, by host. selected is an instance,
// or AllInstances.
func findTasksWithSecrets(state *fsm.State, key fsm.Key, selected int) map[string]*secretsQuery {
	hosts := map[string]*secretsQuery{}
	for t := range state.ActiveTasks(key) {
		isSelected := selected == AllInstances || selected == t.Instance
		if !isSelected || !IsMeasurable(t) || t.Status == fsm.TaskKilling || !state.Config(t).Job.Task.HasSecrets() {
			continue
		}
		if hosts[t.Host] == nil {
			hosts[t.Host] = &secretsQuery{}
		}
		q := hosts[t.Host]
		q.containers = append(q.containers, taskdir.Container{Agent: t.Agent, Framework: state.Framework, Executor: t.ExecutorID()})
		q.instances = append(q.instances, t.Instance)
	}
	return hosts
}

// sortedSet sorts instances and removes duplicates, in place.
func sortedSet(instances []int) []int {
	slices.Sort(instances)
	return slices.Compact(instances)
}
