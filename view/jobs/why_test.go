package jobs

import (
	"fmt"
	"strings"
	"testing"

	v1 "github.com/dewarhq/dewar/scheduler/api/v1"
)

func TestWhyGroupsFailuresInDifferentSandboxes(t *testing.T) {
	w := &v1.Why{Job: "www/prod/web"}
	for i, file := range []string{"app.toml", "app.toml", "db.toml"} {
		agent := fmt.Sprint("/var/lib/mesos/slaves/S", i)
		w.Instances = append(w.Instances, v1.WhyInstance{Instance: i, Causes: []string{
			fmt.Sprintf(`"cat: %s/frameworks/F/executors/e%d/runs/c%[2]d/sandbox/%s: not found"`, agent, i, file),
			fmt.Sprintf(`"cat: %s/fr…ml: not found"`, agent),
		}})
	}
	got := Why(w)
	for _, want := range []string{`web/0-1: "cat: SANDBOX/app.toml: not found"`, `web/2: "cat: /var/lib/mesos/slaves/S2/`} {
		if !strings.Contains(got, want) {
			t.Errorf("missing %s in:\n%s", want, got)
		}
	}
}

func TestWhyOmitsReadinessAfterSuccess(t *testing.T) {
	for status, want := range map[string]bool{v1.TaskFinished: false, v1.TaskFailed: true} {
		got := Why(&v1.Why{Job: "www/prod/load", Size: 2, Health: &v1.JobHealth{}, Instances: []v1.WhyInstance{
			{Instance: 0, Status: v1.TaskFinished},
			{Instance: 1, Status: status},
		}})
		if strings.Contains(got, "0 of 2 ready") != want {
			t.Errorf("with a %s instance, want readiness shown = %t:\n%s", status, want, got)
		}
	}
}

func TestWhyOmitsWhatHostRepeats(t *testing.T) {
	const report = `web-0 ACTIVE: check web/up is unhealthy: headers: HTTP status 502; web was stopped after running for 4s
  stderr: no backend  [repeated]  [1s before the exit]
  stdout: ready
  logs:   dewar job logs web-0
`
	repeats := []v1.Repeat{
		{Line: 0, Phrases: []string{"check web/up is unhealthy", "HTTP status 502"}, Rest: "web-0 ACTIVE: web was stopped after running for 4s"},
		{Line: 1, Output: "no backend"},
		{Line: 2, Output: "ready"},
	}
	explain := func(cause string) string {
		return Why(&v1.Why{
			Job:         "www/prod/web",
			Instances:   []v1.WhyInstance{{Causes: []string{cause}}},
			Inspections: []v1.Inspection{{Host: "a1", Explanation: report, Repeats: repeats}},
		})
	}
	got := explain(`check web/up is unhealthy: 3 consecutive failures; last probe: HTTP status 502: "no backend"`)
	for _, fact := range []string{"is unhealthy", "HTTP status 502", "no backend", "web was stopped", "stdout: ready", "dewar job logs"} {
		if n := strings.Count(got, fact); n != 1 {
			t.Errorf("got %q %d times, want it once:\n%s", fact, n, got)
		}
	}
	got = explain(`check web/up is unhealthy: 3 consecutive failures; last probe: timed out: "no backend pool"`)
	for line := range strings.Lines(report) {
		if !strings.Contains(got, line) {
			t.Errorf("after another failure, %q is missing:\n%s", line, got)
		}
	}
}
