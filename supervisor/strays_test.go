package supervisor

import (
	"cmp"
	"net/http"
	"os"
	"strings"
	"testing"
	"time"

	"github.com/dewarhq/dewar/supervisor/control"
	"github.com/dewarhq/dewar/supervisor/machine"
	"github.com/dewarhq/dewar/task"
	"github.com/dewarhq/dewar/test/support/needs"
)

// strayScript is a server that logs each signal. After the first, it takes a while to save, and longer
// while the file "hold" exists.
const strayScript = `trap 'echo TERM >>told; stop=1' TERM; trap 'echo USR1 >>told; stop=1' USR1
sleep 0.02; echo $$ >pid; echo up >>told
until [ "$stop" ]; do sleep 0.05; done
for i in 1 2 3 4; do sleep 0.1; done
while [ -e hold ]; do sleep 0.05; done
echo saved >>told`

const (
	strayCommand = `setsid env -i sh -c "$SERVER"`

	// idleScript creates the file "idle" once its child is older than a clock tick. A child that starts
	// during a stop counts as a cleanup command, and would sleep until the timeout.
	idleScript = "(sleep 0.02; : >idle; exec sleep 1000) & wait"

	// startStray clears the environment before the shim can adopt the server, and so recognize it.
	startStray = `setsid env -i sh -c 'sh -c "$0" &' "$SERVER"; `

	// strayTimeout is so long that a test fails if it has to wait for half of it.
	strayTimeout = task.Duration(time.Hour)
	gracefulKill = `{"grace":"3h"}`
)

// startWithStray starts a task whose first process runs script, and waits until its server is up.
func startWithStray(t *testing.T, script string, cgroups bool, configure func(*task.Process), others ...task.Process) *fixture {
	t.Helper()
	p := shellProcess("db", script+idleScript)
	p.Env = map[string]string{"SERVER": strayScript}
	p.StopTimeout = strayTimeout
	if configure != nil {
		configure(&p)
	}
	spec := taskOf(append([]task.Process{p}, others...)...)
	spec.FinalizationWait = 3 * strayTimeout
	f := newFixture(t, spec)
	if cgroups {
		requireCgroups(t)
	} else {
		f.editLaunch(func(l *task.Launch) { l.Groups = task.CgroupsNone })
	}
	f.start()
	f.waitStarted("db")
	f.waitIdle()
	f.waitUntilTold("up")
	return f
}

// waitIdle waits until a run has reached idleScript, and removes its file for the next run.
func (f *fixture) waitIdle() {
	f.Helper()
	f.waitFor("the script is idle", func() bool { return os.Remove(f.sandbox("idle")) == nil })
}

func (f *fixture) told() string { return strings.Join(strings.Fields(f.readFile("told")), " ") }

func (f *fixture) waitUntilTold(want string) {
	f.Helper()
	f.waitFor("the server has logged "+want, func() bool { return f.told() == want })
}

func TestStopReachesStrays(t *testing.T) {
	needs.Time(t)
	const (
		child       = strayCommand + " & "
		tell        = `kill -USR1 $(cat pid)`
		tellAndWait = "trap '" + tell + "; until grep -q saved told; do sleep 0.05; done; exit' TERM; " + startStray
		wrapped     = startStray + `setsid env -i sh -c 'trap "sleep 0.5; kill -USR1 \$(cat pid); until grep -q saved told; do sleep 0.05; done; exit" TERM; ` + idleScript + `'; `
		ownStop     = "up USR1 saved"
	)
	toMain := func(p *task.Process) { p.StopTo = task.StopMain }
	for name, c := range map[string]struct {
		script    string
		noCgroups bool
		configure func(*task.Process)
		want      string
	}{
		"daemon":               {script: startStray},
		"worker of a daemon":   {script: `(setsid env -i sh -c 'sh -c "$0" & wait' "$SERVER" &); `},
		"child":                {script: child},
		"daemon, to main":      {script: startStray, configure: toMain},
		"child, to main":       {script: child, configure: toMain},
		"stop signal":          {script: startStray, configure: func(p *task.Process) { p.StopSignal = "USR1" }, want: ownStop},
		"trap waits":           {script: tellAndWait, want: ownStop},
		"wrapped trap waits":   {script: wrapped, want: ownStop},
		"trap does not wait":   {script: "trap '" + tell + "; exit' TERM; " + startStray, want: ownStop},
		"trap forgets":         {script: "trap exit TERM; " + startStray, configure: func(p *task.Process) { p.StopTimeout = task.Duration(12 * time.Second) }},
		"hook does not wait":   {script: startStray, configure: func(p *task.Process) { p.PreStop = &task.PreStop{Cmdline: tell, Timeout: longWait} }, want: ownStop},
		"no cgroups, daemon":   {script: startStray, noCgroups: true},
		"no cgroups, child":    {script: child, noCgroups: true},
		"no cgroups, to main":  {script: child, noCgroups: true, configure: toMain},
		"no cgroups, own stop": {script: tellAndWait, noCgroups: true, want: ownStop},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			f := startWithStray(t, c.script, !c.noCgroups, c.configure)
			f.request(control.PathKill, gracefulKill, http.StatusOK)
			s := f.waitFinished()
			if got, want := f.told(), cmp.Or(c.want, "up TERM saved"); got != want {
				t.Errorf("the server logged %q, want %q", got, want)
			}
			if stop, forced := s.Processes[0].Last().ForcedStop("db"); forced {
				t.Error(stop.Describe())
			}
		})
	}
}

func TestStrayOutlivesStoppingSibling(t *testing.T) {
	needs.Time(t)
	const (
		flush  = "sleep 1; echo flushed >>told"
		idle   = "while :; do sleep 0.05; done"
		serve  = "sleep 0.02; touch serving; " + idle
		worker = `trap "` + flush + `; exit" TERM; ` + serve

		// The shim does not recognize this worker, which only its own script or hook stops.
		startWorker = `setsid env -i sh -c 'sh -c "$0" &' 'echo $$ >worker; ` + worker + "'; "
		tellWorker  = "kill $(cat worker)"
	)
	for name, c := range map[string]struct {
		script  string
		preStop *task.PreStop
	}{
		"trap":                 {script: worker},
		"hook":                 {script: serve, preStop: &task.PreStop{Cmdline: flush, Timeout: longWait}},
		"daemon":               {script: "setsid sh -c '" + worker + "' & wait"},
		"unrecognized child":   {script: "setsid env -i sh -c '" + worker + "' & wait"},
		"stray told by a trap": {script: "trap '" + tellWorker + "; exit' TERM; " + startWorker + idle},
		"stray told by a hook": {script: startWorker + idle, preStop: &task.PreStop{Cmdline: tellWorker, Timeout: longWait}},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			sibling := shellProcess("worker", c.script)
			sibling.PreStop = c.preStop
			sibling.StopTimeout = strayTimeout
			f := startWithStray(t, startStray, true, nil, sibling)
			f.waitStarted("worker")
			f.waitFor("the worker is serving", func() bool { return fileExists(f.sandbox("serving")) })
			f.request(control.PathKill, gracefulKill, http.StatusOK)
			f.waitFinished()
			if got, want := f.told(), "up flushed TERM saved"; got != want {
				t.Errorf("the log has %q, want %q", got, want)
			}
		})
	}
}

// Neither server can exit before both have had their signal.
func TestStraysDoNotWaitForEachOther(t *testing.T) {
	needs.Time(t)
	t.Parallel()
	cache := shellProcess("cache", "until [ -e begin ]; do sleep 0.05; done; "+startStray+idleScript)
	cache.Env = map[string]string{"SERVER": strayScript}
	cache.StopTimeout = strayTimeout
	f := startWithStray(t, "touch hold; "+startStray, true, nil, cache)
	if err := os.WriteFile(f.sandbox("begin"), nil, 0o644); err != nil {
		t.Fatal(err)
	}
	f.waitIdle()
	f.waitUntilTold("up up")
	f.request(control.PathKill, gracefulKill, http.StatusOK)
	f.waitUntilTold("up up TERM TERM")
	if err := os.Remove(f.sandbox("hold")); err != nil {
		t.Fatal(err)
	}
	f.waitFinished()
	f.waitUntilTold("up up TERM TERM saved saved")
}

func TestRestartWaitsForStray(t *testing.T) {
	needs.Time(t)
	t.Parallel()
	f := startWithStray(t, startStray, true, nil, shellProcess("bystander", "exec sleep 1000"))
	f.request(control.PathRestart, `{"process":"db"}`, http.StatusOK)
	f.waitIdle()
	f.waitUntilTold("up TERM saved up")
	f.request(control.PathKill, gracefulKill, http.StatusOK)
	f.waitFinished()
	f.waitUntilTold("up TERM saved up TERM saved")
}

func TestLeaveSparesStraysUntilTaskStops(t *testing.T) {
	needs.Time(t)
	t.Parallel()
	f := startWithStray(t, startStray, true, func(p *task.Process) { p.Leave = true })
	f.request(control.PathRestart, `{"process":"db"}`, http.StatusOK)
	f.waitIdle()
	f.waitUntilTold("up up")
	f.request(control.PathKill, gracefulKill, http.StatusOK)
	f.waitFinished()
	if got := f.told(); strings.Count(got, "TERM") != 2 || strings.Count(got, "saved") != 2 {
		t.Errorf("the two servers logged %q", got)
	}
}

// While a stray is saving, a new supervisor keeps waiting for it, but an immediate kill does not.
func TestInterruptedWaitForStray(t *testing.T) {
	needs.Time(t)
	for name, cgroups := range map[string]bool{"cgroups": true, "no cgroups": false} {
		beginStop := func(t *testing.T) *fixture {
			t.Parallel()
			f := startWithStray(t, "touch hold; "+startStray, cgroups, nil)
			f.request(control.PathKill, gracefulKill, http.StatusOK)
			f.waitUntilTold("up TERM")
			return f
		}
		t.Run(name+", crash", func(t *testing.T) {
			f := beginStop(t)
			first := f.state().Supervisor.Pid
			f.killLockHolder(f.dir.Lock())
			f.waitFor("another supervisor has attached", func() bool { return f.state().Supervisor.Pid != first })
			if err := os.Remove(f.sandbox("hold")); err != nil {
				t.Fatal(err)
			}
			f.waitFinished()
			if got := f.told(); !strings.Contains(got, "saved") {
				t.Errorf("the server logged %q", got)
			}
		})
		t.Run(name+", kill", func(t *testing.T) {
			f := beginStop(t)
			f.request(control.PathKill, `{"grace":0}`, http.StatusOK)
			if s := f.waitFinished(); s.State != machine.Killed || f.told() != "up TERM" {
				t.Errorf("the task is %s, and the server logged %q", s.State, f.told())
			}
		})
	}
}

// endOnCue is the rest of a script that exits with a status when startEndingTask lets it.
const endOnCue = "until [ -e end ]; do sleep 0.05; done; exit "

// startEndingTask starts a task without cgroups whose first process runs strayScript, and lets it end
// once that server is up.
func startEndingTask(t *testing.T, finalizationWait task.Duration, processes ...task.Process) *fixture {
	t.Helper()
	processes[0].Env = map[string]string{"SERVER": strayScript}
	spec := taskOf(processes...)
	spec.FinalizationWait = finalizationWait
	f := newFixture(t, spec)
	f.editLaunch(func(l *task.Launch) { l.Groups = task.CgroupsNone })
	f.start()
	f.waitUntilTold("up")
	if err := os.WriteFile(f.sandbox("end"), nil, 0o644); err != nil {
		t.Fatal(err)
	}
	return f
}

func finalProcess(cmdline string) task.Process {
	p := shellProcess("last", cmdline)
	p.Final = true
	return p
}

func TestEndOfTaskReachesStraysWithoutCgroups(t *testing.T) {
	needs.Time(t)
	helper := shellProcess("db", strayCommand+" & wait")
	helper.Ephemeral = true
	for name, processes := range map[string][]task.Process{
		"finishes":        {shellProcess("job", startStray+endOnCue+"0")},
		"fails":           {shellProcess("job", startStray+endOnCue+"1")},
		"stopped already": {helper, shellProcess("job", endOnCue+"0")},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			f := startEndingTask(t, strayTimeout, append(processes, finalProcess("echo final >>told"))...)
			f.waitFinished()
			if got, want := f.told(), "up TERM saved final"; got != want {
				t.Errorf("the log has %q, want %q", got, want)
			}
		})
	}
}

// The server never exits, and so uses a third of the time. The final process needs more than the rest.
func TestStrayTakesNoTimeFromFinalProcesses(t *testing.T) {
	needs.Time(t)
	t.Parallel()
	job := shellProcess("job", "touch hold; "+startStray+endOnCue+"0")
	f := startEndingTask(t, task.Duration(18*time.Second), job, finalProcess("sleep 12.5; echo final >>told"))
	f.waitFinished()
	if got, want := f.told(), "up TERM final"; got != want {
		t.Errorf("the log has %q, want %q", got, want)
	}
}
