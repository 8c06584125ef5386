package service

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/dewarhq/dewar/scheduler/fsm"
	"github.com/dewarhq/dewar/task/health"
	"github.com/dewarhq/dewar/view/jobs"
)

func TestMemoryHint(t *testing.T) {
	const (
		byAgent    = "Memory limit exceeded: Requested: 160MB Maximum Used: 160MB"
		byExecutor = "process p ran out of memory"
	)
	for _, c := range []struct {
		process, message string
		want             bool
	}{
		{"check: {shell: probe}", byAgent, true},
		{"check: {tcp: {port: 80}, capture: dump}", byAgent, true},
		{"pre_stop: {argv: [drain]}", byAgent, true},
		{"check: {tcp: {port: 80}}, pre_stop: {http: {port: 80, path: /}}", byAgent, false},
		{"check: {shell: probe}", byExecutor, false},
	} {
		f := newRoleFixture(t)
		key := teamKey("app")
		const file = "jobs: [{role: team, environment: prod, name: app, service: true, task: {%s, processes: [{name: p, cmdline: serve, %s}]}}]"
		_, err := f.Create(t.Context(), caller(Deploy), fmt.Appendf(nil, file, oneCPU, c.process))
		f.must(err)

		now := time.Now()
		propose := func(e fsm.Event) {
			t.Helper()
			e.At = now
			_, err := f.store.Propose(t.Context(), e)
			f.must(err)
		}
		startTask := func() (id string) {
			f.store.View(func(state *fsm.State) { id = state.Instances[fsm.Slot{Job: key}].Task })
			propose(fsm.Event{Assigned: &fsm.Assigned{Task: id, Agent: "agent", Host: "host"}})
			propose(fsm.Event{Reported: &fsm.Reported{Task: id, Status: fsm.TaskRunning}})
			return id
		}
		checkHint := func(when string) {
			t.Helper()
			why, err := f.Inspect(t.Context(), caller(Deploy).Principal, key, AllInstances)
			f.must(err)
			if got := jobs.Why(&why); !strings.Contains(got, c.message) || strings.Contains(got, "ram must cover") != c.want {
				t.Errorf("%s, %s: want the failure, and the hint: %t; got:\n%s", c.process, when, c.want, got)
			}
		}

		first := startTask()
		now = now.Add(time.Hour) // no backoff
		failure := fsm.Reported{Task: first, Status: fsm.TaskFailed, Reason: "REASON_CONTAINER_LIMITATION_MEMORY", Message: c.message}
		if c.message == byExecutor {
			failure.Health = new(health.Summary{}.Ended(false))
		}
		propose(fsm.Event{Reported: &failure})
		checkHint("while the replacement is pending")
		startTask()
		checkHint("once the replacement is ready")
	}
}
