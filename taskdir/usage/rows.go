package usage

import "time"

// Row holds the stats of a task or one of its processes.
type Row struct {
	Process string // empty for the whole task
	Stats
}

// Rows returns the stats of a task, with rates since before, which may be nil. The first row
// is for the whole task.
func Rows(before *Sample, now Sample) []Row {
	var elapsed time.Duration
	var prev Sample
	if before != nil && before.Source == now.Source {
		prev = *before
		elapsed = now.At.Sub(before.At)
	}
	rows := []Row{{"", ComputeStats(prev.Task, now.Task, elapsed)}}
	for _, p := range now.Processes {
		rows = append(rows, Row{p.Name, ComputeStats(prev.reading(p.Name), p.Reading, elapsed)})
	}
	return rows
}
