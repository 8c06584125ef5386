package executor

import (
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	mesos "github.com/mesos/mesos-go/api/v1/lib"

	"github.com/dewarhq/dewar/test/support/needs"
	"github.com/dewarhq/dewar/test/support/soak"
)

// If an executor process dies before or after any of its writes, the next one continues: nothing is
// run twice, and every update is reported exactly once.
func TestCrashAtEveryPoint(t *testing.T) {
	needs.Time(t)
	forEachCrashPoint(t, launchRunning, "session.Launched", func(t *testing.T, f *fixture) {
		f.waitForState("t1", mesos.TASK_FINISHED)
		f.waitForExit()
		f.checkStates(mesos.TASK_STARTING, mesos.TASK_RUNNING, mesos.TASK_FINISHED)
		if ran := f.readFile("sandbox/ran"); ran != "ran\n" {
			t.Errorf("unexpected record of runs: %q", ran)
		}
	})
}

// A KILL that was received once is carried out, also by a later executor process.
func TestCrashDuringKill(t *testing.T) {
	needs.Time(t)
	forEachCrashPoint(t, launchAndKill, "session.KillRequested", func(t *testing.T, f *fixture) {
		f.waitForState("t1", mesos.TASK_KILLED)
		f.waitForExit()
		f.checkStates(mesos.TASK_STARTING, mesos.TASK_RUNNING, mesos.TASK_KILLED)
		if ran := f.readFile("sandbox/ran"); ran != "ran\ntold\n" {
			t.Errorf("unexpected record of runs: %q", ran)
		}
	})
}

// Whenever the shim dies, the agent receives one terminal status, and no process is left or started
// again.
func TestShimCrashAtEveryPoint(t *testing.T) {
	needs.Time(t)
	forEachCrashPoint(t, launchRunning, "session.Launched", func(t *testing.T, f *fixture) {
		f.eventually("all processes have exited", func() bool { return len(f.processes()) == 0 })
		states := f.states("t1")
		if last := states[len(states)-1]; last != mesos.TASK_LOST && last != mesos.TASK_FINISHED || slices.Contains(states[:len(states)-1], last) {
			t.Errorf("unexpected sequence of states: %v", states)
		}
		if ran := f.readFile("sandbox/ran"); len(ran) > len("ran\n") {
			t.Errorf("unexpected record of runs: %q", ran)
		}
	}, "CRASH_SHIM=1")
}

func launchRunning(f *fixture) {
	f.launch("t1", "echo ran >> ran; sleep 0.05")
	f.waitForState("t1", mesos.TASK_STARTING)
}

func launchAndKill(f *fixture) {
	f.launch("t1", "trap 'echo told >> ran; exit 3' TERM; echo ran >> ran; while :; do sleep 0.01; done")
	f.waitForState("t1", mesos.TASK_RUNNING)
	f.eventually("the task runs", func() bool { return f.readFile("sandbox/ran") != "" })
	f.waitForAcknowledged()
	f.kill("t1", time.Minute)
}

// waitForAcknowledged waits until a running command's session file is complete.
func (f *fixture) waitForAcknowledged() {
	f.Helper()
	f.eventually("both updates are acknowledged", func() bool { return strings.Count(f.readFile("session"), `"type":"acknowledged"`) == 2 })
}

// forEachCrashPoint runs play once for each crash point from the given record on, and lets a process die
// there. If it died before that record, the agent's message would be lost, and the agent knows
// that.
func forEachCrashPoint(t *testing.T, setup func(*fixture), since string, check func(*testing.T, *fixture), env ...string) {
	points := filepath.Join(t.TempDir(), "points")
	begin := func(t *testing.T, env ...string) *fixture {
		// The number of earlier points depends on timing.
		f := newFixture(t, append(env, "FIRST_POINT=after writing "+since)...)
		f.start()
		f.waitForSubscriptions(1)
		setup(f)
		return f
	}
	begin(t, "POINTS="+points).waitForExit()
	text, err := os.ReadFile(points)
	if err != nil {
		t.Fatal(err)
	}
	names := strings.Split(strings.TrimSpace(string(text)), "\n")
	step := max(1, (len(names)-1)/soak.Times(t, 12))
	for at := 1; at <= len(names); at += step {
		t.Run(fmt.Sprint(at, " ", names[at-1]), func(t *testing.T) {
			check(t, begin(t, append(env, fmt.Sprint("CRASH_AT=", at), "CRASHED="+filepath.Join(t.TempDir(), "crashed"))...))
		})
	}
}

// When an executor process is killed, the next one continues.
func TestSupervisorKilled(t *testing.T) {
	f := startRunning(t, "sleep 1000")
	for n := 2; n < 5; n++ {
		f.killSupervisor()
		f.waitForSubscriptions(n)
	}
	f.kill("t1", time.Minute)
	f.waitForExit()
	f.checkStates(mesos.TASK_STARTING, mesos.TASK_RUNNING, mesos.TASK_KILLED)
}

// If the session file cannot be read, the task continues, and is reported correctly.
func TestCorruptSession(t *testing.T) {
	for name, damage := range map[string]func(data []byte) []byte{
		"in the middle":    func(data []byte) []byte { data[len(data)/2] ^= 0xff; return data },
		"at the beginning": func(data []byte) []byte { data[20] ^= 0xff; return data },
		"truncated":        func([]byte) []byte { return nil },
	} {
		t.Run(name, func(t *testing.T) {
			f := startRunning(t, "sleep 1000")
			f.waitForAcknowledged()
			data, err := os.ReadFile(f.dir.Session())
			if err != nil {
				t.Fatal(err)
			}
			if err := os.WriteFile(f.dir.Session(), damage(data), 0o640); err != nil {
				t.Fatal(err)
			}
			f.killSupervisor()
			f.waitForSubscriptions(2)
			f.kill("t1", time.Minute)
			f.waitForState("t1", mesos.TASK_KILLED)
			f.waitForExit()
			if log := f.readFile("brain.log"); !strings.Contains(log, "status again") && !strings.Contains(log, "launch was not recorded") {
				t.Errorf("the log does not mention the corruption: %s", log)
			}
		})
	}
}

// If the file that locates a task's cgroups is damaged, the executor continues, and
// the task can be killed.
func TestCorruptCgroupsFile(t *testing.T) {
	f := startRunning(t, "sleep 1000")
	if err := os.WriteFile(f.dir.Cgroups(), nil, 0o640); err != nil {
		t.Fatal(err)
	}
	f.killSupervisor()
	f.waitForSubscriptions(2)
	f.kill("t1", time.Minute)
	f.waitForState("t1", mesos.TASK_KILLED)
	f.waitForExit()
	f.checkStates(mesos.TASK_STARTING, mesos.TASK_RUNNING, mesos.TASK_KILLED)
}

// If a task's journal is damaged, the task is killed, and the framework gets the reason.
func TestCorruptJournal(t *testing.T) {
	f := startRunning(t, "sleep 1000")
	data, err := os.ReadFile(f.dir.Journal())
	if err != nil {
		t.Fatal(err)
	}
	data[len(data)/2] ^= 0xff
	if err := os.WriteFile(f.dir.Journal(), data, 0o640); err != nil {
		t.Fatal(err)
	}
	f.killSupervisor()
	if u := f.waitForState("t1", mesos.TASK_LOST); !strings.Contains(u.GetMessage(), "damaged at offset") {
		t.Errorf("unexpected message %q", u.GetMessage())
	}
	f.waitForExit()
	f.checkStates(mesos.TASK_STARTING, mesos.TASK_RUNNING, mesos.TASK_LOST)
}

// A task whose id is not a valid file name is reported by its original id, even if the session file
// is lost.
func TestLostSessionKeepsOriginalID(t *testing.T) {
	const id = "jobs/web 1"
	f := newFixture(t)
	f.start()
	f.waitForSubscriptions(1)
	f.launch(id, "sleep 1000")
	f.waitForState(id, mesos.TASK_RUNNING)
	f.waitForAcknowledged()
	if err := os.Truncate(f.dir.Session(), 0); err != nil {
		t.Fatal(err)
	}
	f.killSupervisor()
	f.waitForSubscriptions(2)
	f.kill(id, time.Minute)
	f.waitForState(id, mesos.TASK_KILLED)
	f.waitForExit()
}
