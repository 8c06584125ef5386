package machine

import (
	"fmt"
	"strings"

	"github.com/dewarhq/dewar/healthcheck/judge"
	"github.com/dewarhq/dewar/task"
)

// addCheck handles "check web/live role=liveness action=restart failures=2" for a check of a
// process, and "check health" for the task's.
func (s *simulator) addCheck(w commandLine) {
	process, name, hasProcess := strings.Cut(w.args[0], "/")
	if !hasProcess {
		process, name = "", process
	}
	c := task.Check{
		Name: name, Role: task.Role(w.options["role"]), Action: task.Action(w.options["action"]), Shell: "true",
		Interval: w.duration("interval", mustParseDuration("10s")), Timeout: mustParseDuration("1s"), InitialInterval: w.duration("initial_interval", 0),
		MaxConsecutiveFailures: w.int("failures", 0), MinConsecutiveSuccesses: w.int("successes", 1),
		MaxInconclusive: w.int("max_inconclusive", 10), InconclusiveFor: w.duration("inconclusive_for", mustParseDuration("5m")),
	}
	if c.Role == "" {
		c.Role = task.Liveness
	}
	if c.Action == "" {
		c.Action = task.FailTask
	}
	if !hasProcess {
		s.task.Check = &c
		return
	}
	for i := range s.task.Processes {
		if p := &s.task.Processes[i]; p.Name == process {
			p.Checks = append(p.Checks, c)
			return
		}
	}
	panic("unknown process " + process)
}

func parseCheckID(name string) CheckID {
	process, check, hasProcess := strings.Cut(name, "/")
	if !hasProcess {
		return CheckID{Check: process}
	}
	return CheckID{process, check}
}

// probe handles "probe web/live fail reason=refused". Like the loop, it buffers results until
// the machine returns a record for them.
func (s *simulator) probe(w commandLine) {
	id := parseCheckID(w.args[0])
	run := w.int("run", -1)
	if p, _ := s.m.find(task.RunID{Process: id.Process}); p != nil && run < 0 {
		run = p.runs - 1
	}
	run = max(run, 0)
	for _, outcome := range w.args[1:] {
		a := ProbeResult{At: s.instant(), Outcome: judge.Outcome(outcome), Reason: w.options["reason"]}
		key := fmt.Sprint(id, run)
		s.buffered[key] = append(s.buffered[key], a)
		r, ok := s.m.EvaluateResults(id, run, s.buffered[key]...)
		if !ok {
			continue
		}
		delete(s.buffered, key)
		s.write(r)
		s.settle()
	}
}

// printActiveChecks lists the checks that must be probed now.
func (s *simulator) printActiveChecks() {
	var entries []string
	for _, a := range s.m.ActiveChecks() {
		entry := a.CheckID.String()
		if a.Process != "" {
			entry += fmt.Sprintf(" of run %d", a.Run)
		}
		if a.Snoozed {
			entry += ", snoozed"
		}
		entries = append(entries, entry)
	}
	if len(entries) == 0 {
		entries = []string{"nothing"}
	}
	s.printf("  probes %s", strings.Join(entries, "; "))
}

// snooze handles "snooze web/live until=60s reason=deploy", or without a name for all
// checks.
func (s *simulator) snooze(w commandLine) Record {
	var id CheckID
	if len(w.args) > 0 {
		id = parseCheckID(w.args[0])
	}
	if w.verb == "unsnooze" {
		return Unsnoozed{Process: id.Process, Check: id.Check, By: "uid 0 (root)"}
	}
	until := zeroBoot + int64(w.duration("until", 0))
	return Snoozed{Process: id.Process, Check: id.Check, Until: Instant{Boot: until, Wall: until + 1753e15}, By: "uid 0 (root)", Reason: w.options["reason"]}
}

func formatProbed(r Probed) string {
	var outcomes []string
	for _, a := range r.Results {
		outcomes = append(outcomes, string(a.Outcome))
	}
	verdict := string(r.State.Verdict)
	if verdict == "" {
		verdict = "starting"
	}
	line := fmt.Sprintf("probed %s: %s, %s", r.CheckID, strings.Join(outcomes, " "), verdict)
	if r.State.Failures > 0 {
		line += fmt.Sprintf(", %d failed", r.State.Failures)
	}
	if r.State.Inconclusive > 0 {
		line += fmt.Sprintf(", %d inconclusive", r.State.Inconclusive)
	}
	if r.Why != "" {
		line += " (" + r.Why + ")"
	}
	return line
}
