package cluster

import (
	"bufio"
	"encoding/json"
	"errors"
	"fmt"
	"hash/crc32"
	"io"
	"slices"
	"time"

	"github.com/dewarhq/dewar/internal/text"
	"github.com/dewarhq/dewar/scheduler/api/v1"
)

// backupSummary is what the CLI reads from a backup. It does not depend on the version of the
// scheduler, and requires no leader.
type backupSummary struct {
	lastEntry time.Time      // zero if there was none
	revisions map[string]int // the current revision of each job, by its key
	tasks     int
	running   map[string]bool // IDs of the tasks that a restore keeps running
}

// backupLine has the fields of a line that the summary requires. Package store defines the format.
type backupLine struct {
	State *struct{ Now time.Time }
	Job   *struct {
		Key      string
		Revision int
	}
	Task *struct {
		ID, Status string
		KillReason string `json:"doomed"`
	}
	End *struct {
		Sum string `json:"crc32c"`
	}
}

// isRunning reports whether a task with this status was launched and is not being stopped.
func isRunning(status string) bool {
	return slices.Contains([]string{v1.TaskAssigned, v1.TaskStarting, v1.TaskRunning, v1.TaskPartitioned}, status)
}

// summarizeBackup reads a backup, and verifies its checksum.
func summarizeBackup(r io.Reader) (*backupSummary, error) {
	const header = `{"dewar":`
	reader := bufio.NewReader(r)
	start, err := reader.Peek(len(header))
	if err != nil && !errors.Is(err, io.EOF) {
		return nil, err
	}
	if string(start) != header {
		return nil, errors.New("not a Dewar scheduler backup")
	}
	summary := &backupSummary{revisions: map[string]int{}, running: map[string]bool{}}
	sum := crc32.New(crc32.MakeTable(crc32.Castagnoli))
	for number := 1; ; number++ {
		data, err := reader.ReadBytes('\n')
		if errors.Is(err, io.EOF) {
			return nil, fmt.Errorf("truncated after line %d", number-1)
		}
		var line backupLine
		if err == nil {
			err = json.Unmarshal(data, &line)
		}
		switch {
		case err != nil:
			return nil, fmt.Errorf("line %d: %w", number, err)
		case line.End != nil && line.End.Sum != fmt.Sprintf("%08x", sum.Sum32()):
			return nil, errors.New("checksum mismatch")
		case line.End != nil:
			return summary, nil
		}
		sum.Write(data)
		summary.add(&line)
	}
}

func (s *backupSummary) add(line *backupLine) {
	switch {
	case line.State != nil:
		s.lastEntry = line.State.Now
	case line.Job != nil:
		s.revisions[line.Job.Key] = line.Job.Revision
	case line.Task != nil:
		s.tasks++
		s.running[line.Task.ID] = isRunning(line.Task.Status) && line.Task.KillReason == ""
	}
}

func (s *backupSummary) String() string {
	contents := text.Count(len(s.revisions), "job") + " and " + text.Count(s.tasks, "task")
	if s.lastEntry.IsZero() {
		return contents
	}
	return contents + "; the last entry is from " + s.lastEntry.Format(time.RFC3339)
}
