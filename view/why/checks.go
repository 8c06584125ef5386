package why

import (
	"cmp"
	"slices"
	"strconv"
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
		report := taskview.ReportCheck(machine.CheckID{Process: process, Check: c.Name}, c)
		if report == (taskview.CheckReport{}) {
			continue
		}
		x.addCauseFact(fact{text: report.String(), check: report})
		if isStarved(c) {
			unhealthy = true
			x.slowProbe = true
		}
		if c.Judged.Verdict == judge.Unhealthy {
			unhealthy = true
			x.slowProbe = x.slowProbe || hasSlowProbe(c)
			x.add("rule", strings.TrimSuffix("became unhealthy "+x.since(c.Since)+" ago: "+c.Why, ": "))
			x.explainProbe(report.ID)
		}
	}
	if unhealthy && process == "" {
		process = x.taskCheckTarget()
	}
	if unhealthy {
		x.explainCheckedProcess(process)
	}
}

// explainProbe adds the path that an HTTP check requests, once. The query may hold a secret.
func (x *explainer) explainProbe(id machine.CheckID) {
	if x.view.Launch == nil {
		return
	}
	for process, c := range x.view.Launch.Task.AllChecks() {
		if process != id.Process || c.Name != id.Check || c.HTTP == nil {
			continue
		}
		path, _, _ := strings.Cut(c.HTTP.Endpoint, "?")
		if request := cmp.Or(c.HTTP.Method, "GET") + " " + path; !x.hasDetail(request) {
			x.addDetail("probe", request)
		}
	}
}

// explainRedirects adds the checks of a process, or all checks, that pass only through a redirect.
func (x *explainer) explainRedirects(process string) {
	for _, r := range taskview.Redirects(x.view) {
		if process == AllProcesses || r.Check.Process == process {
			x.addDetail("warning", r.String())
		}
	}
}

// isStarved reports whether a check keeps getting no verdict, as when its target is throttled.
func isStarved(c *machine.CheckState) bool {
	const minProbes = 3
	return c.Judged.Inconclusive >= minProbes
}

// explainCheckedProcess adds the output of a process whose check is unhealthy. If name is "", it
// only refers to the logs of the task.
func (x *explainer) explainCheckedProcess(name string) {
	if x.explained[name] {
		return
	}
	if name != "" {
		x.explainOutput(name, x.process(name).Last())
	}
	x.addLogsCommand(name, nil)
}

// hasSlowProbe reports whether the last probe of a check got no prompt response.
func hasSlowProbe(c *machine.CheckState) bool {
	const slowLatency = int64(500 * time.Millisecond)
	n := len(c.Results)
	return n > 0 && c.Results[n-1].Latency >= slowLatency && c.Results[n-1].Code == 0
}

// taskCheckTarget names the process that the task's check probes. It returns "" if that is
// unclear, or if a failure or a check of that process shows its output anyway.
func (x *explainer) taskCheckTarget() string {
	l := x.view.Launch
	if l == nil || l.Task.Check == nil {
		return ""
	}
	ports := checkedPorts([]task.Check{*l.Task.Check}, l.Ports)
	p := x.findListener(ports)
	if p == nil {
		p = x.findOnlyProcess()
	}
	if p == nil || p.Last() == nil {
		return ""
	}
	isUnhealthy := func(c machine.CheckState) bool { return c.Judged.Verdict == judge.Unhealthy }
	if p.Failing(x.now.Wall) != nil || (x.view.State.State == machine.Active && slices.ContainsFunc(p.Checks, isUnhealthy)) {
		return ""
	}
	return p.Name
}

// findListener returns the process of the task that is known to listen on one of the ports, or nil.
func (x *explainer) findListener(ports []string) *machine.ProcessState {
	if !x.inspectHost || x.view.Finished() || len(ports) == 0 {
		return nil
	}
	sockets, _ := x.host.tcpSockets() // on error, there are no listeners
	for _, port := range ports {
		number, _ := strconv.Atoi(port)
		for _, pid := range sockets.Listeners[number] {
			if o := x.host.findOwner(pid); o.RunID != nil && o.Task.Dir == x.view.Dir {
				return x.process(o.Process)
			}
		}
	}
	return nil
}

// findOnlyProcess returns the process that has not completed, or nil if there are several.
func (x *explainer) findOnlyProcess() *machine.ProcessState {
	remaining := slices.DeleteFunc(slices.Clone(x.view.State.Processes), func(p machine.ProcessState) bool {
		return p.Final || (p.Last() != nil && p.Last().State == machine.RunSuccess)
	})
	if len(remaining) != 1 {
		return nil
	}
	return &remaining[0]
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
	for _, c := range liveChecks(s) {
		// Only a snooze file gives its results a reason.
		if n := len(c.Results); n > 0 && c.Results[n-1].Outcome == judge.Snoozed && c.Results[n-1].Reason != "" {
			x.add("snoozed", "all checks: "+c.Results[n-1].Reason)
			return
		}
	}
}

// liveChecks returns the checks of a task and of its live processes.
func liveChecks(s *machine.State) []machine.CheckState {
	checks := slices.Clone(s.Checks)
	for i := range s.Processes {
		if p := &s.Processes[i]; isLive(p) {
			checks = append(checks, p.Checks...)
		}
	}
	return checks
}
