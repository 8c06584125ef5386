package taskinfo

import (
	"errors"
	"fmt"

	"github.com/dewarhq/dewar/internal/aurora/codec"
	"github.com/dewarhq/dewar/internal/aurora/wire"
)

// isThrift reports whether data begins as a struct in Thrift's binary form: a type, and a small
// number in two bytes. No JSON has a zero byte.
func isThrift(data []byte) bool { return len(data) > 2 && data[1] == 0 }

// fromAurora turns the data of Aurora's scheduler into that of Dewar's. Nobody has changed the job
// for Dewar, so it may do what it could under Thermos.
func (r *reader) fromAurora() ([]byte, error) {
	var assigned wire.AssignedTask
	if err := codec.Unmarshal(r.info.Data, &assigned); err != nil {
		return nil, fmt.Errorf("read its data as Aurora's AssignedTask: %w", err)
	}
	if c := assigned.Task.Container.Mesos; c != nil && c.Image.Docker.Name+c.Image.Appc.Name != "" {
		return nil, errors.New("under Aurora's scheduler only Thermos runs a task in an image of Mesos: name thermos_executor.pex in -thermos_executor_resources, or move the job with dewar job import")
	}
	assigned.Task.ExecutorConfig.Name = "" // whatever Aurora calls us
	a, err := assigned.Assignment()
	if err != nil {
		return nil, err
	}
	a.Ports = a.Task.Announce.Ports(a.Ports) // commands may use the names of the port map
	a.Task.NoNewPrivs = false
	for _, res := range r.info.GetExecutor().GetResources() { // Thermos and its task had one limit together
		if own := a.Task.Resources; res.Name == "mem" && own != nil && own.RAM > 0 {
			own.RAM += max(0, megabytes(res.GetScalar().GetValue())-leastRAM)
		}
	}
	return a.Encode()
}
