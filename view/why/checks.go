package why

import (
	"slices"
	"strings"
	"time"

	"github.com/dewarhq/dewar/healthcheck/judge"
	"github.com/dewarhq/dewar/supervisor/machine"
	"github.com/dewarhq/dewar/task"
	"github.com/dewarhq/dewar/view/format"
	"github.com/dewarhq/dewar/view/taskview"
)

// explainChecks explains the checks of a process, or of the task, that are not passing.
func (x *explainer) explainChecks(process string, checks []machine.CheckState) {
	unhealthy := false
	for i := range checks {
		c := &checks[i]
		description := taskview.DescribeCheck(machine.CheckID{Process: process, Check: c.Name}, c)
		if description == "" {
			continue
		}
		x.addCause(description)
		if c.Judged.Verdict == judge.Unhealthy {
			unhealthy = true
			x.add("rule", strings.TrimPrefix(c.Why+"; unhealthy for "+x.since(c.Since), "; "))
		}
	}
	if unhealthy && process == "" {
		process = x.taskCheckTarget()
	}
	if unhealthy {
		x.explainCheckedProcess(process)
	}
}

// explainCheckedProcess adds the output of a process whose check is unhealthy, unless name is "".
func (x *explainer) explainCheckedProcess(name string) {
	if name != "" && !x.explained[name] {
		x.explainOutput(name, x.process(name).Last())
		x.addLogsCommand(name, nil)
	}
}

// taskCheckTarget names the process that the task's check probes: of those that have not
// completed, the only one, or the only one that names the check's port. It returns "" if that is
// unclear, or if a failure or a check of that process shows its output anyway.
func (x *explainer) taskCheckTarget() string {
	l := x.view.Launch
	if l == nil || l.Task.Check == nil {
		return ""
	}
	ports := checkedPorts([]task.Check{*l.Task.Check}, l.Ports)
	isChecked := func(port string) bool { return slices.Contains(ports, port) }
	var targets, unfinished []*machine.ProcessState
	for _, definition := range l.Task.Processes {
		p := x.process(definition.Name)
		if p == nil || p.Final || (p.Last() != nil && p.Last().State == machine.RunSuccess) {
			continue
		}
		unfinished = append(unfinished, p)
		if slices.ContainsFunc(processPorts(&definition, l.Ports), isChecked) {
			targets = append(targets, p)
		}
	}
	if len(targets) == 0 {
		targets = unfinished
	}
	if len(targets) != 1 || targets[0].Last() == nil {
		return ""
	}
	p := targets[0]
	isUnhealthy := func(c machine.CheckState) bool { return c.Judged.Verdict == judge.Unhealthy }
	if p.Failing(x.now.Wall) != nil || (x.view.State.State == machine.Active && slices.ContainsFunc(p.Checks, isUnhealthy)) {
		return ""
	}
	return p.Name
}

// explainSnoozes lists the snoozes that apply to a process, or all of them if process is "".
func (x *explainer) explainSnoozes(process string) {
	s := &x.view.State
	for _, z := range s.Snoozes {
		if process == "" || z.Process == process || z.Process == "" && z.Check == "" {
			remaining := format.Duration(time.Duration(z.Until.Wall - x.now.Wall))
			x.addf("snoozed", "%s, for another %s, by %s: %s", taskview.SnoozeTarget(z.Process, z.Check), remaining, z.By, z.Reason)
		}
	}
	checks := slices.Clone(s.Checks)
	for i := range s.Processes {
		if p := &s.Processes[i]; isLive(p) {
			checks = append(checks, p.Checks...)
		}
	}
	for _, c := range checks {
		// Only a snooze file gives its results a reason.
		if n := len(c.Results); n > 0 && c.Results[n-1].Outcome == judge.Snoozed && c.Results[n-1].Reason != "" {
			x.add("snoozed", "all checks: "+c.Results[n-1].Reason)
			return
		}
	}
}
