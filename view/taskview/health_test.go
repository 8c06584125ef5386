package taskview

import (
	"strings"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"

	"github.com/dewarhq/dewar/healthcheck/judge"
	"github.com/dewarhq/dewar/supervisor/machine"
	"github.com/dewarhq/dewar/task"
	"github.com/dewarhq/dewar/taskdir"
)

// stateWithChecks returns a task with checks in every state.
func stateWithChecks() machine.State {
	s := runningState()
	s.Processes = s.Processes[1:5]
	s.Checks = []machine.CheckState{{Name: "health"}}
	refused := machine.ProbeResult{At: seconds(59), Outcome: judge.Fail, Phase: "connect", Reason: "connection refused", Latency: 2e6}
	s.Processes[0].Checks = []machine.CheckState{
		{Name: "live", Judged: judge.State{Verdict: judge.Healthy}, Since: seconds(12), Results: []machine.ProbeResult{refused, {At: seconds(50), Outcome: judge.OK, Latency: 3e6}}},
		{Name: "ready", Judged: judge.State{Verdict: judge.Unhealthy, Failures: 3}, Since: seconds(59), Results: []machine.ProbeResult{refused}},
	}
	s.Processes[1].Checks = []machine.CheckState{{Name: "live", Judged: judge.State{Inconclusive: 2}, Results: []machine.ProbeResult{{Outcome: judge.Inconclusive, Phase: "resolve", Reason: "resolve db: no answer"}}}}
	s.Processes[3].Checks = []machine.CheckState{{Name: "live"}} // it never ran
	s.Snoozes = []machine.Snooze{{Snoozed: machine.Snoozed{Process: "web", Check: "live", Until: seconds(90), By: "uid 0 (root)", Reason: "re\x1bpairs"}}}
	return s
}

func TestCheckTable(t *testing.T) {
	s := NewStatus(&taskdir.View{ID: "t", State: stateWithChecks()}, time.Unix(60, 0))
	const want = `CHECK      VERDICT    FOR  LAST ANSWER
health     starting        none yet
web/live   healthy    48s  ok in 3ms, 10s ago
web/ready  unhealthy  1s   fail in 2ms, 1s ago: connect: connection refused (3 consecutive failures)
db/live    starting        inconclusive: resolve db: no answer (2 consecutive inconclusive results)
`
	text := s.Text(seconds(60))
	if at := strings.Index(text, "CHECK "); at < 0 || text[at:] != want {
		t.Errorf("checks mismatch (-want +got):\n%s", cmp.Diff(want, text[max(0, at):]))
	}
	until := time.Unix(90, 0).Local().Format(time.DateTime)
	for _, part := range []string{
		"ready, unhealthy: ready\n", "health: starting, stopping with TERM",
		"check web/live snoozed until " + until + " by uid 0 (root): re",
	} {
		if !strings.Contains(text, part) {
			t.Errorf("missing %q in\n%s", part, text)
		}
	}
	if strings.Contains(text, "\x1b") {
		t.Error("output contains an unescaped control character")
	}
	if got := s.Row(time.Unix(60, 0))[5]; !strings.HasSuffix(got, "; unhealthy: web/ready; snoozed: web/live") {
		t.Errorf("got row note %q", got)
	}
}

// Checks of exited processes are no longer unhealthy, but their last result is still shown.
func TestChecksOfExitedProcess(t *testing.T) {
	state := stateWithChecks()
	web := &state.Processes[0]
	web.History = web.History[:len(web.History):len(web.History)]
	web.History[len(web.History)-1].State = machine.RunFailed
	s := NewStatus(&taskdir.View{ID: "t", State: state}, time.Unix(60, 0))
	if unhealthy := s.Unhealthy(); len(unhealthy) > 0 {
		t.Errorf("got unhealthy checks %v for an exited process, want none", unhealthy)
	}
	if text := s.Text(seconds(60)); !strings.Contains(text, "\nweb/ready  was unhealthy       fail in 2ms, 1s ago: ") {
		t.Errorf("missing the last verdict in\n%s", text)
	}
}

// The list of all tasks shows what is snoozed, by a command or by a file.
func TestListShowsSnoozes(t *testing.T) {
	state := stateWithChecks()
	line := func() string {
		return NewStatus(&taskdir.View{ID: "t", State: state}, time.Unix(60, 0)).Row(time.Unix(60, 0))[5]
	}
	state.Snoozes = append(state.Snoozes, machine.Snooze{})
	if got := line(); !strings.HasSuffix(got, "; snoozed: web/live, all checks") {
		t.Errorf("got row note %q", got)
	}
	state.Snoozes = nil
	state.Processes[0].Checks[1].Results = []machine.ProbeResult{{Outcome: judge.Snoozed, Reason: "there is a .healthchecksnooze in the sandbox"}}
	if got := line(); !strings.HasSuffix(got, "; snoozed: all checks (snooze file)") {
		t.Errorf("got row note %q", got)
	}
}

// The hooks before a signal are reported, and so is the evidence.
func TestFormatHookRecords(t *testing.T) {
	run := task.RunID{Process: "web", Run: 1}
	lost := machine.Run{Run: 1, DependencyNote: "db is no longer healthy"}
	formatter := RecordFormatter{State: &machine.State{Processes: []machine.ProcessState{{Name: "db"}, {Name: "web", History: []machine.Run{{}, lost}}}}}
	for _, c := range []struct {
		record machine.Record
		want   string
	}{
		{machine.Calling{Step: machine.GracefulShutdown}, "lifecycle call: graceful shutdown"},
		{machine.Called{Step: machine.GracefulShutdown, Result: "was answered 404"}, "lifecycle call (graceful shutdown) was answered 404"},
		{machine.CallsDone{}, ""},
		{machine.PreStopping{RunID: run, Cause: machine.CauseStop}, run.String() + " pre_stop: stop requested"},
		{machine.Stopping{RunID: run, Cause: machine.CauseDependency, Signal: "TERM"}, run.String() + " stopping with TERM: db is no longer healthy"},
		{machine.Stopping{Cause: machine.CauseDependency, Signal: "TERM"}, task.RunID{}.String() + " stopping with TERM: a dependency is no longer ready or healthy"},
		{machine.PreStopped{RunID: run}, run.String() + " pre_stop done"},
		{machine.PreStopped{RunID: run, Failure: "exit status 2"}, run.String() + " pre_stop failed: exit status 2"},
		{machine.EvidenceCollected{RunID: run, For: "health"}, run.String() + " evidence saved in " + run.EvidenceDir("health")},
		{machine.EvidenceCollected{RunID: run, For: "health", Failure: "the disk is full"}, run.String() + " evidence (health) was not collected: the disk is full"},
	} {
		got, ok := formatter.Line(seconds(1), c.record)
		if !ok {
			got = ""
		}
		if got != c.want {
			t.Errorf("%+v: got %q, want %q", c.record, got, c.want)
		}
	}
}

// Verdicts are reported only when they change, not with each record.
func TestFormatVerdictChanges(t *testing.T) {
	answered := func(run int, v judge.Verdict, why, reason string) machine.Probed {
		return machine.Probed{
			CheckID: machine.CheckID{Process: "web", Check: "live"}, Run: run, State: judge.State{Verdict: v}, Why: why,
			Results: []machine.ProbeResult{{Phase: "headers", Reason: reason}},
		}
	}
	var formatter RecordFormatter
	for _, c := range []struct {
		record machine.Record
		want   string
	}{
		{answered(0, judge.Starting, "", "no"), ""},
		{answered(0, judge.Healthy, "", ""), "check web/live healthy"},
		{answered(0, judge.Healthy, "", ""), ""},
		{answered(0, judge.Unhealthy, "it failed", "no answer"), "check web/live unhealthy: it failed: headers: no answer"},
		{answered(1, judge.Starting, "", "no"), ""},
		{answered(1, judge.Healthy, "", ""), "check web/live healthy"},
		{machine.Snoozed{Until: seconds(90), By: "me", Reason: "r"}, "all checks snoozed until " + time.Unix(90, 0).Local().Format(time.DateTime) + " by me: r"},
		{machine.Unsnoozed{Process: "web", Check: "live", By: "me"}, "check web/live no longer snoozed: canceled by me"},
		{machine.Unsnoozed{Process: "web"}, "all checks of web no longer snoozed: the snooze expired"},
		{machine.Unsnoozed{}, "all checks no longer snoozed: the snooze expired"},
	} {
		got, ok := formatter.Line(seconds(1), c.record)
		if !ok {
			got = ""
		}
		if got != c.want {
			t.Errorf("%+v: got %q, want %q", c.record, got, c.want)
		}
	}
}

// The status of a stopped process shows who stopped it.
func TestStopReason(t *testing.T) {
	for _, c := range []struct {
		run  machine.Run
		want string
	}{
		{machine.Run{Stop: &machine.StopState{Cause: machine.CauseRestart}, RestartedBy: "me"}, "stopping with : restart requested by me"},
		{machine.Run{Stop: &machine.StopState{Cause: machine.CauseDependency}, DependencyNote: "db is no longer healthy", RestartedBy: "me"}, "stopping with : db is no longer healthy"},
		{machine.Run{Stop: &machine.StopState{Cause: machine.CauseHealth}, RestartedBy: "me"}, "stopping with : health check failed"},
	} {
		if got := liveNote(machine.ProcessState{}, &c.run); got != c.want {
			t.Errorf("%+v: got %q, want %q", c.run, got, c.want)
		}
	}
}

func TestAbbreviateList(t *testing.T) {
	names := []string{"a", "b", "c", "d", "e", "f"}
	for n, want := range map[int]string{0: "", 1: "a", 5: "a, b, c, d, e", 6: "a, b, c, d and 2 more"} {
		if got := AbbreviateList(names[:n]); got != want {
			t.Errorf("AbbreviateList(%d names) = %q, want %q", n, got, want)
		}
	}
}

// The last recorded result of a check that is being probed may be ten probes old.
func TestCheckTableOmitsMisleadingAge(t *testing.T) {
	s := NewStatus(&taskdir.View{ID: "t", Shim: 1, Supervisor: 2, State: stateWithChecks()}, time.Unix(60, 0))
	if table := s.CheckTable(seconds(60)).String(); !strings.Contains(table, "ok in 3ms\n") {
		t.Errorf("got an age while probes continue:\n%s", table)
	}
	s.Paused = &machine.PauseRequest{}
	if table := s.CheckTable(seconds(60)).String(); !strings.Contains(table, "ok in 3ms, 10s ago\n") {
		t.Errorf("got no age in a paused task:\n%s", table)
	}
}
