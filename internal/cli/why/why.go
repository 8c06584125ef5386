// Package why explains the state of a task, for dewar why and for the observer's pages: what the
// journal says, and what this machine says about the errors that processes have written.
//
// Its input is a view of package observer, and logs, /proc and the disk as they are now. It prints
// nothing: package show has the text.
package why

import (
	"bytes"
	"errors"
	"io/fs"
	"time"

	"github.com/dewarhq/dewar/internal/cli/show"
	"github.com/dewarhq/dewar/internal/safefile"
	"github.com/dewarhq/dewar/observer"
	"github.com/dewarhq/dewar/supervisor/machine"
	"github.com/dewarhq/dewar/task"
)

// Answer is what `dewar why --json` prints.
type Answer struct {
	ID      string            `json:"id"`
	Process string            `json:"process,omitempty"`
	State   machine.TaskState `json:"state"` // of the task
	Trouble []string          `json:"trouble"`
	Causes  []string          `json:"causes"` // the most direct cause first
	Tails   []show.Tail       `json:"tails"`  // the last output of failed runs
}

// Of explains the state of a process, or with "" that of the task. Without look it leaves out what
// only a look at this machine says: it tells which files exist, and which processes use a port, to
// the caller of a program that may see more than the caller may.
func Of(v *observer.View, process string, look bool) Answer {
	return For(v, process, look, func(fs.FileInfo) bool { return true })
}

// For is Of for a user who may read only some logs.
func For(v *observer.View, process string, look bool, mayRead func(fs.FileInfo) bool) Answer {
	a := Answer{
		ID: v.ID, Process: process, State: v.State.State, Trouble: show.Trouble(v, time.Now()),
		Tails: show.Tails(v.State, process, lastOutput(v.Dir, mayRead)),
	}
	a.Causes = append(clues(v, process, a.Tails, look), v.Why(observer.Now(), process)...)
	if process == "" {
		a.Causes = append(a.Causes, show.EnvironmentNotes(v)...)
	}
	return a
}

// lastOutput returns a function that reads the end of what a run has written: to stderr, or to
// stdout if there is nothing. Logs that cannot be read count as empty; dewar logs says why.
func lastOutput(dir task.Dir, mayRead func(fs.FileInfo) bool) func(task.RunID) (observer.Stream, string) {
	return func(id task.RunID) (observer.Stream, string) {
		for _, s := range []observer.Stream{observer.Stderr, observer.Stdout} {
			f, err := observer.OpenLog(dir, id, s)
			if err != nil {
				continue
			}
			end, err := safefile.End(f, 16<<10)
			info, statErr := f.Stat()
			if errors.Join(err, statErr, f.Close()) == nil && mayRead(info) && len(bytes.TrimSpace(end)) > 0 {
				return s, string(end)
			}
		}
		return "", ""
	}
}
