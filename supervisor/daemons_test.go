package supervisor

import (
	"net/http"
	"strings"
	"testing"
	"time"

	"github.com/dewarhq/dewar/supervisor/control"
	"github.com/dewarhq/dewar/supervisor/machine"
	"github.com/dewarhq/dewar/task"
	"github.com/dewarhq/dewar/test/support/needs"
)

// A daemon in a separate session gets one signal and its run's stop timeout, and the next run
// starts after it is gone. A daemon that ignores the signal is killed, even after a stop.
func TestStopReachesDaemons(t *testing.T) {
	needs.Time(t)
	for _, to := range []task.StopTo{task.StopGroup, task.StopMain} {
		t.Run(string(to), func(t *testing.T) {
			a := shellProcess("a", `echo begun >> told
				setsid sh -c 'trap "echo asked >> told; sleep 1; echo saved >> told; exit" TERM; sleep 0.01; echo up >> told; while :; do sleep 0.01; done' & wait`)
			a.Daemon, a.StopTimeout, a.StopTo = true, task.Duration(30*time.Second), to
			b := shellProcess("b", `setsid sh -c 'trap "" TERM; echo up > deaf; while :; do sleep 0.01; done' & wait`)
			b.Daemon, b.StopTimeout, b.StopTo = true, task.Duration(time.Second), to
			f := newFixture(t, taskOf(a, b))
			f.start()
			f.waitFor("both are up", func() bool { return f.readFile("told") == "begun\nup\n" && fileExists(f.sandbox("deaf")) })
			f.request("/v1/process/restart", `{"process":"a"}`, http.StatusOK)
			f.request("/v1/process/stop", `{"process":"b"}`, http.StatusOK)
			f.waitFor("a is up again", func() bool { return strings.Count(f.readFile("told"), "up\n") == 2 })
			if got := f.readFile("told"); got != "begun\nup\nasked\nsaved\nbegun\nup\n" {
				t.Errorf("told %q", got)
			}
			f.waitForRecord("all processes of b are gone", func(r machine.Record) bool { e, ok := r.(machine.OrphansExited); return ok && e.Process == "b" })
			f.request("/v1/kill", `{"grace":0}`, http.StatusOK)
			f.waitFinished()
		})
	}
}

// Daemons that several runs were allowed to leave share a leaf. The task finishes when the last
// of them exits, and not at the end of its grace period.
func TestKillWithDaemonsOfTwoRuns(t *testing.T) {
	requireCgroups(t)
	a := shellProcess("a", `setsid sh -c 'trap "sleep 0.$((3 * DEWAR_RUN)); exit" TERM; touch up$DEWAR_RUN; while :; do sleep 0.01; done' & wait`)
	a.Leave, a.StopTimeout = true, longWait
	spec := taskOf(a)
	spec.FinalizationWait = 10 * longWait
	f := newFixture(t, spec)
	f.start()
	f.waitFor("the first daemon is up", func() bool { return fileExists(f.sandbox("up0")) })
	f.request("/v1/process/restart", `{"process":"a"}`, http.StatusOK)
	f.waitFor("the second daemon is up", func() bool { return fileExists(f.sandbox("up1")) })
	f.request("/v1/kill", `{"grace":"5m"}`, http.StatusOK)
	f.waitFinished()
}

// A daemon that the shim recognizes gets its signal at the start of a stop, so that a slow one has the
// whole timeout to save. If it were treated like a stray, each case would wait for half of strayTimeout.
func TestRecognizedDaemonIsSignaledFirst(t *testing.T) {
	needs.Time(t)
	const (
		startDaemon = `setsid sh -c 'sh -c "$0" &' "$SERVER"; `
		awaitDaemon = "until grep -q saved told; do sleep 0.05; done; exit"

		// The shim looks for a run's daemons when the script exits, and can miss one that is in
		// the middle of a fork or an execve.
		awaitStart = "until [ -e pid ]; do sleep 0.05; done; "
	)
	for name, processes := range map[string][]task.Process{
		"trap exits": {shellProcess("db", "trap exit TERM; "+startDaemon+idleScript)},
		"trap waits": {shellProcess("db", "trap '"+awaitDaemon+"' TERM; "+startDaemon+idleScript)},
		"script has exited": {
			shellProcess("db", startDaemon+awaitStart),
			shellProcess("web", "trap exit TERM; "+awaitStart+idleScript),
		},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			requireCgroups(t)
			processes[0].Env = map[string]string{"SERVER": strayScript}
			for i := range processes {
				processes[i].StopTimeout = strayTimeout
			}
			spec := taskOf(processes...)
			spec.FinalizationWait = 3 * strayTimeout
			f := newFixture(t, spec)
			f.start()
			f.waitIdle()
			f.waitUntilTold("up")
			if len(processes) > 1 {
				f.waitForRecord("the script has exited", func(r machine.Record) bool { _, ok := r.(machine.Ended); return ok })
			}
			f.request(control.PathKill, gracefulKill, http.StatusOK)
			f.waitFinished()
			if got, want := f.told(), "up TERM saved"; got != want {
				t.Errorf("the server logged %q, want %q", got, want)
			}
		})
	}
}
