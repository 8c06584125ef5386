package machine

import (
	"testing"
	"time"

	"github.com/dewarhq/dewar/healthcheck/judge"
	"github.com/dewarhq/dewar/task"
)

// machineWithFailures is a task whose process api has failed some times, two seconds apart. Each
// run lasted one second.
func machineWithFailures(failures int, change func(m *Machine, api *process)) *Machine {
	def := task.DefaultProcess()
	def.Name, def.Cmdline, def.Daemon, def.MaxFailures = "api", "x", true, 0
	for _, role := range []task.Role{task.Liveness, task.Readiness} {
		check := task.DefaultCheck()
		check.Name, check.Role, check.TCP = string(role), role, &task.TCPCheck{Port: "1"}
		def.Checks = append(def.Checks, check)
	}
	m := New(task.Task{Name: "t", Processes: []task.Process{def}})
	api := &m.procs[0]
	m.TaskState, api.failedRuns = Active, failures
	for i := range failures {
		api.history = append(api.history, &Run{Run: i, State: RunFailed, Forked: second(2 * i), Ended: second(2*i + 1)})
		api.updateStreak()
	}
	if change != nil {
		change(m, api)
	}
	return m
}

func second(n int) Instant {
	at := int64(n) * int64(time.Second)
	return Instant{Boot: at, Wall: at + 1753e15}
}

func startingSince(since int) func(*Machine, *process) {
	return func(_ *Machine, api *process) {
		api.history = append(api.history, &Run{Run: len(api.history), State: Running, Forked: second(since)})
	}
}

func runningSince(since int) func(*Machine, *process) {
	return func(m *Machine, api *process) {
		startingSince(since)(m, api)
		api.latest().Healthy = second(since)
	}
}

// hung makes a check the cause of the last failure, and then applies next unless it is nil.
func hung(next func(*Machine, *process)) func(*Machine, *process) {
	return func(m *Machine, api *process) {
		api.latest().Unhealthy = &UnhealthyVerdict{}
		if next != nil {
			next(m, api)
		}
	}
}

func withUnhealthy(role task.Role) func(*Machine, *process) {
	return func(m *Machine, api *process) {
		runningSince(0)(m, api)
		api.latest().Checks = []CheckState{{Name: string(role), Judged: judge.State{Verdict: judge.Unhealthy}}}
	}
}

func TestCondition(t *testing.T) {
	ended := func(as TaskState, kill *KillRequest) func(*Machine, *process) {
		return func(m *Machine, _ *process) { m.TaskState, m.Kill = as, kill }
	}
	for _, c := range []struct {
		name     string
		failures int
		change   func(*Machine, *process)
		at       int
		last     Condition
		want     Condition
		until    int
	}{
		{"nothing has failed", 0, runningSince(0), 5, ConditionOK, ConditionOK, 0},
		{"two failures", 2, nil, 4, ConditionOK, ConditionOK, 0},
		{"three failures", 3, nil, 6, ConditionOK, ConditionFailing, 0},
		{"next run is too young", 3, runningSince(6), 15, ConditionFailing, ConditionFailing, 16},
		{"next run is old enough", 3, runningSince(6), 16, ConditionFailing, ConditionOK, 0},
		{"less frequent failures", 1, nil, 2, ConditionFailing, ConditionFailing, 0},
		{"stopped by a user", 3, func(_ *Machine, api *process) { api.heldBy = "uid 0" }, 6, ConditionFailing, ConditionOK, 0},
		{"no retries left", 1, func(_ *Machine, api *process) { api.retired = RetiredFailed }, 2, ConditionOK, ConditionFailing, 0},
		{"unhealthy check", 0, withUnhealthy(task.Liveness), 5, ConditionOK, ConditionFailing, 0},
		{"unhealthy readiness check", 0, withUnhealthy(task.Readiness), 5, ConditionOK, ConditionOK, 0},
		{"unhealthy run is being stopped", 0, func(m *Machine, api *process) {
			withUnhealthy(task.Liveness)(m, api)
			api.latest().Stop = &StopState{}
		}, 5, ConditionOK, ConditionFailing, 0},
		{"hung run has already exited", 1, hung(nil), 2, ConditionOK, ConditionFailing, 0},
		{"its successor is too young", 1, hung(runningSince(2)), 11, ConditionFailing, ConditionFailing, 12},
		{"its successor is old enough", 1, hung(runningSince(2)), 12, ConditionFailing, ConditionOK, 0},
		{"its successor has not passed its checks", 1, hung(startingSince(2)), 60, ConditionFailing, ConditionFailing, 0},
		{"a standby recovers without being ready", 3, func(m *Machine, api *process) {
			startingSince(6)(m, api)
			api.latest().Checks = []CheckState{{Name: string(task.Liveness), Judged: judge.State{Verdict: judge.Healthy}}}
		}, 60, ConditionFailing, ConditionOK, 0},
		{"slow start after one crash", 1, startingSince(2), 60, ConditionOK, ConditionOK, 0},
		{"paused", 3, func(m *Machine, _ *process) { m.Pause = &PauseRequest{} }, 6, ConditionOK, ConditionOK, 0},
		{"stopping", 3, ended(StateCleaning, nil), 6, ConditionOK, ConditionOK, 0},
		{"task failed", 1, ended(Failed, nil), 2, ConditionOK, ConditionFailed, 0},
		{"task lost", 0, ended(Lost, nil), 2, ConditionFailing, ConditionFailed, 0},
		{"task succeeded", 1, ended(Success, nil), 2, ConditionFailing, ConditionOK, 0},
		{"killed by a user", 3, ended(Killed, &KillRequest{}), 6, ConditionFailing, ConditionOK, 0},
		{"host shutdown", 3, ended(Killed, &KillRequest{KillRequested: KillRequested{Shutdown: true}}), 6, ConditionFailing, ConditionFailing, 0},
	} {
		got, until := machineWithFailures(c.failures, c.change).Condition(second(c.at), c.last)
		if got != c.want || until != second(c.until).Boot {
			t.Errorf("%s: %s until %d, want %s until %d", c.name, got, until/int64(time.Second), c.want, c.until)
		}
	}
}

// A process recovers after the same uptime, whatever the wall clock does meanwhile.
func TestConditionAfterClockStep(t *testing.T) {
	m := machineWithFailures(3, runningSince(6))
	for _, step := range []time.Duration{time.Hour, -time.Hour} {
		stepped := func(n int) Instant { return Instant{Boot: second(n).Boot, Wall: second(n).Wall + int64(step)} }
		if got, until := m.Condition(stepped(15), ConditionFailing); got != ConditionFailing || until != second(16).Boot {
			t.Errorf("step of %v: got %s until %v, want failing until 16s", step, got, time.Duration(until))
		}
		for _, last := range []Condition{ConditionFailing, ConditionOK} {
			if got, _ := m.Condition(stepped(16), last); got != ConditionOK {
				t.Errorf("step of %v: got %s after %s, want %s", step, got, last, ConditionOK)
			}
		}
	}
}
