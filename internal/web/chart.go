package web

import (
	"fmt"
	"slices"
	"strings"
	"time"
)

// Chart is a drawing of a value over time, with its limit as a line, and marks for what happened. It
// is as wide as there is room.
type Chart struct {
	Name  string // what is drawn
	Now   string // the latest value in words
	Line  string // the points of the line, and of the area below it
	Area  string
	Limit int // the height of the limit's line; 0: there is none
	Marks []Mark

	From, Until time.Time
}

// Point is a value at one moment.
type Point struct {
	At    time.Time
	Value float64
}

// Mark is something that happened at one moment.
type Mark struct {
	At    time.Time
	Title string
	X     int // NewChart computes it
}

// Sparkline returns a small drawing of values, the oldest first, for a Cell. Its scale begins at 0, and
// it keeps the peaks of values that have no room. It is empty for fewer than two.
func Sparkline(values []float32) string {
	const steps, width, height = 24, 48, 14
	if len(values) < 2 {
		return ""
	}
	n, most := min(len(values), steps+1), max(slices.Max(values), 1e-9)
	var line []byte
	for i := range n {
		peak := slices.Max(values[i*len(values)/n : (i+1)*len(values)/n])
		line = fmt.Appendf(line, " %d,%d", i*width/(n-1), height-int(height*peak/most))
	}
	return string(line[1:])
}

// ChartWidth and ChartHeight are the measures of a Chart in the units of its points.
const ChartWidth, ChartHeight = 300, 60

// NewChart draws the points, the oldest first, that are between two times. The scale begins at 0 and
// ends at the greatest value, or at the limit if that is near; a limit of 0 is none.
func NewChart(name, now string, from, until time.Time, points []Point, limit float64, marks []Mark) Chart {
	c := Chart{Name: name, Now: now, From: from, Until: until}
	most := 0.0
	for _, p := range points {
		most = max(most, p.Value)
	}
	if limit > 0 && limit < 4*most {
		most = max(most, limit)
	} else {
		limit = 0
	}
	most = max(most*1.05, 1e-9)
	x := func(at time.Time) int {
		return int(ChartWidth * float64(at.Sub(from)) / float64(max(until.Sub(from), time.Second)))
	}
	y := func(value float64) int { return ChartHeight - int(ChartHeight*value/most) }
	var line strings.Builder
	first, last := -1, 0
	for _, p := range points {
		if p.At.Before(from) || p.At.After(until) {
			continue
		}
		last = x(p.At)
		if first < 0 {
			first = last
		}
		fmt.Fprintf(&line, "%d,%d ", last, y(p.Value))
	}
	if first >= 0 {
		c.Line = strings.TrimSpace(line.String())
		c.Area = fmt.Sprintf("%d,%d %s %d,%d", first, ChartHeight, c.Line, last, ChartHeight)
	}
	if limit > 0 {
		c.Limit = max(y(limit), 1)
	}
	for _, m := range marks {
		if m.At.After(from) && m.At.Before(until) {
			m.X = x(m.At)
			c.Marks = append(c.Marks, m)
		}
	}
	return c
}
