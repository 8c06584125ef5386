package pages

import (
	"path/filepath"
	"slices"
	"time"

	"golang.org/x/sys/unix"

	"github.com/dewarhq/dewar/healthcheck/judge"
	"github.com/dewarhq/dewar/internal/cli/show"
	"github.com/dewarhq/dewar/observer"
	"github.com/dewarhq/dewar/supervisor/journal"
	"github.com/dewarhq/dewar/supervisor/machine"
	"github.com/dewarhq/dewar/task"
)

// known is what the list shows of one task.
type known struct {
	show.Status // of its processes only the checks of those that run, with their last answers
	dir         task.Dir

	// These are guarded by the mutex of the overview.
	journal, entries version // of the journal and the directory
	read             time.Time
}

// version identifies the content of a file. It is zero if there is none.
type version struct {
	inode         uint64
	size, changed int64
}

func versionOf(path string) version {
	var st unix.Stat_t
	if unix.Lstat(path, &st) != nil {
		return version{}
	}
	return version{st.Ino, st.Size, st.Mtim.Nano()}
}

// readKnown reads a task. It returns nil if that was removed.
func readKnown(dir task.Dir, now time.Time) *known {
	k := &known{dir: dir, journal: versionOf(dir.Journal()), entries: versionOf(string(dir)), read: now}
	v, err := observer.ReadFound(observer.Found{ID: filepath.Base(string(dir)), Dir: dir})
	if err != nil {
		return nil
	}
	k.Status = show.Of(v, now)
	k.Groups, k.Checks, k.Processes = nil, withLastAnswers(k.Checks), nil
	for _, p := range v.State.Processes {
		if last := p.Last(); last != nil && last.Live() && len(p.Checks) > 0 {
			k.Processes = append(k.Processes, machine.ProcessState{
				Name: p.Name, Checks: withLastAnswers(p.Checks), History: []machine.Run{{State: last.State}},
			})
		}
	}
	return k
}

func withLastAnswers(checks []machine.CheckState) []machine.CheckState {
	checks = slices.Clone(checks)
	for i, c := range checks {
		checks[i].Answers = slices.Clone(c.Answers[max(0, len(c.Answers)-1):])
	}
	return checks
}

// outdated reports whether the task has to be read again: its state may have changed, or its shim or
// supervisor has ended.
func (k *known) outdated() bool {
	for _, pid := range []int{k.Shim, k.Supervisor} {
		if pid > 0 && unix.Kill(pid, 0) == unix.ESRCH {
			return true
		}
	}
	is := versionOf(k.dir.Journal())
	return is != k.journal && !k.skipAnswers(is)
}

// aged reports whether it is time to read the task again, for what changes without a record: a
// failure is long ago, the sandbox has grown, the disk is full.
func (k *known) aged(now time.Time) bool {
	age := now.Sub(k.read)
	if k.State.Over() || age < 10*time.Second {
		return false
	}
	return age > 5*time.Minute || k.Broken() || versionOf(string(k.dir)) != k.entries
}

// skipAnswers reads what was appended to the journal, and reports whether these are only answers of
// checks that change nothing. Most records of a healthy task are.
func (k *known) skipAnswers(is version) bool {
	if is.inode != k.journal.inode || is.size <= k.journal.size {
		return false
	}
	r, err := journal.NewReader(k.dir.Journal())
	if err != nil {
		return false
	}
	defer r.Close()
	for r.SkipTo(k.journal.size); r.Offset() < is.size; {
		payload, err := r.Next()
		if err != nil {
			return false
		}
		e, err := machine.Decode(payload)
		if a, ok := e.Record.(machine.Answered); err != nil || !ok || !k.expects(a) {
			return false
		}
	}
	k.journal = is
	return true
}

// expects reports whether answers leave their check as the list shows it.
func (k *known) expects(a machine.Answered) bool {
	checks := k.Checks
	for _, p := range k.Processes {
		if p.Name == a.Process {
			checks = p.Checks
		}
	}
	snoozed := func(all []machine.Answer) bool { return len(all) > 0 && all[len(all)-1].Outcome == judge.Snoozed }
	return slices.ContainsFunc(checks, func(c machine.CheckState) bool {
		return c.Name == a.Check && c.Judged.Verdict == a.State.Verdict && snoozed(c.Answers) == snoozed(a.Answers)
	})
}

// looksLike reports whether two states of a task are the same in the list.
func (k *known) looksLike(other *known, now time.Time) bool {
	return other != nil && slices.Equal(k.Row(now), other.Row(now)) && slices.Equal(k.Problems(), other.Problems())
}
