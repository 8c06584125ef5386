package logs

import (
	"cmp"
	"encoding/json"
	"slices"
	"time"

	"github.com/dewarhq/dewar/internal/text"
	"github.com/dewarhq/dewar/supervisor/machine"
	"github.com/dewarhq/dewar/task"
	"github.com/dewarhq/dewar/taskdir"
	"github.com/dewarhq/dewar/view/taskview"
)

// eventFormatter converts the journal of one task to the lines of --events.
type eventFormatter struct {
	selects func(task.RunID) bool // not called for events of the whole task
	records taskview.RecordFormatter
	started bool // an entry has been formatted
}

// format implements taskdir.LinesOptions.Events.
func (f *eventFormatter) format(entry machine.Entry) (lines []taskdir.Line) {
	entries := []machine.Entry{entry}
	if snapshot, ok := entry.Record.(machine.Snapshot); ok && !f.started {
		entries = append(entriesBefore(snapshot), entry)
	}
	f.started = true
	for _, e := range entries {
		switch r := e.Record.(type) { // the shim's times agree with the logs, even if no supervisor ran
		case machine.Started:
			e.At = cmp.Or(r.At, e.At)
		case machine.Ended:
			e.At = cmp.Or(r.At, e.At)
			r.Tail = "" // the output is printed anyway
			r.StdoutTail = ""
			e.Record = r
		}
		description, ok := f.records.Line(e.At, e.Record)
		if !ok {
			continue
		}
		if id := runOf(e.Record); id.Process == "" || f.selects(id) {
			lines = append(lines, taskdir.Line{RunID: id, Stream: taskdir.Event, At: time.Unix(0, e.At.Wall), Text: text.Printable(description)})
		}
	}
	return lines
}

// runOf returns the process and run that a record names, if any. All records use the same JSON
// keys for them.
func runOf(r machine.Record) (id task.RunID) {
	data, err := json.Marshal(r)
	if err != nil || json.Unmarshal(data, &id) != nil {
		return task.RunID{}
	}
	return id
}

// entriesBefore reconstructs entries that a snapshot has replaced, after a compaction or a restart
// of the task: the start, exit and last OOM kill of each retained run, and the last change of each
// retained check.
func entriesBefore(s machine.Snapshot) (entries []machine.Entry) {
	add := func(at machine.Instant, r machine.Record) {
		entries = append(entries, machine.Entry{At: at, Record: r})
	}
	addChecks := func(id task.RunID, checks []machine.CheckState) {
		for _, c := range checks {
			add(c.Since, machine.Probed{CheckID: machine.CheckID{Process: id.Process, Check: c.Name}, Run: id.Run, State: c.Judged, Why: c.Why, Results: c.Results})
		}
	}
	addChecks(task.RunID{}, s.Head.Checks)
	if kill := s.Head.PreviousKill; kill != nil {
		add(kill.At, kill.KillRequested)
	}
	for _, p := range s.Procs {
		for _, r := range p.History {
			id := task.RunID{Process: p.Name, Run: r.Run}
			add(r.Started, machine.Started{RunID: id, Pid: r.Pid})
			addChecks(id, r.Checks)
			if r.OOMKilled != nil {
				add(r.OOMKilled.At, machine.OOMKilled{RunID: id, OOM: r.OOMKilled.OOM})
			}
			add(r.Ended, machine.Ended{RunID: id, State: r.State, Exit: r.Exit, Signal: r.Signal, Core: r.Core, Reason: r.Reason, At: r.Ended, OOM: r.OOM})
		}
	}
	return slices.DeleteFunc(entries, func(e machine.Entry) bool { return e.At.Wall == 0 }) // has not happened
}
