package taskdir

import (
	"errors"
	"io/fs"

	"github.com/dewarhq/dewar/shim/client"
	"github.com/dewarhq/dewar/supervisor/machine"
	"github.com/dewarhq/dewar/task"
)

// setExit completes the last Chunk of an exact request with the result of the task's first process.
func (m *lineMerger) setExit(chunk *Chunk) error {
	const signalBase = 128
	state := m.machine.State()
	process := &state.Processes[0]
	run := process.Last()
	if run == nil {
		return nil
	}
	status, err := client.ReadStatus(m.dir, task.RunID{Process: process.Name, Run: run.Run})
	if err != nil && !errors.Is(err, fs.ErrNotExist) {
		return err
	}
	if status.Dropped > 0 || m.bytesInLogs() < status.StdoutBytes+status.StderrBytes { // the disk was full, or a log was deleted
		chunk.Gaps = append(chunk.Gaps, "the output")
	}
	switch {
	case run.Signal != 0:
		chunk.Exit = new(signalBase + run.Signal)
	case run.Exit != nil && (*run.Exit != 0 || state.State == machine.Success):
		chunk.Exit = run.Exit
	}
	return nil
}

// bytesInLogs returns the total size of the files that the sources have read to their end.
func (m *lineMerger) bytesInLogs() (size int64) {
	for _, s := range m.sources {
		if s.log != nil {
			size += s.log.off
		}
	}
	return size
}
