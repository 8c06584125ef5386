package web

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
	"time"
)

// Chart is a time series plot with a limit line and event marks. It fills the available width.
type Chart struct {
	Name  string // name of the metric
	Now   string // latest value, formatted
	Line  string // SVG points of the line (Area: of the region below it)
	Area  string
	Limit int    // y coordinate of the limit line, or 0 if there is none
	Top   string // label at the top of the y axis, which starts at 0
	Marks []Mark

	From, Until time.Time
}

// Axis configures the y axis of a Chart.
type Axis struct {
	Limit  float64 // always within the axis; 0 means no limit
	MinTop float64 // minimum extent of an axis without a limit, so that noise does not fill the chart
	Format func(float64) string
}

// Point is a sample of a time series.
type Point struct {
	At    time.Time
	Value float64
}

// Mark is an event on a Chart.
type Mark struct {
	At    time.Time
	Title string
	X     int // set by NewChart
}

// Sparkline returns the points of a small plot of values, oldest first, for a Cell. The scale
// runs from 0 to at least minTop, and downsampling preserves peaks. It returns "" for fewer than
// two values.
func Sparkline(values []float32, minTop float32) string {
	const steps, width, height = 24, 48, 14
	if len(values) < 2 {
		return ""
	}
	n := min(len(values), steps+1)
	maxValue := max(slices.Max(values), minTop, 1e-9)
	var line []byte
	for i := range n {
		peak := slices.Max(values[i*len(values)/n : (i+1)*len(values)/n])
		line = fmt.Appendf(line, " %d,%d", i*width/(n-1), height-int(height*peak/maxValue))
	}
	return string(line[1:])
}

// ChartWidth and ChartHeight are the dimensions of a Chart's coordinate system.
const ChartWidth, ChartHeight = 300, 60

// NewChart plots the points, oldest first, that lie between from and until. The y axis runs from
// 0 to the limit or the maximum value, whichever is greater.
func NewChart(name, now string, from, until time.Time, points []Point, axis Axis, marks []Mark) Chart {
	c := Chart{Name: name, Now: now, From: from, Until: until}
	maxValue := cmp.Or(axis.Limit, axis.MinTop)
	for _, p := range points {
		maxValue = max(maxValue, p.Value)
	}
	c.Top = axis.Format(maxValue)
	maxValue = max(maxValue*1.05, 1e-9)
	x := func(at time.Time) int {
		return int(ChartWidth * float64(at.Sub(from)) / float64(max(until.Sub(from), time.Second)))
	}
	y := func(value float64) int { return ChartHeight - int(ChartHeight*value/maxValue) }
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
	if axis.Limit > 0 {
		c.Limit = max(y(axis.Limit), 1)
	}
	for _, m := range marks {
		if m.At.After(from) && m.At.Before(until) {
			m.X = x(m.At)
			c.Marks = append(c.Marks, m)
		}
	}
	return c
}
