package why

import (
	"fmt"
	"regexp"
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
		description := taskview.DescribeCheck(machine.CheckID{Process: process, Check: c.Name}, c)
		if description == "" {
			continue
		}
		x.addCause(description)
		if isStarved(c) {
			unhealthy = true
			x.slowProbe = true
		}
		if c.Judged.Verdict == judge.Unhealthy {
			unhealthy = true
			x.add("rule", strings.TrimSuffix("became unhealthy "+x.since(c.Since)+" ago: "+c.Why, ": "))
		}
	}
	if unhealthy && process == "" {
		process = x.taskCheckTarget()
	}
	if unhealthy {
		x.explainCheckedProcess(process, checks)
	}
}

// isStarved reports whether a check keeps getting no verdict, as when its target is throttled.
func isStarved(c *machine.CheckState) bool {
	const minProbes = 3
	return c.Judged.Inconclusive >= minProbes
}

// explainCheckedProcess adds the output of a process whose check is unhealthy, unless name is "".
func (x *explainer) explainCheckedProcess(name string, checks []machine.CheckState) {
	if name == "" {
		x.recordOnset(&machine.Run{Forked: x.view.State.Since}, checks)
		return
	}
	run := x.process(name).Last()
	x.recordOnset(run, checks)
	if !x.explained[name] {
		x.explainOutput(name, run)
		x.addLogsCommand(name, nil)
	}
}

// recordOnset records when and how the checks of a run became unhealthy.
func (x *explainer) recordOnset(run *machine.Run, checks []machine.CheckState) {
	const slowLatency = int64(500 * time.Millisecond)
	for i := range checks {
		c := &checks[i]
		if c.Judged.Verdict != judge.Unhealthy || len(c.Results) == 0 {
			continue
		}
		if x.onset == nil || c.Since.Wall < x.onset.at.UnixNano() {
			x.onset = newOnset(run, c.Since, checks[i:i+1])
		}
		if last := &c.Results[len(c.Results)-1]; last.Latency >= slowLatency && last.Code == 0 {
			x.slowProbe = true
		}
	}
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
		p = x.guessServer(ports)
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

// guessServer returns the only process that has not completed or, of those, the only one that names
// one of the ports. That may be a client if the port is in a URL, or in a file that another process
// may read. The result is then nil.
func (x *explainer) guessServer(ports []string) *machine.ProcessState {
	l := x.view.Launch
	isChecked := func(port string) bool { return slices.Contains(ports, port) }
	var naming, unfinished []*machine.ProcessState
	for _, definition := range l.Task.Processes {
		p := x.process(definition.Name)
		if p == nil || p.Final || (p.Last() != nil && p.Last().State == machine.RunSuccess) {
			continue
		}
		unfinished = append(unfinished, p)
		urls := urlRE.FindAllString(fmt.Sprint(definition.Cmdline, definition.Argv, definition.Env), -1)
		isClient := slices.ContainsFunc(addressPorts(strings.Join(urls, " ")), isChecked)
		if !isClient && slices.ContainsFunc(processPorts(&definition, l.Ports), isChecked) {
			naming = append(naming, p)
		}
	}
	if len(unfinished) == 1 {
		return unfinished[0]
	}
	for _, f := range l.Task.Files {
		if slices.ContainsFunc(numberRE.FindAllString(f.Content, -1), isChecked) {
			return nil
		}
	}
	if len(naming) != 1 {
		return nil
	}
	return naming[0]
}

var urlRE = regexp.MustCompile(`://\S+`)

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
