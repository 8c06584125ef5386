package query

import (
	"math"
	"slices"
	"testing"
	"time"

	"github.com/dewarhq/dewar/scheduler/fsm"
	"pgregory.net/rapid"
)

func minute(n int) time.Time { return time.Date(2026, 1, 1, 8, n, 0, 0, time.UTC) }

// taskWithSteps returns a task of instance 0 that got each status at the given minute.
func taskWithSteps(number uint64, steps map[int]fsm.Status) *fsm.Task {
	t := &fsm.Task{Number: number}
	for at, status := range steps {
		t.Events = append(t.Events, fsm.Step{At: minute(at), Status: status})
	}
	slices.SortFunc(t.Events, func(a, b fsm.Step) int { return a.At.Compare(b.At) })
	t.Status = t.Events[len(t.Events)-1].Status
	return t
}

func TestUptimeAfterPartition(t *testing.T) {
	for name, c := range map[string]struct {
		tasks []*fsm.Task
		want  float64
	}{
		"the lost task returns and is kept": {[]*fsm.Task{
			taskWithSteps(1, map[int]fsm.Status{0: fsm.TaskRunning, 10: fsm.TaskLost, 90: fsm.TaskRunning}),
			taskWithSteps(2, map[int]fsm.Status{10: fsm.TaskPending, 20: fsm.TaskRunning, 90: fsm.TaskKilling, 91: fsm.TaskKilled}),
		}, 0.9},
		"the lost task returns and is killed": {[]*fsm.Task{
			taskWithSteps(1, map[int]fsm.Status{0: fsm.TaskRunning, 10: fsm.TaskLost, 90: fsm.TaskKilling, 91: fsm.TaskKilled}),
			taskWithSteps(2, map[int]fsm.Status{10: fsm.TaskPending, 20: fsm.TaskRunning}),
		}, 0.9},
		"the partition heals": {[]*fsm.Task{
			taskWithSteps(1, map[int]fsm.Status{0: fsm.TaskPending, 10: fsm.TaskRunning, 20: fsm.TaskPartitioned, 80: fsm.TaskRunning}),
		}, 0.75},
	} {
		if got, _ := Measure(c.tasks, minute(0), minute(100)); math.Abs(got.Uptime-c.want) > 1e-9 {
			t.Errorf("%s: uptime is %v, want %v", name, got.Uptime, c.want)
		}
	}
}

// A task that flaps loses the middle of its history. That time is neither up nor down.
func TestUptimeOfTruncatedHistory(t *testing.T) {
	flapping := &fsm.Task{Status: fsm.TaskRunning}
	for n := range fsm.MaxSteps {
		at := n
		if n >= fsm.MaxSteps/2 {
			at += 600
		}
		flapping.Events = append(flapping.Events, fsm.Step{At: minute(at), Status: fsm.TaskRunning, Unready: n%2 == 0})
	}
	tasks, now := []*fsm.Task{flapping}, minute(600+fsm.MaxSteps)
	if got, _ := Measure(tasks, minute(0), now); math.Abs(got.Uptime-0.5) > 0.02 {
		t.Errorf("uptime is %v, want about 0.5", got.Uptime)
	}
	if got := HistoryWindow(tasks, 24*time.Hour, now); got != fsm.MinHistoryAge {
		t.Errorf("the window is %v, want %v", got, fsm.MinHistoryAge)
	}
}

func TestUptimeWindowOfNewJob(t *testing.T) {
	tasks := []*fsm.Task{taskWithSteps(1, map[int]fsm.Status{0: fsm.TaskPending, 1: fsm.TaskRunning})}
	if got := HistoryWindow(tasks, 24*time.Hour, minute(5)); got != 5*time.Minute {
		t.Errorf("the window is %v, want the age of the job, 5m", got)
	}
}

// For any histories, uptime is what a probe of each instance once a minute would find.
func TestUptimeMatchesSampling(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		tasks := rapid.SliceOfN(rapid.Custom(drawHistory), 1, 6).Draw(t, "tasks")
		from, to := rapid.IntRange(0, 20).Draw(t, "from"), rapid.IntRange(20, 80).Draw(t, "to")
		up, observed := 0, 0
		for instance := range 2 {
			for at := from; at < to; at++ {
				ready, partitioned, active := sampleInstance(tasks, instance, minute(at))
				if ready {
					up++
				}
				if ready || active && !partitioned {
					observed++
				}
			}
		}
		got, measured := Measure(tasks, minute(from), minute(to))
		if measured != (observed > 0) || got.Uptime < 0 || got.Uptime > 1 || math.Abs(got.Uptime*float64(observed)-float64(up)) > 1e-6 {
			t.Fatalf("Measure = %+v, %v; the instances were up for %d of %d minutes", got, measured, up, observed)
		}
	})
}

func drawHistory(t *rapid.T) *fsm.Task {
	task := &fsm.Task{Instance: rapid.IntRange(0, 1).Draw(t, "instance"), Number: rapid.Uint64Range(1, 9).Draw(t, "number")}
	statuses := rapid.SampledFrom([]fsm.Status{fsm.TaskRunning, fsm.TaskRunning, fsm.TaskPending, fsm.TaskPartitioned, fsm.TaskLost, fsm.TaskKilling, fsm.TaskFailed})
	at := 0
	for range rapid.IntRange(1, 8).Draw(t, "steps") {
		at += rapid.IntRange(0, 15).Draw(t, "minutes")
		task.Status = statuses.Draw(t, "status")
		task.Events = append(task.Events, fsm.Step{At: minute(at), Status: task.Status, Unready: task.Status == fsm.TaskRunning && rapid.Bool().Draw(t, "unready")})
	}
	return task
}

// sampleInstance reports whether an instance had a ready, a partitioned and an active task at a time.
func sampleInstance(tasks []*fsm.Task, instance int, at time.Time) (ready, partitioned, active bool) {
	for _, t := range tasks {
		for _, step := range slices.Backward(t.Events) {
			if t.Instance == instance && !step.At.After(at) {
				ready = ready || step.Status == fsm.TaskRunning && !step.Unready
				partitioned = partitioned || step.Status == fsm.TaskPartitioned
				active = active || step.Status.Active()
				break
			}
		}
	}
	return ready, partitioned, active
}
