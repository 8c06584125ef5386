package taskview

import (
	"cmp"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/dewarhq/dewar/internal/text"
	"github.com/dewarhq/dewar/supervisor/machine"
	"github.com/dewarhq/dewar/taskdir"
	"github.com/dewarhq/dewar/view/format"
)

// Release is one task as `dewar history --json` prints it. Its field names are stable; unknown values
// are absent.
type Release struct {
	ID       string            `json:"id"`
	Name     string            `json:"name,omitempty"`
	Active   bool              `json:"active"` // the task has not finished
	State    machine.TaskState `json:"state,omitempty"`
	Cause    string            `json:"cause,omitempty"` // why the task has finished, or else its condition
	Launched time.Time         `json:"launched,omitzero"`
	Finished time.Time         `json:"finished,omitzero"`
	Bindings map[string]string `json:"bindings,omitempty"` // the values of --bind, without credentials in URLs
	Digest   string            `json:"digest,omitempty"`   // see taskdir.View.ShippedDigest
}

// NewRelease returns the entry of a task in the history of its name.
func NewRelease(v *taskdir.View, now time.Time) Release {
	s := NewStatus(v, now)
	r := Release{ID: s.ID, Name: s.Name, Active: !v.Finished(), State: s.State, Launched: s.Launched, Digest: v.ShippedDigest()}
	if r.Active {
		s.PendingUndo = v.ReadPendingUndo()
		r.Cause = describeActiveRelease(v, s, now)
	} else {
		r.Finished = s.Since
		r.Cause = describeFinishedRelease(v, s, now)
	}
	if v.Launch != nil {
		r.Bindings = make(map[string]string)
		for name, value := range v.Launch.Bindings {
			if !slices.Contains(v.Launch.BoundFromFiles, name) {
				r.Bindings[name] = text.RedactURLs(value)
			}
		}
	}
	return r
}

func describeActiveRelease(v *taskdir.View, s Status, now time.Time) string {
	if problems := s.Problems(); len(problems) > 0 { // the recorded state is unreliable
		return problems[0]
	}
	if s.State != machine.Active {
		return s.Cause
	}
	note := s.Note(now)
	if s.Health == "healthy" && note == FormatCounts(s.Counts) {
		note = s.Health
	}
	if v.State.PreviousKill != nil {
		note += "; started again " + format.Duration(now.Sub(s.Since)) + " ago"
	}
	return note
}

// describeFinishedRelease is like Status.Note, but omits who has stopped a task if there is a reason. It
// adds the processes that were failing by then, which matters to a user who wants to go back.
func describeFinishedRelease(v *taskdir.View, s Status, now time.Time) string {
	if v.Launch == nil {
		return "cannot be started again: its task.json cannot be read"
	}
	if s.State != machine.Killed || v.State.Kill == nil {
		return s.Note(now)
	}
	if cause, ok := v.State.UndoCause(); ok {
		label := "undone: "
		if !cause.HadPrevious {
			label = "failed: "
		}
		return label + cause.Finding() + FinalFailureSuffix(&v.State)
	}
	description := s.Cause
	if reason := v.State.Kill.Reason; reason != "" {
		description = reason + FinalFailureSuffix(&v.State)
	}
	for _, f := range failingAtKill(s.Processes, time.Unix(0, v.State.Kill.At.Wall)) {
		description += "; " + f.String() + s.lastOutput(f.Process)
	}
	return description
}

// failingAtKill returns the processes that were failing when their task was killed. A killed run ends
// a streak of failures, so the runs that this kill has ended are treated as still running.
func failingAtKill(processes []machine.ProcessState, killed time.Time) []FailingProcess {
	processes = slices.Clone(processes)
	for i := range processes {
		p := &processes[i]
		p.History = slices.Clone(p.History)
		if run := LastExitedRun(p); run != nil && run.State == machine.RunKilled && run.Ended.Wall >= killed.UnixNano() {
			run.State = machine.Running
		}
	}
	return failingProcesses(processes, killed)
}

// HistoryHeader holds the column headers of a history. The first column marks the active tasks.
var HistoryHeader = []string{"", "ID", "STARTED", "DURATION", "SHIPPED", "VALUES", "STATE", ""}

// Row returns the cells of the release's row in a history.
func (r Release) Row(now time.Time) []string {
	const digestLength = 8
	mark := ""
	end := r.Finished
	if r.Active {
		mark = "*"
		end = now
	}
	var started, duration string
	if !r.Launched.IsZero() {
		started = r.Launched.Format("2006-01-02 15:04")
		duration = format.Duration(end.Sub(r.Launched))
	}
	digest := r.Digest[:min(len(r.Digest), digestLength)]
	return []string{mark, r.ID, started, duration, digest, r.formatBindings(), cmp.Or(string(r.State), "unknown"), r.Cause}
}

func (r Release) formatBindings() string {
	const maxValueBytes = 48 // a Git commit fits
	var pairs []string
	for _, name := range slices.Sorted(maps.Keys(r.Bindings)) {
		pairs = append(pairs, name+"="+text.ShellQuote(text.TruncateMiddle(r.Bindings[name], maxValueBytes)))
	}
	return strings.Join(pairs, " ")
}
