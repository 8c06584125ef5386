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

	"github.com/dewarhq/dewar/test/soak"
)

// If an executor process dies before or after any of its writes, the next one continues: nothing is
// run twice, and every update is reported exactly once.
func TestDiesAnywhere(t *testing.T) {
	atPoints(t, runs, "session.Launched", func(t *testing.T, w *world) {
		w.told("t1", mesos.TASK_FINISHED)
		w.over()
		w.toldOnly(mesos.TASK_STARTING, mesos.TASK_RUNNING, mesos.TASK_FINISHED)
		if ran := w.text("sandbox/ran"); ran != "ran\n" {
			t.Errorf("it ran %q", ran)
		}
	})
}

// A KILL that was received once is carried out, also by a later executor process.
func TestDiesWhileKilling(t *testing.T) {
	atPoints(t, isKilled, "session.KillHeard", func(t *testing.T, w *world) {
		w.told("t1", mesos.TASK_KILLED)
		w.over()
		w.toldOnly(mesos.TASK_STARTING, mesos.TASK_RUNNING, mesos.TASK_KILLED)
		if ran := w.text("sandbox/ran"); ran != "ran\ntold\n" {
			t.Errorf("it ran %q", ran)
		}
	})
}

// Whenever the shim dies, the agent receives one terminal status, and no process is left or started
// again.
func TestShimDiesAnywhere(t *testing.T) {
	atPoints(t, runs, "session.Launched", func(t *testing.T, w *world) {
		w.eventually("nothing lives", func() bool { return len(w.processes()) == 0 })
		states := w.states("t1")
		if last := states[len(states)-1]; last != mesos.TASK_LOST && last != mesos.TASK_FINISHED || slices.Contains(states[:len(states)-1], last) {
			t.Errorf("told were %v", states)
		}
		if ran := w.text("sandbox/ran"); len(ran) > len("ran\n") {
			t.Errorf("it ran %q", ran)
		}
	}, "CRASH_SHIM=1")
}

func runs(w *world) {
	w.launch("t1", "echo ran >> ran; sleep 0.05")
	w.told("t1", mesos.TASK_STARTING)
}

func isKilled(w *world) {
	w.launch("t1", "trap 'echo told >> ran; exit 3' TERM; echo ran >> ran; while :; do sleep 0.01; done")
	w.told("t1", mesos.TASK_RUNNING)
	w.eventually("nothing else is under way", func() bool {
		return w.text("sandbox/ran") != "" && strings.Count(w.text("session"), `"type":"acknowledged"`) == 2
	})
	w.kill("t1", time.Minute)
}

// atPoints runs play once for each crash point from the given record on, and lets a process die
// there. If it died before that record, the agent's message would be lost, and the agent knows
// that.
func atPoints(t *testing.T, play func(*world), since string, then func(*testing.T, *world), env ...string) {
	points := filepath.Join(t.TempDir(), "points")
	begin := func(t *testing.T, env ...string) *world {
		w := newWorld(t, env...)
		w.start()
		w.subscribed(1)
		play(w)
		return w
	}
	begin(t, "POINTS="+points).over()
	text, err := os.ReadFile(points)
	if err != nil {
		t.Fatal(err)
	}
	all := strings.Split(strings.TrimSpace(string(text)), "\n")
	first := slices.Index(all, "after writing "+since) + 1
	step := max(1, (len(all)-first)/soak.Times(t, 12))
	for at := first; at <= len(all); at += step {
		t.Run(fmt.Sprint(at, " ", all[at-1]), func(t *testing.T) {
			then(t, begin(t, append(env, fmt.Sprint("CRASH_AT=", at), "CRASHED="+filepath.Join(t.TempDir(), "crashed"))...))
		})
	}
}

// When an executor process is killed, the next one continues.
func TestSupervisorKilled(t *testing.T) {
	w := running(t, "sleep 1000")
	for n := 2; n < 5; n++ {
		w.killSupervisor()
		w.subscribed(n)
	}
	w.kill("t1", time.Minute)
	w.over()
	w.toldOnly(mesos.TASK_STARTING, mesos.TASK_RUNNING, mesos.TASK_KILLED)
}

// If the session file cannot be read, the task continues, and is reported correctly.
func TestDamagedSession(t *testing.T) {
	for name, damage := range map[string]func(data []byte) []byte{
		"in the middle":    func(data []byte) []byte { data[len(data)/2] ^= 0xff; return data },
		"at the beginning": func(data []byte) []byte { data[20] ^= 0xff; return data },
		"nothing left":     func([]byte) []byte { return nil },
	} {
		t.Run(name, func(t *testing.T) {
			w := running(t, "sleep 1000")
			data, err := os.ReadFile(w.dir.Session())
			if err != nil {
				t.Fatal(err)
			}
			if err := os.WriteFile(w.dir.Session(), damage(data), 0o640); err != nil {
				t.Fatal(err)
			}
			w.killSupervisor()
			w.subscribed(2)
			w.kill("t1", time.Minute)
			w.told("t1", mesos.TASK_KILLED)
			w.over()
			if log := w.text("brain.log"); !strings.Contains(log, "reported again") && !strings.Contains(log, "its launch is not recorded") {
				t.Errorf("nothing is said of it: %s", log)
			}
		})
	}
}

// If the file with the places of a task's control groups is damaged, the executor continues, and
// the task can be killed.
func TestDamagedGroups(t *testing.T) {
	w := running(t, "sleep 1000")
	if err := os.WriteFile(w.dir.Groups(), nil, 0o640); err != nil {
		t.Fatal(err)
	}
	w.killSupervisor()
	w.subscribed(2)
	w.kill("t1", time.Minute)
	w.told("t1", mesos.TASK_KILLED)
	w.over()
	w.toldOnly(mesos.TASK_STARTING, mesos.TASK_RUNNING, mesos.TASK_KILLED)
}

// If a task's journal is damaged, the task is killed, and the framework gets the reason.
func TestDamagedJournal(t *testing.T) {
	w := running(t, "sleep 1000")
	data, err := os.ReadFile(w.dir.Journal())
	if err != nil {
		t.Fatal(err)
	}
	data[len(data)/2] ^= 0xff
	if err := os.WriteFile(w.dir.Journal(), data, 0o640); err != nil {
		t.Fatal(err)
	}
	w.killSupervisor()
	if u := w.told("t1", mesos.TASK_LOST); !strings.Contains(u.GetMessage(), "damaged at offset") {
		t.Errorf("it says %q", u.GetMessage())
	}
	w.over()
	w.toldOnly(mesos.TASK_STARTING, mesos.TASK_RUNNING, mesos.TASK_LOST)
}

// A task whose id is not a valid file name is reported by its original id, even if the session file
// is lost.
func TestDamagedSessionOfOddID(t *testing.T) {
	const id = "jobs/web 1"
	w := newWorld(t)
	w.start()
	w.subscribed(1)
	w.launch(id, "sleep 1000")
	w.told(id, mesos.TASK_RUNNING)
	if err := os.Truncate(w.dir.Session(), 0); err != nil {
		t.Fatal(err)
	}
	w.killSupervisor()
	w.subscribed(2)
	w.kill(id, time.Minute)
	w.told(id, mesos.TASK_KILLED)
	w.over()
}
