package taskinfo

import (
	"errors"
	"fmt"

	"github.com/dewarhq/dewar/internal/aurora/codec"
	"github.com/dewarhq/dewar/internal/aurora/wire"
	"github.com/dewarhq/dewar/task"
)

// isThrift reports whether data starts like a struct in Thrift's binary encoding: a type, then
// a small two-byte field ID. JSON never contains a zero byte.
func isThrift(data []byte) bool { return len(data) > 2 && data[1] == 0 }

// fromAurora converts the Aurora scheduler's task data to Dewar's. The job was not written for
// Dewar, so it keeps the privileges that it had under Thermos.
func (r *reader) fromAurora() ([]byte, error) {
	var assigned wire.AssignedTask
	if err := codec.Unmarshal(r.info.Data, &assigned); err != nil {
		return nil, fmt.Errorf("decode data as an Aurora AssignedTask: %w", err)
	}
	if c := assigned.Task.Container.Mesos; c != nil && c.Image.Docker.Name+c.Image.Appc.Name != "" {
		return nil, errors.New("under Aurora's scheduler, only Thermos supports Mesos images; add thermos_executor.pex to -thermos_executor_resources, or migrate the job with \"dewar job import\"")
	}
	assigned.Task.ExecutorConfig.Name = "" // accept any executor name
	a, err := assigned.Assignment()
	if err != nil {
		return nil, err
	}
	a.Task.NoNewPrivs = false
	if a.Service && a.Task.MayHaveTrailingSteps() {
		a.Task.Behaviors = append(a.Task.Behaviors, task.IgnoreTrailingSteps)
	}
	for _, res := range r.info.GetExecutor().GetResources() { // Thermos and its task shared one limit
		if limits := a.Task.Resources; res.Name == "mem" && limits != nil && limits.RAM > 0 {
			limits.RAM += max(0, megabytes(res.GetScalar().GetValue())-minRAM)
		}
	}
	return a.Encode()
}
