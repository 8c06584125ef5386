package health

import (
	"slices"
	"testing"

	"github.com/dewarhq/dewar/task"
)

// The sentences in this file are those of 0.15, and must not change.

func TestProblemOfOldSummary(t *testing.T) {
	for reason, want := range map[string]Problem{
		"":                                     {},
		"web is starting":                      {},
		"the task has ended":                   {Kind: TaskEnded},
		"the task is being stopped":            {Kind: TaskStopping},
		"web is being stopped":                 {Kind: ProcessStopping, Process: "web"},
		"check web/up has not passed yet":      {Kind: CheckPending, Process: "web", Check: "up"},
		"check web/up is failing":              {Kind: CheckUnhealthy, Process: "web", Check: "up"},
		"check up is failing: db is failing":   {Kind: ProbeFailed, Check: "up"},
		"check web/up is inconclusive: no fds": {Kind: ProbeInconclusive, Process: "web", Check: "up"},
	} {
		s := Summary{Reason: reason}
		if got := s.Why(); got != want {
			t.Errorf("%q: got %+v, want %+v", reason, got, want)
		}
		if got := s.Fails(want.Process, want.Check); got != (want.Kind == CheckUnhealthy) {
			t.Errorf("%q: Fails() = %t", reason, got)
		}
	}
}

func TestOldFailure(t *testing.T) {
	for _, c := range []struct {
		exit string
		rule StopRule
		want string
	}{
		{"exited with status 1", "", "web exited with status 1"},
		{"was killed by SIGKILL: out of memory", "", "web was killed by SIGKILL: out of memory"},
		{"exited with status 0: " + unhealthy, StoppedByCheck, unhealthy},
		{"was killed by SIGTERM: not healthy within 5s", StoppedByReadyTimeout, "web was not healthy within 5s"},
		{"was killed by SIGABRT (core dumped): exceeded max_runtime (1m)", StoppedByMaxRuntime, "web exceeded max_runtime (1m)"},
	} {
		f := Failure{Process: "web", Exit: c.exit}
		if rule, _ := f.Stop(); rule != c.rule || f.Describe() != c.want {
			t.Errorf("%q: got the rule %q and %q, want %q and %q", c.exit, rule, f.Describe(), c.rule, c.want)
		}
	}
}

func TestOldKillReason(t *testing.T) {
	for reason, want := range map[string]KillCause{
		"too old":           {Kind: KillOnRequest},
		"restart requested": {Kind: KillForRestart},
		`failed its watch, so the deployment was undone: web exited with status 3; last output: "no db"`: {
			Kind: KillForUndo, Undo: Undo{Verdict: "failed its watch", Failure: "web exited with status 3", Output: `"no db"`, HadPrevious: true},
		},
		"did not become ready, and had no previous task, so the deployment was undone: a timeout": {
			Kind: KillForUndo, Undo: Undo{Verdict: "did not become ready", Failure: "a timeout"},
		},
	} {
		if got := ConvertKillReason(reason); got != want {
			t.Errorf("%q: got %+v, want %+v", reason, got, want)
		}
	}
}

func TestOldMessages(t *testing.T) {
	stops := ConvertForcedStops("Killed by ada; forced stop: a did not exit; forced stop: b did not exit")
	if want := []string{"a did not exit", "b did not exit"}; !slices.Equal(stops, want) {
		t.Errorf("got the forced stops %q, want %q", stops, want)
	}
	if got := ConvertUnreadyStep("not ready: Check web/up is failing: timed out"); got != "web/up" {
		t.Errorf("got the check %q, want web/up", got)
	}
	if got := ConvertUndoNote("the deployment of task shop-2 failed, and was undone"); got != "shop-2" {
		t.Errorf("got the failed task %q, want shop-2", got)
	}
	if got := ConvertUndoNote("the deployment of task shop-2 was interrupted before that task was ready, and was undone"); got != "" {
		t.Errorf("got the failed task %q for an interrupted deployment", got)
	}
}

func TestWhyNoCgroups(t *testing.T) {
	const oldMesosReason = "the Mesos agent does not allow cgroups inside its containers; only the limits of the whole container apply"
	for _, c := range []struct {
		launch task.Launch
		want   task.NoCgroupsCause
	}{
		{task.Launch{GroupsWhy: "any wording", GroupsCause: task.NoCgroupsRequested}, task.NoCgroupsRequested},
		{task.Launch{GroupsWhy: "the task was started with --isolation=none"}, task.NoCgroupsRequested},
		{task.Launch{GroupsWhy: oldMesosReason}, task.NoCgroupsInMesosLeaf},
		{task.Launch{GroupsWhy: "no cgroup hierarchy is mounted"}, ""},
	} {
		if got := WhyNoCgroups(&c.launch); got != c.want {
			t.Errorf("WhyNoCgroups() = %q for %q, want %q", got, c.launch.GroupsWhy, c.want)
		}
	}
}

func TestReword(t *testing.T) {
	for _, c := range []struct{ stored, want string }{
		{"web exited with status 0: " + unhealthy, unhealthy},
		{"crash loop: process web was killed by SIGTERM: " + unhealthy + "; last output: GET /health (on a1)", "crash loop: " + unhealthy + " (on a1)"},
		{"process web exited with status 0: " + unhealthy + "; last output: ERROR no db […] bye", unhealthy + "; last output: ERROR no db"},
		{"web exited with status 0: not healthy within 5s", "web was not healthy within 5s"},
		{"Memory limit exceeded: Requested: 96MB Maximum Used: 96MB\n\nMEMORY STATISTICS: \ncache 0\nrss 4096\n\n", "Memory limit exceeded: Requested: 96MB Maximum Used: 96MB"},
		{"FAILED: Memory limit exceeded: \nMEMORY STATISTICS post-OOM: \nanon: 0B\n (on a1)", "FAILED: Memory limit exceeded (on a1)"},
		{"sum was killed by SIGTERM: exceeded max_runtime (1m)", "sum exceeded max_runtime (1m)"},
		{`last line of stderr: "\x1b[31munknown directive \"gzipp\" in C:\x"`, `last line of stderr: "unknown directive "gzipp" in C:\x"`},
		{"Check web/up is failing: exit status 1 (output: \ufffd[1;31mdown)", "check web/up is failing: exit status 1 (output: down)"},
		{"process web exited with status 1; last output: bye", "process web exited with status 1; last output: bye"},
	} {
		if got := Reword(c.stored); got != c.want {
			t.Errorf("Reword(%q) = %q, want %q", c.stored, got, c.want)
		}
	}
}
