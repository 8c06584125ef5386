package web

import (
	"fmt"
	"slices"
	"time"

	"github.com/dewarhq/dewar/supervisor/machine"
	"github.com/dewarhq/dewar/task"
	"github.com/dewarhq/dewar/taskdir"
	"github.com/dewarhq/dewar/view/taskview"
	"github.com/dewarhq/dewar/view/web"
)

// event is an entry in a task's history.
type event struct {
	At     time.Time
	Text   string
	record machine.Record
}

// maxEvents is the number of events listed for a task.
const maxEvents = 50

// readEvents returns a task's events as dewar run prints them. Unreadable records are skipped;
// they are reported among the task's problems.
func readEvents(v *taskdir.View) (events []event) {
	formatter := taskview.RecordFormatter{State: &v.State}
	for record, err := range taskdir.Records(v.Dir) {
		e := record.Entry
		if err != nil || e.Record == nil {
			continue
		}
		if text, ok := formatter.Line(e.At, e.Record); ok {
			events = append(events, event{time.Unix(0, e.At.Wall), sanitize(text), e.Record})
		}
	}
	return events
}

// timeline draws a task's runs, check verdicts and user requests. The number of rows is
// limited.
func timeline(v *taskdir.View, events []event, now time.Time) web.Timeline {
	const maxRows = 30
	base := urlOf(v.Dir)
	var rows []web.TimelineRow
	from, until := now, time.Time{}
	for _, p := range v.State.Processes {
		if len(p.History) == 0 || len(rows) >= maxRows {
			continue
		}
		row := web.TimelineRow{Name: p.Name, To: base.Process(p.Name)}
		ends := make(map[int]time.Time)
		for i := range p.History {
			r := &p.History[i]
			started, ended := time.Unix(0, r.Forked.Wall), now
			if !r.Live() {
				ended = time.Unix(0, r.Ended.Wall)
			}
			if started.Before(from) {
				from = started
			}
			if ended.After(until) {
				until = ended
			}
			ends[r.Run] = ended
			id := task.RunID{Process: p.Name, Run: r.Run}
			row.Bars = append(row.Bars, web.Bar{
				State: string(r.State), To: base.Run(id), From: started, Until: ended,
				Title: fmt.Sprintf("%s %s %s", id, r.State, taskview.RunNote(r)),
			})
		}
		rows = append(append(rows, row), verdictRows(events, p.Name, base.Process(p.Name), func(run int) time.Time { return ends[run] })...)
	}
	if len(rows) == 0 {
		return web.Timeline{}
	}
	if !v.Finished() {
		until = now
	}
	rows = append(rows, verdictRows(events, "", string(base)+"#events", func(int) time.Time { return until })...)
	t := web.NewTimeline(from, until, append(rows, requestRows(events, string(base)+"#events")...))
	t.Legend = slices.DeleteFunc(t.Legend, func(state string) bool { return state == requestState })
	return t
}

// requestState colors the bars of user requests. Their row has no others, so it needs no legend.
const requestState = "asked"

// verdictRows returns a row for each check of a process, or of the task if process is empty. A
// verdict lasts until the next one or the end of its run.
func verdictRows(events []event, process, to string, end func(run int) time.Time) (rows []web.TimelineRow) {
	for _, e := range events {
		a, ok := e.record.(machine.Probed)
		if !ok || a.Process != process {
			continue
		}
		name := "check " + a.CheckID.String()
		i := slices.IndexFunc(rows, func(r web.TimelineRow) bool { return r.Name == name })
		if i < 0 {
			i = len(rows)
			rows = append(rows, web.TimelineRow{Name: name})
		} else if last := &rows[i].Bars[len(rows[i].Bars)-1]; last.Until.After(e.At) {
			last.Until = e.At
		}
		rows[i].Bars = append(rows[i].Bars, web.Bar{State: taskview.Verdict(a.State.Verdict), Title: e.Text, To: to, From: e.At, Until: end(a.Run)})
	}
	return rows
}

// requestRows returns a row of user requests, or nil if there were none.
func requestRows(events []event, to string) []web.TimelineRow {
	var bars []web.Bar
	for _, e := range events {
		switch e.record.(type) {
		case machine.KillRequested, machine.RestartRequested, machine.StopRequested, machine.StartRequested, machine.SignalRequested,
			machine.PauseRequested, machine.UnpauseRequested, machine.ResizeRequested:
			bars = append(bars, web.Bar{State: requestState, Title: e.Text, To: to, From: e.At, Until: e.At})
		}
	}
	if bars == nil {
		return nil
	}
	return []web.TimelineRow{{Name: "requests", Bars: bars}}
}
