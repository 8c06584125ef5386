package service

import (
	"context"
	"errors"
	"strings"
	"sync/atomic"
	"testing"

	v1 "github.com/dewarhq/dewar/scheduler/api/v1"
	"github.com/dewarhq/dewar/taskdir"
	"github.com/dewarhq/dewar/view/jobs"
)

// fakeHosts stands in for the observers. host1 is unreachable, and host2 and host3 find a problem.
type fakeHosts struct{ requests atomic.Int32 }

func (f *fakeHosts) ExplainTask(_ context.Context, host string, _ taskdir.Container) (v1.Inspection, bool, error) {
	f.requests.Add(1)
	switch host {
	case "host1":
		return v1.Inspection{}, false, errors.New("connection refused")
	case "host2", "host3":
		return v1.Inspection{Explanation: "web is suspended\x1b[2J\n  fix: continue it\n"}, false, nil
	}
	repeats := []v1.Repeat{{Line: 1, Phrases: []string{"RUNNING on " + host}}}
	return v1.Inspection{Explanation: "1 running\n  state: RUNNING on " + host + "\n", Repeats: repeats}, true, nil
}

func TestInspect(t *testing.T) {
	s := newTestService(t)
	const running = maxInspections + 2
	runInstances(t, s, running)
	deployer := Principal{Role: Deploy}
	const denied = `" on host2 (inspecting hosts requires a deploy token that is not limited to roles)`
	for name, c := range map[string]struct {
		principal Principal
		instance  int
		requests  int32
		suffix    string
	}{
		"job":            {deployer, AllInstances, maxInspections, `" on host1 (connection refused)`},
		"read role, job": {Principal{Role: Read}, AllInstances, 0, strings.Replace(denied, "host2", "host0", 1)},
		"healthy":        {deployer, 0, 1, "reports for instance 0:\n  1 running"},
		"unreachable":    {deployer, 1, 1, `" on host1 (connection refused)`},
		"pending":        {deployer, running, 0, "enough capacity"},
		"read role":      {Principal{Role: Read}, 2, 0, denied},
		"limited":        {Principal{Role: Deploy, JobRoles: []string{"www"}}, 2, 0, denied},
	} {
		hosts := &fakeHosts{}
		s.config.Explainer = hosts
		why, err := s.Inspect(t.Context(), c.principal, webKey, c.instance)
		if err != nil {
			t.Fatalf("%s: %v", name, err)
		}
		if got := jobs.Why(&why); !strings.HasSuffix(got, c.suffix+"\n") || strings.Contains(got, "\x1b") {
			t.Errorf("%s: got %q, want printable text that ends with %q", name, got, c.suffix)
		}
		const reports = "    fix: continue it\n" + `for more reports from hosts, run "dewar job why www/prod/web/3"` + "\nasked 10 hosts about 10 of 13 instances\n"
		if got := jobs.Why(&why); strings.Contains(got, reports) != (name == "job") {
			t.Errorf("%s: got %q", name, got)
		}
		if got := hosts.requests.Load(); got != c.requests {
			t.Errorf("%s: got %d requests to observers, want %d", name, got, c.requests)
		}
	}
}
