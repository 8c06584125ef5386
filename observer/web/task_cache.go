package web

import (
	"path/filepath"
	"slices"
	"time"

	"golang.org/x/sys/unix"

	"github.com/dewarhq/dewar/healthcheck/judge"
	"github.com/dewarhq/dewar/supervisor/journal"
	"github.com/dewarhq/dewar/supervisor/machine"
	"github.com/dewarhq/dewar/task"
	"github.com/dewarhq/dewar/taskdir"
	"github.com/dewarhq/dewar/view/taskview"
)

// cachedTask is the part of a task's state that the list shows.
type cachedTask struct {
	taskview.Status // Processes holds only the OOM kills and checks of running processes, each check with its last result
	dir             task.Dir
	healthDue       int64 // boot time at which health changes without a new record; 0 if never
	final           bool  // see taskdir.View.Final

	// Guarded by overview.mu.
	journal, entries fileVersion // versions of the journal and the task directory
	readAt           time.Time
}

// fileVersion changes whenever a file does. It is zero for a missing file.
type fileVersion struct {
	inode         uint64
	size, modTime int64
}

func statVersion(path string) fileVersion {
	var st unix.Stat_t
	if unix.Lstat(path, &st) != nil {
		return fileVersion{}
	}
	return fileVersion{st.Ino, st.Size, st.Mtim.Nano()}
}

// loadTask reads a task. It returns nil if the task was removed.
func loadTask(dir task.Dir, now time.Time) *cachedTask {
	t := &cachedTask{dir: dir, journal: statVersion(dir.Journal()), entries: statVersion(string(dir)), readAt: now}
	v, err := taskdir.ReadRef(taskdir.TaskRef{ID: filepath.Base(string(dir)), Dir: dir})
	if err != nil {
		return nil
	}
	t.healthDue = v.Health.NextChange(taskdir.Now().Boot)
	t.final = v.Final()
	t.Status = taskview.NewStatus(v, now)
	t.Cgroups = nil
	t.Checks = withLastResults(t.Checks)
	t.Processes = nil
	for _, p := range v.State.Processes {
		if last := p.Last(); last != nil && last.Live() && (len(p.Checks) > 0 || last.OOMKilled != nil) {
			t.Processes = append(t.Processes, machine.ProcessState{
				Name: p.Name, Checks: withLastResults(p.Checks), History: []machine.Run{{State: last.State, OOMKilled: last.OOMKilled}},
			})
		}
	}
	return t
}

func withLastResults(checks []machine.CheckState) []machine.CheckState {
	checks = slices.Clone(checks)
	for i, c := range checks {
		checks[i].Results = slices.Clone(c.Results[max(0, len(c.Results)-1):])
	}
	return checks
}

// isStale reports whether the task must be reread because its state or health may have changed,
// or its shim or supervisor has exited.
func (t *cachedTask) isStale() bool {
	if t.healthDue != 0 && taskdir.Now().Boot >= t.healthDue {
		return true
	}
	for _, pid := range []int{t.Shim, t.Supervisor} {
		if pid > 0 && unix.Kill(pid, 0) == unix.ESRCH {
			return true
		}
	}
	current := statVersion(t.dir.Journal())
	return current != t.journal && !t.skipRoutineResults(current)
}

// isRefreshDue reports whether the task should be reread for changes that leave no record: a
// failure is no longer recent, the sandbox has grown, or the disk is full.
func (t *cachedTask) isRefreshDue(now time.Time) bool {
	age := now.Sub(t.readAt)
	if t.State.IsTerminal() || age < 10*time.Second {
		return false
	}
	return age > 5*time.Minute || t.Broken() || statVersion(string(t.dir)) != t.entries
}

// skipRoutineResults reads the records appended to the journal, and skips them and returns true
// if they are all check results that change nothing. That is true of most records of a healthy
// task.
func (t *cachedTask) skipRoutineResults(current fileVersion) bool {
	if current.inode != t.journal.inode || current.size <= t.journal.size {
		return false
	}
	r, err := journal.NewReader(t.dir.Journal())
	if err != nil {
		return false
	}
	defer r.Close()
	for r.SkipTo(t.journal.size); r.Offset() < current.size; {
		payload, err := r.Next()
		if err != nil {
			return false
		}
		e, err := machine.Decode(payload)
		if a, ok := e.Record.(machine.Probed); err != nil || !ok || !t.isRoutine(a) {
			return false
		}
	}
	t.journal = current
	return true
}

// isRoutine reports whether the results leave their check unchanged in the list.
func (t *cachedTask) isRoutine(a machine.Probed) bool {
	checks := t.Checks
	for _, p := range t.Processes {
		if p.Name == a.Process {
			checks = p.Checks
		}
	}
	snoozed := func(results []machine.ProbeResult) bool {
		return len(results) > 0 && results[len(results)-1].Outcome == judge.Snoozed
	}
	return slices.ContainsFunc(checks, func(c machine.CheckState) bool {
		return c.Name == a.Check && c.Judged.Verdict == a.State.Verdict && snoozed(c.Results) == snoozed(a.Results)
	})
}

// rendersLike reports whether k and other look the same in the list.
func (t *cachedTask) rendersLike(other *cachedTask, now time.Time) bool {
	return other != nil && slices.Equal(t.Row(now), other.Row(now)) && slices.Equal(t.Problems(), other.Problems())
}
