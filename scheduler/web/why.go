package web

import (
	"slices"
	"strings"
	"time"

	v1 "github.com/dewarhq/dewar/scheduler/api/v1"
	"github.com/dewarhq/dewar/scheduler/fsm"
	"github.com/dewarhq/dewar/scheduler/service"
	"github.com/dewarhq/dewar/view/jobs"
)

// why explains the state of an instance, or of all instances. The result is empty if the
// instance is gone, or if another node is the leader, which the page header reports.
func (req *pageRequest) why(key fsm.Key, instance int) v1.Why {
	start := time.Now()
	why, err := req.svc.Why(req.r.Context(), req.visitor.Principal, key, instance)
	if slices.ContainsFunc(why.Instances, func(i v1.WhyInstance) bool { return i.Vetoes != nil }) {
		req.cache.recordCost(time.Since(start), 0) // the leader's loop has evaluated every agent
	}
	if err != nil {
		return v1.Why{}
	}
	return why
}

// withoutJobStatus removes from why what pages show elsewhere: an update has its own panel on the
// job's page, and staleness is in the header.
func withoutJobStatus(why v1.Why) v1.Why {
	why.Details = slices.DeleteFunc(why.Details, func(c v1.Cause) bool { return c.Code != v1.CauseCronFailing })
	why.Stale = nil
	return why
}

// explainJob returns the output of "dewar job why" for all instances that need attention. It omits
// what that says about the given tasks, which the page lists in tables.
func (req *pageRequest) explainJob(key fsm.Key, tasks []*fsm.Task) []jobs.Explanation {
	why := withoutJobStatus(req.why(key, service.AllInstances))
	why.Instances = slices.DeleteFunc(why.Instances, func(i v1.WhyInstance) bool {
		status := fsm.Status(i.Status)
		failing := i.CrashLoop || jobs.IsUnkillable(&i)
		// A running instance is listed if its replacement is blocked.
		waiting := service.SeverityOf(status) >= service.SeverityWaiting || status == fsm.TaskRunning
		return !failing && !waiting
	})
	if len(why.Instances) == 0 && len(why.Details) == 0 && why.Missing == "" && !jobs.BudgetInUse(why.RestartBudget) {
		return nil
	}
	omitListedFacts(why.Instances, tasks)
	budgetLines := extractBudgetCauses(&why)
	why.Health = nil // the page has its own tally
	explanations := jobs.Explain(&why)
	for i := range explanations {
		e := &explanations[i]
		e.Cause = sanitize(e.Cause)
		for n, line := range e.Lines {
			e.Lines[n] = sanitize(line)
		}
	}
	if len(budgetLines) > 0 { // jobs.Explain starts with the budget
		explanations[0].Lines = append(budgetLines, explanations[0].Lines...)
	}
	return explanations
}

// extractBudgetCauses removes the instances that hold the restart budget or wait for it, because they
// are one incident. It returns the lines that its banner needs in their place.
func extractBudgetCauses(why *v1.Why) (lines []string) {
	const maxLines = 5
	if !jobs.BudgetInUse(why.RestartBudget) {
		return nil
	}
	if why.Health != nil {
		lines = append(lines, jobs.HealthSummary(why.Health, why.Size))
	}
	restarts := slices.Concat(why.RestartBudget.Holders, why.RestartBudget.Waiting)
	var others []v1.WhyInstance
	for _, i := range why.Instances {
		if i.Vetoes != nil || !slices.ContainsFunc(restarts, func(r v1.HealthRestart) bool { return r.Instance == i.Instance }) {
			others = append(others, i)
			continue
		}
		for _, cause := range i.Causes[1:min(2, len(i.Causes))] { // the first is its place in the queue, which the table shows
			line := sanitize(cause)
			if len(lines) < maxLines && !slices.Contains(lines, line) {
				lines = append(lines, line)
			}
		}
	}
	why.Instances = others
	return lines
}

// omitListedFacts removes from the causes what the page's tables of tasks show: earlier tasks,
// and the status and host of the current one. Instances with the same cause then form one group.
func omitListedFacts(instances []v1.WhyInstance, tasks []*fsm.Task) {
	hosts := map[int]string{} // by instance
	for _, t := range tasks {
		if t.Status.Active() && t.Host != "" {
			hosts[t.Instance] = t.Host
		}
	}
	for i := range instances {
		instance := &instances[i]
		heading := service.StatusHeading(fsm.Status(instance.Status), hosts[instance.Instance])
		instance.Causes = nil
		for _, cause := range instance.Details {
			if cause.Code != v1.CausePreviousTask {
				instance.Causes = append(instance.Causes, strings.TrimPrefix(cause.Message, heading+": "))
			}
		}
	}
}
