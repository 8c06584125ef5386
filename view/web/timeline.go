package web

import (
	"slices"
	"time"
)

// Timeline is a Gantt-style chart with one row of bars per name. It fills the available width.
type Timeline struct {
	From, Until time.Time
	Rows        []TimelineRow
	Legend      []string // the states of the bars, in order of appearance
}

// TimelineRow is a row of a Timeline.
type TimelineRow struct {
	Name, To string
	Bars     []Bar
}

// Bar is a time interval in a TimelineRow. State determines its color, and To is its link
// target.
type Bar struct {
	State, Title, To string
	From, Until      time.Time
	X, Width         int // relative to TimelineWidth; set by NewTimeline
}

// TimelineWidth is the width of a Timeline's coordinate system.
const TimelineWidth = 1000

// NewTimeline lays out the bars between from and until. Bars that ended earlier are dropped,
// and short ones are widened to stay visible.
func NewTimeline(from, until time.Time, rows []TimelineRow) Timeline {
	t := Timeline{From: from, Until: until}
	total := max(until.Sub(from), time.Millisecond)
	toX := func(when time.Time) int {
		return int(float64(TimelineWidth) * float64(min(max(when.Sub(from), 0), total)) / float64(total))
	}
	for _, row := range rows {
		var bars []Bar
		for _, b := range row.Bars {
			if b.Until.Before(from) {
				continue
			}
			const minWidth = 4
			b.X = min(toX(b.From), TimelineWidth-minWidth)
			b.Width = max(toX(b.Until)-b.X, minWidth)
			bars = append(bars, b)
			if !slices.Contains(t.Legend, b.State) {
				t.Legend = append(t.Legend, b.State)
			}
		}
		row.Bars = bars
		t.Rows = append(t.Rows, row)
	}
	return t
}
