package tree

import "time"

// Task is the state of a task as it is shown.
type Task struct {
	ID         string
	State      string
	Reason     string
	StartedAt  time.Time
	FinishedAt time.Time // zero while the task runs
	Problem    string    // a problem in Dewar itself, if any
	Rows       []Row     // in task file order
}

// Row is one process.
type Row struct {
	Process  string
	Final    bool
	State    string        // WAITING, FORKED, RUNNING, SUCCESS, FAILED, KILLED, LOST, stopped
	Run      int           // number of the last run, or -1 if there is none
	Since    time.Time     // start time of the live run; zero if there is none
	Duration time.Duration // duration of the last run, if none is alive
	Note     string        // why the process is waiting, or how it exited
	Line     string        // last output of a failed run
}

// The ranks of rows, from the most to the least important.
const (
	rankSelected = iota
	rankFailed
	rankRunning
	rankWaiting
	rankOther
	rankCount
)

// rank returns the importance of a row when not all rows fit.
func (r Row) rank(selected string) int {
	if r.Process == selected {
		return rankSelected
	}
	switch r.State {
	case "FAILED", "LOST":
		return rankFailed
	case "FORKED", "RUNNING":
		return rankRunning
	case "WAITING":
		return rankWaiting
	}
	return rankOther
}

// fitRows picks the most important rows that fit in height lines, preserving their order. The
// selected process has the highest priority. If any rows are hidden, one line is reserved for
// their summary.
func fitRows(rows []Row, height int, selected string) (shown, hidden []Row) {
	if len(rows) <= height {
		return rows, nil
	}
	height = max(0, height-1)
	var slots [rankCount]int // the number of rows to show of each rank
	for _, r := range rows {
		slots[r.rank(selected)]++
	}
	for i := range slots {
		slots[i] = min(slots[i], height)
		height -= slots[i]
	}
	for _, r := range rows {
		rank := r.rank(selected)
		if slots[rank] > 0 {
			slots[rank]--
			shown = append(shown, r)
		} else {
			hidden = append(hidden, r)
		}
	}
	return shown, hidden
}
