package v1

import "time"

// TaskRuns lists the runs of a task's processes that its host retains.
type TaskRuns struct {
	Runs []ProcessRun `json:"runs"` // those of each process are oldest first
}

// ProcessRun is one run of a process.
type ProcessRun struct {
	Process    string    `json:"process"`
	Run        int       `json:"run"`                  // as in LogLine
	State      string    `json:"state"`                // such as RUNNING, SUCCESS, FAILED or KILLED
	Uptime     float64   `json:"uptime"`               // seconds for which its main process has lived
	StopSignal time.Time `json:"stop_signal,omitzero"` // when it was sent its stop signal, by the agent's clock
}
