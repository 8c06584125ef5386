package remote

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"net/http"
	"time"

	"github.com/dewarhq/dewar/scheduler/api/v1"
	"github.com/dewarhq/dewar/task"
	"github.com/dewarhq/dewar/taskdir"
	"github.com/dewarhq/dewar/taskdir/usage"
)

const (
	usagePath = "/v1/usage"

	// usageInterval is the time over which CPU usage is averaged: three periods of a CPU quota.
	usageInterval = 300 * time.Millisecond
)

// usageQuery is the body of a request to usagePath.
type usageQuery struct {
	Containers []taskdir.Container `json:"containers"` // without IDs; the latest container of each executor is measured
}

// ReadUsage asks the observer on host to measure tasks. The result has an element for each
// container, in which only Used, Limits and Error are set. Only ctx limits the duration.
func (c *Client) ReadUsage(ctx context.Context, host string, containers []taskdir.Container) ([]v1.TaskUsage, error) {
	var response v1.Usage
	if err := c.post(ctx, host, usagePath, usageQuery{containers}, decodeInto(&response)); err != nil {
		return nil, err
	}
	if len(response.Tasks) != len(containers) {
		return nil, fmt.Errorf("the observer returned %d measurements for %d tasks", len(response.Tasks), len(containers))
	}
	return response.Tasks, nil
}

// ReadUsage measures tasks.
func (l Local) ReadUsage(ctx context.Context, host string, containers []taskdir.Container) ([]v1.TaskUsage, error) {
	return readUsage(ctx, l.workDir(host), containers)
}

func usageHandler(workDir string) http.Handler {
	return jsonHandler(func(ctx context.Context, w http.ResponseWriter, q usageQuery) error {
		tasks, err := readUsage(ctx, workDir, q.Containers)
		if err == nil {
			w.Header().Set("Content-Type", "application/json")
			_ = json.NewEncoder(w).Encode(v1.Usage{Tasks: tasks}) // fails only if the client has disconnected
		}
		return err
	})
}

func readUsage(ctx context.Context, workDir string, containers []taskdir.Container) ([]v1.TaskUsage, error) {
	results := make([]v1.TaskUsage, len(containers))
	indexes := map[task.Dir]int{}
	var dirs []task.Dir
	for i, c := range containers {
		dir, err := Query{Agent: c.Agent, Framework: c.Framework, Executor: c.Executor}.containerDir(workDir)
		if err != nil {
			results[i].Error = err.Error()
			continue
		}
		results[i].Error = "the task has not started" // unless it has a snapshot
		if _, duplicate := indexes[dir]; !duplicate {
			indexes[dir] = i
			dirs = append(dirs, dir)
		}
	}
	snapshots, err := sampleTwice(ctx, dirs)
	for _, s := range snapshots {
		results[indexes[s.Dir]] = convertSnapshot(s)
	}
	return results, err
}

// sampleTwice returns snapshots with rates.
func sampleTwice(ctx context.Context, dirs []task.Dir) (_ []usage.Snapshot, err error) {
	if len(dirs) == 0 { // a Sampler would search for tasks
		return nil, nil
	}
	sampler := usage.Sampler{Tasks: dirs}
	defer func() { err = errors.Join(err, sampler.Close()) }()
	if _, err := sampler.Next(); err != nil {
		return nil, err
	}
	select {
	case <-ctx.Done():
		return nil, context.Cause(ctx)
	case <-time.After(usageInterval):
		return sampler.Next()
	}
}

func convertSnapshot(s usage.Snapshot) (u v1.TaskUsage) {
	switch {
	case s.Err != nil:
		return v1.TaskUsage{Error: s.Err.Error()}
	case len(s.Rows) == 0:
		return v1.TaskUsage{Error: "the task is not running"}
	}
	for i := range s.State.Processes {
		for _, run := range s.State.Processes[i].History {
			if kill := run.OOMKilled; kill != nil && time.Unix(0, kill.At.Wall).After(u.OOMKilledAt) {
				u.OOMKilledAt = time.Unix(0, kill.At.Wall).UTC()
			}
		}
	}
	stats := s.Rows[0].Stats
	if stats.CPU >= 0 {
		u.Used.CPU = new(stats.CPU / 100)
	}
	if stats.Memory >= 0 {
		u.Used.RAM = &stats.Memory
	}
	if stats.MemoryLimit > 0 {
		u.Limits.RAM = &stats.MemoryLimit
	}
	if disk := s.Sample.Disk; disk != nil {
		u.Used.Disk = &disk.Used
		if disk.Limit > 0 {
			u.Limits.Disk = &disk.Limit
		}
	}
	return u
}
