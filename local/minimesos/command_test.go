package minimesos_test

import (
	"strings"
	"testing"

	mesos "github.com/mesos/mesos-go/api/v1/lib"

	"github.com/dewarhq/dewar/local/minimesos"
	"github.com/dewarhq/dewar/test/support/programs"
)

// withDewarExecutor configures the agents to use Dewar's executor for tasks that have no
// executor.
func withDewarExecutor(t *testing.T) func(*minimesos.Config) {
	shell, shim := false, programs.Path(t, "dewar-shim")
	return func(c *minimesos.Config) {
		c.Agent.CommandExecutor = &mesos.CommandInfo{
			Shell: &shell, Value: &shim, Arguments: []string{"dewar-shim", "--", programs.Path(t, "dewar-executor")},
		}
	}
}

// playCommands compares the updates of Dewar's executor for plain commands with the
// recorded ones of Mesos' command executor: the sequence of states, and the last update
// in each. The number of updates depends on timing.
func (p *player) playCommands() {
	p.start(withDewarExecutor(p.t))
	var want, got []tree // the recorded and actual updates of the current task
	readUntil := func(until func(status tree) bool) {
		for len(got) == 0 || !until(got[len(got)-1]) {
			got = append(got, p.nextStatus())
		}
	}
	for _, l := range p.lines {
		switch l.kind() {
		case "UPDATE":
			want = append(want, l.Body.at("update", "status").(map[string]any))
			if isTerminal(want[len(want)-1]) {
				readUntil(isTerminal)
				p.compareStages(l, want, got)
				want, got = nil, nil
			}
		case "KILL":
			readUntil(func(s tree) bool { return s["healthy"] == true && s.at("check_status", "command", "exit_code") != nil })
			p.step(l)
		case "ACKNOWLEDGE":
		default:
			p.step(l)
		}
	}
}

// nextStatus waits for an update, acknowledges it, and returns its status.
func (p *player) nextStatus() tree {
	event := p.clients["scheduler"].next("")
	if event.text("type") != "UPDATE" {
		p.t.Fatalf("got %v, want an UPDATE", event)
	}
	p.sendCall(&line{Who: "scheduler"}, acknowledge(event))
	return event.at("update", "status").(map[string]any)
}

func isTerminal(status tree) bool {
	return status["state"] != "TASK_STARTING" && status["state"] != "TASK_RUNNING"
}

// compareStages compares two sequences of updates, with one status for each state.
func (p *player) compareStages(l *line, want, got []tree) {
	want, got = stages(want), stages(got)
	for i := range max(len(want), len(got)) {
		if i >= len(want) || i >= len(got) {
			p.reportDifference("%.3f: got %d states, want %d", l.T, len(got), len(want))
			return
		}
		what := want[i].text("task_id", "value") + " " + want[i].text("state")
		p.compare(l, what, map[string]any(want[i]), map[string]any(got[i]))
	}
}

// stages returns the last status of each series with the same state. Which of two kinds
// of checks has reported last is random, so that difference is removed.
func stages(statuses []tree) (last []tree) {
	for i, s := range statuses {
		if reason := s.text("reason"); !isTerminal(s) && strings.HasSuffix(reason, "CHECK_STATUS_UPDATED") {
			s["reason"] = "a check"
		}
		if i == len(statuses)-1 || statuses[i+1]["state"] != s["state"] {
			last = append(last, s)
		}
	}
	return last
}
