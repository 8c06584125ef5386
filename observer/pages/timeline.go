package pages

import (
	"fmt"
	"slices"
	"time"

	"github.com/dewarhq/dewar/internal/cli/show"
	"github.com/dewarhq/dewar/internal/web"
	"github.com/dewarhq/dewar/observer"
	"github.com/dewarhq/dewar/supervisor/machine"
	"github.com/dewarhq/dewar/task"
)

// event is a line of a task's history.
type event struct {
	At     time.Time
	Text   string
	record machine.Record
}

// mostEvents is how many events of a task are listed.
const mostEvents = 50

// events returns the events of a task, as dewar run prints them. Records that cannot be read are left
// out: the task's problems name them.
func events(v *observer.View) (all []event) {
	lines := show.RecordFormatter{State: &v.State}
	for record, err := range observer.Records(v.Dir) {
		e := record.Entry
		if err != nil || e.Record == nil {
			continue
		}
		if text, ok := lines.Line(e.At, e.Record); ok {
			all = append(all, event{time.Unix(0, e.At.Wall), plain(text), e.Record})
		}
	}
	return all
}

// timeline draws when the processes of a task have run, what their checks have said, and what people
// have asked for. There is no room for many.
func timeline(v *observer.View, events []event, now time.Time) web.Timeline {
	const most = 30
	at := placeOf(v.Dir)
	var rows []web.TimelineRow
	from, until := now, time.Time{}
	for _, p := range v.State.Processes {
		if len(p.History) == 0 || len(rows) >= most {
			continue
		}
		row := web.TimelineRow{Name: p.Name, To: at.Process(p.Name)}
		ends := make(map[int]time.Time)
		for i := range p.History {
			r := &p.History[i]
			began, ended := time.Unix(0, r.Forked.Wall), now
			if !r.Live() {
				ended = time.Unix(0, r.Ended.Wall)
			}
			if began.Before(from) {
				from = began
			}
			if ended.After(until) {
				until = ended
			}
			ends[r.Run] = ended
			id := task.RunID{Process: p.Name, Run: r.Run}
			row.Bars = append(row.Bars, web.Bar{
				State: string(r.State), To: at.Run(id), From: began, Until: ended,
				Title: fmt.Sprintf("%s %s %s", id, r.State, show.RunNote(r)),
			})
		}
		rows = append(append(rows, row), verdicts(events, p.Name, at.Process(p.Name), func(run int) time.Time { return ends[run] })...)
	}
	if len(rows) == 0 {
		return web.Timeline{}
	}
	if !v.Over() {
		until = now
	}
	rows = append(rows, verdicts(events, "", string(at)+"#events", func(int) time.Time { return until })...)
	return web.NewTimeline(from, until, append(rows, requests(events, string(at)+"#events")...))
}

// verdicts returns a row for each check of a process, or with "" of the task. A verdict lasts until the
// next one, or the end of its run.
func verdicts(events []event, process, to string, end func(run int) time.Time) (rows []web.TimelineRow) {
	for _, e := range events {
		a, ok := e.record.(machine.Answered)
		if !ok || a.Process != process {
			continue
		}
		name := "check " + a.CheckID.String()
		i := slices.IndexFunc(rows, func(r web.TimelineRow) bool { return r.Name == name })
		if i < 0 {
			i, rows = len(rows), append(rows, web.TimelineRow{Name: name})
		} else if last := &rows[i].Bars[len(rows[i].Bars)-1]; last.Until.After(e.At) {
			last.Until = e.At
		}
		rows[i].Bars = append(rows[i].Bars, web.Bar{State: show.Verdict(a.State.Verdict), Title: e.Text, To: to, From: e.At, Until: end(a.Run)})
	}
	return rows
}

// requests returns a row with what was asked for and by whom, or none.
func requests(events []event, to string) []web.TimelineRow {
	var bars []web.Bar
	for _, e := range events {
		switch e.record.(type) {
		case machine.KillAsked, machine.RestartAsked, machine.StopAsked, machine.StartAsked, machine.SignalAsked,
			machine.PauseAsked, machine.UnpauseAsked, machine.ResizeAsked:
			bars = append(bars, web.Bar{State: "asked", Title: e.Text, To: to, From: e.At, Until: e.At})
		}
	}
	if bars == nil {
		return nil
	}
	return []web.TimelineRow{{Name: "requests", Bars: bars}}
}
