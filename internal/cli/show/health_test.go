package show

import (
	"strings"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"

	"github.com/dewarhq/dewar/healthcheck/judge"
	"github.com/dewarhq/dewar/observer"
	"github.com/dewarhq/dewar/supervisor/machine"
	"github.com/dewarhq/dewar/task"
)

// sick returns a task with checks in every state.
func sick() machine.State {
	s := stack()
	s.Processes = s.Processes[1:5]
	s.Checks = []machine.CheckState{{Name: "health"}}
	refused := machine.Answer{At: seconds(59), Outcome: judge.Fail, Phase: "connect", Reason: "connection refused", Latency: 2e6}
	s.Processes[0].Checks = []machine.CheckState{
		{Name: "live", Judged: judge.State{Verdict: judge.Healthy}, Since: seconds(12), Answers: []machine.Answer{refused, {At: seconds(50), Outcome: judge.OK, Latency: 3e6}}},
		{Name: "ready", Judged: judge.State{Verdict: judge.Unhealthy, Failures: 3}, Since: seconds(59), Answers: []machine.Answer{refused}},
	}
	s.Processes[1].Checks = []machine.CheckState{{Name: "live", Judged: judge.State{Doubts: 2}, Answers: []machine.Answer{{Outcome: judge.Inconclusive, Phase: "resolve", Reason: "resolve db: no answer"}}}}
	s.Processes[3].Checks = []machine.CheckState{{Name: "live"}} // it never ran
	s.Snoozes = []machine.Snooze{{Snoozed: machine.Snoozed{Process: "web", Check: "live", Until: seconds(90), By: "uid 0 (root)", Reason: "re\x1bpairs"}}}
	return s
}

func TestStatusOfChecks(t *testing.T) {
	s := Of(&observer.View{ID: "t", State: sick()}, time.Unix(60, 0))
	const want = `CHECK      VERDICT    FOR  LAST ANSWER
health     starting        none yet
web/live   healthy    48s  ok in 3ms, 10s ago
web/ready  unhealthy  1s   fail in 2ms, 1s ago: connect: connection refused (failure 3 in a row)
db/live    starting        inconclusive: resolve db: no answer (inconclusive 2 times in a row)
`
	text := s.Text(seconds(60))
	if at := strings.Index(text, "CHECK "); at < 0 || text[at:] != want {
		t.Errorf("the checks (-want +got):\n%s", cmp.Diff(want, text[max(0, at):]))
	}
	until := time.Unix(90, 0).Local().Format(time.DateTime)
	for _, part := range []string{
		"ready, unhealthy: ready\n", "health: starting, stopping with TERM",
		"check web/live snoozed until " + until + " by uid 0 (root): re",
	} {
		if !strings.Contains(text, part) {
			t.Errorf("%q is not said in\n%s", part, text)
		}
	}
	if strings.Contains(text, "\x1b") {
		t.Error("a terminal would obey the reason")
	}
	if got := s.Row(time.Unix(60, 0))[5]; !strings.HasSuffix(got, "; unhealthy: web/ready; snoozed: web/live") {
		t.Errorf("its line says %q", got)
	}
}

// Checks of ended processes are no longer unhealthy, but their last answer is still
// shown.
func TestChecksOfTheDead(t *testing.T) {
	state := sick()
	web := &state.Processes[0]
	web.History = web.History[:len(web.History):len(web.History)]
	web.History[len(web.History)-1].State = machine.RunFailed
	s := Of(&observer.View{ID: "t", State: state}, time.Unix(60, 0))
	if ill := s.Unhealthy(); len(ill) > 0 {
		t.Errorf("unhealthy is said to be %v, which does not run", ill)
	}
	if text := s.Text(seconds(60)); !strings.Contains(text, "\nweb/ready  was unhealthy       fail in 2ms, 1s ago: ") {
		t.Errorf("how it was is not said in\n%s", text)
	}
}

// The list of all tasks shows what is snoozed, by a command or by a file.
func TestListOfSnoozed(t *testing.T) {
	state := sick()
	line := func() string {
		return Of(&observer.View{ID: "t", State: state}, time.Unix(60, 0)).Row(time.Unix(60, 0))[5]
	}
	state.Snoozes = append(state.Snoozes, machine.Snooze{})
	if got := line(); !strings.HasSuffix(got, "; snoozed: web/live, all checks") {
		t.Errorf("its line says %q", got)
	}
	state.Snoozes = nil
	state.Processes[0].Checks[1].Answers = []machine.Answer{{Outcome: judge.Snoozed, Reason: "there is a .healthchecksnooze in the sandbox"}}
	if got := line(); !strings.HasSuffix(got, "; snoozed: all checks, by a file") {
		t.Errorf("its line says %q", got)
	}
}

// The hooks before a signal are reported, and so is the evidence.
func TestTellHooks(t *testing.T) {
	run := task.RunID{Process: "web", Run: 1}
	lost := machine.Run{Run: 1, Lost: "db is no longer healthy"}
	teller := RecordFormatter{State: &machine.State{Processes: []machine.ProcessState{{Name: "db"}, {Name: "web", History: []machine.Run{{}, lost}}}}}
	for _, c := range []struct {
		record machine.Record
		want   string
	}{
		{machine.Calling{Step: machine.GracefulShutdown}, "lifecycle call of the task: graceful shutdown"},
		{machine.Called{Step: machine.GracefulShutdown, Said: "was answered 404"}, "the call (graceful shutdown) was answered 404"},
		{machine.HooksDone{}, ""},
		{machine.PreStopping{RunID: run, Cause: machine.CauseStop}, run.String() + " pre_stop: a user asked for a stop"},
		{machine.Stopping{RunID: run, Cause: machine.CauseLost, Signal: "TERM"}, run.String() + " stopping with TERM: db is no longer healthy"},
		{machine.Stopping{Cause: machine.CauseLost, Signal: "TERM"}, task.RunID{}.String() + " stopping with TERM: what it depends on is no longer ready or healthy"},
		{machine.PreStopped{RunID: run}, run.String() + " pre_stop done"},
		{machine.PreStopped{RunID: run, Failure: "exit status 2"}, run.String() + " pre_stop failed: exit status 2"},
		{machine.Gathered{RunID: run, For: "health"}, run.String() + " evidence gathered in " + run.EvidenceDir("health")},
		{machine.Gathered{RunID: run, For: "health", Failure: "the disk is full"}, run.String() + " evidence (health) is missing: the disk is full"},
	} {
		got, ok := teller.Line(seconds(1), c.record)
		if !ok {
			got = ""
		}
		if got != c.want {
			t.Errorf("%+v: %q, want %q", c.record, got, c.want)
		}
	}
}

// Verdicts are reported only when they change, not with each record.
func TestTellVerdicts(t *testing.T) {
	answered := func(run int, v judge.Verdict, why, reason string) machine.Answered {
		return machine.Answered{
			CheckID: machine.CheckID{Process: "web", Check: "live"}, Run: run, State: judge.State{Verdict: v}, Why: why,
			Answers: []machine.Answer{{Phase: "headers", Reason: reason}},
		}
	}
	var teller RecordFormatter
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
		{machine.Unsnoozed{Process: "web", Check: "live", By: "me"}, "check web/live no longer snoozed: ended by me"},
		{machine.Unsnoozed{Process: "web"}, "all checks of web no longer snoozed: the time is up"},
		{machine.Unsnoozed{}, "all checks no longer snoozed: the time is up"},
	} {
		got, ok := teller.Line(seconds(1), c.record)
		if !ok {
			got = ""
		}
		if got != c.want {
			t.Errorf("%+v: %q, want %q", c.record, got, c.want)
		}
	}
}

// The status of a stopped process says who stopped it.
func TestTold(t *testing.T) {
	for _, c := range []struct {
		run  machine.Run
		want string
	}{
		{machine.Run{Stop: &machine.Stopped{Cause: machine.CauseRestart}, Wanted: "me"}, "stopping with : a restart was asked for by me"},
		{machine.Run{Stop: &machine.Stopped{Cause: machine.CauseLost}, Lost: "db is no longer healthy", Wanted: "me"}, "stopping with : db is no longer healthy"},
		{machine.Run{Stop: &machine.Stopped{Cause: machine.CauseHealth}, Wanted: "me"}, "stopping with : a check of it is unhealthy"},
	} {
		if got := liveNote(machine.ProcessState{}, &c.run); got != c.want {
			t.Errorf("%+v: %q, want %q", c.run, got, c.want)
		}
	}
}

func TestFew(t *testing.T) {
	names := []string{"a", "b", "c", "d", "e", "f"}
	for n, want := range map[int]string{0: "", 1: "a", 5: "a, b, c, d, e", 6: "a, b, c, d and 2 more"} {
		if got := few(names[:n]); got != want {
			t.Errorf("%d names are %q, want %q", n, got, want)
		}
	}
}
