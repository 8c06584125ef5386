package web

import (
	"cmp"
	"slices"
	"strings"
	"time"

	"github.com/dewarhq/dewar/scheduler/fsm"
	"github.com/dewarhq/dewar/scheduler/service"
	"github.com/dewarhq/dewar/view/format"
	"github.com/dewarhq/dewar/view/web"
)

const (
	maxTimelineRows = 10

	// These describe the time for which a task may have lost steps; see fsm.Task.HistoryGap.
	gapState = "UNKNOWN"
	gapNote  = "changes omitted, if any: only the first and the latest are kept"
)

// phase is a color of the timeline, and the states that have it.
type phase struct {
	name   string
	states []fsm.Status
}

// phases is in the order of the legend. A task that has finished or was killed has no mark; its bar just ends.
var phases = []phase{
	{"WAITING", []fsm.Status{fsm.TaskThrottled, fsm.TaskPending}},
	{"STARTING", []fsm.Status{fsm.TaskAssigned, fsm.TaskStarting}},
	{"RUNNING", []fsm.Status{fsm.TaskRunning}},
	{"NOT_READY", []fsm.Status{service.StateNotReady, fsm.TaskKilling, fsm.TaskPartitioned}},
	{"FAILED", []fsm.Status{fsm.TaskFailed, fsm.TaskLost}},
	{gapState, nil},
}

// describeHistory sets the timeline and the tables of the past. tasks are sorted newest first.
func (p *instancePage) describeHistory(tasks []*fsm.Task) {
	p.Timeline = taskTimeline(tasks[:min(len(tasks), maxTimelineRows)], time.Now())
	p.Steps = p.stepsTable()
	others := slices.DeleteFunc(slices.Clone(tasks), func(t *fsm.Task) bool {
		explainedAtTop := t == p.newest && t.Host == "" && !p.Earlier
		return t == p.Task || explainedAtTop
	})
	others = others[:min(len(others), maxRows)]
	p.OtherTasks = tasksTable("TASK", others, func(t *fsm.Task) web.Cell { return web.Cell{Text: t.ID, To: taskURL(t)} })
	if note := slices.Index(p.OtherTasks.Head, ""); note >= 0 {
		for i, t := range others {
			if cell := p.Banner.noteCell(statusMessage(t)); cell.Links != nil {
				p.OtherTasks.Rows[i][note] = cell
			}
		}
	}
}

// taskTimeline draws a row for each task. It gets the last maxTimelineRows tasks, and each bar links to its
// task. A task keeps only its first and latest steps (fsm.MaxSteps), so the time between them is shown as
// UNKNOWN.
func taskTimeline(tasks []*fsm.Task, now time.Time) web.Timeline {
	from := now
	var rows []web.TimelineRow
	for _, t := range tasks {
		rows = append(rows, web.TimelineRow{Name: cmp.Or(sanitize(t.Host), "not placed"), Bars: taskBars(t, now)})
		if created := t.Events[0].At; created.Before(from) {
			from = created.Local()
		}
	}
	timeline := web.NewTimeline(from, now, rows)
	var legend []string
	for _, p := range phases {
		if slices.Contains(timeline.Legend, p.name) {
			legend = append(legend, p.name)
		}
	}
	timeline.Legend = legend
	return timeline
}

// taskBars returns a bar for each step of a task, with the exact state in its title, and one for a gap.
func taskBars(t *fsm.Task, now time.Time) (bars []web.Bar) {
	if gap := t.HistoryGap(); gap >= 0 {
		bars = append(bars, web.Bar{State: gapState, Title: gapNote, To: taskURL(t), From: t.Events[gap-1].At, Until: t.Events[gap].At})
	}
	for i, s := range t.Events {
		state := barState(t.Events, i)
		n := slices.IndexFunc(phases, func(p phase) bool { return slices.Contains(p.states, state) })
		if n < 0 {
			continue
		}
		title := strings.ToLower(strings.ReplaceAll(string(stepState(s)), "_", " ")) + " " + formatTime(s.At)
		bar := web.Bar{State: phases[n].name, Title: title, To: taskURL(t), From: s.At, Until: s.At}
		switch {
		case i+1 == t.HistoryGap(): // its end is unknown
		case i+1 < len(t.Events):
			bar.Until = t.Events[i+1].At
		case s.Status.Active():
			bar.Until = now
		}
		bars = append(bars, bar)
	}
	return bars
}

// barState returns the state that gives step i its color. A start looks healthy only once it has succeeded.
func barState(steps []fsm.Step, i int) fsm.Status {
	state := stepState(steps[i])
	switch state {
	case fsm.TaskAssigned, fsm.TaskStarting, service.StateNotReady:
		if service.IsStarting(steps[:i+1]) && slices.ContainsFunc(steps, isReadyOrFinished) {
			return fsm.TaskStarting
		}
		return service.StateNotReady
	}
	return state
}

func isReadyOrFinished(s fsm.Step) bool {
	return stepState(s) == fsm.TaskRunning || s.Status == fsm.TaskFinished
}

// stepsTable lists the status changes of the page's task, newest first. The steps of its start are one row.
func (p *instancePage) stepsTable() web.Table {
	steps := p.Task.Events
	table := web.Table{Head: []string{"TIME", "STATE", "REASON", ""}}
	for i, s := range slices.Backward(steps) {
		if i+1 == p.Task.HistoryGap() {
			table.Rows = append(table.Rows, web.Cells("…", gapState, "", gapNote))
		}
		starting := s.Status != fsm.TaskThrottled && service.IsStarting(steps[:i+1])
		if starting && i+1 < len(steps) && (steps[i+1].Status == fsm.TaskRunning || service.IsStarting(steps[:i+2])) {
			continue
		}
		note := storedMessage(s.Message)
		if note == "" && i > 0 && s.Status == fsm.TaskRunning && service.IsStarting(steps[:i]) {
			note = format.Duration(s.At.Sub(steps[0].At)) + " after the task was created"
		}
		row := web.Cells(formatTime(s.At), string(stepState(s)), sanitize(enumWords(service.StepReason(s))))
		table.Rows = append(table.Rows, append(row, p.Banner.noteCell(strings.TrimPrefix(note, notReadyPrefix))))
	}
	return table.WithoutEmpty()
}

func stepState(s fsm.Step) fsm.Status {
	if s.Status == fsm.TaskRunning && s.Unready {
		return service.StateNotReady
	}
	return s.Status
}
