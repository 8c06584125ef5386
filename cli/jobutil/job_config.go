package jobutil

import (
	"context"
	"encoding/json"
	"fmt"

	"github.com/dewarhq/dewar/scheduler/client"
	"github.com/dewarhq/dewar/task"
)

// ReadJob returns the current configuration of a job. It lacks what the scheduler has redacted, and the fields
// of later releases, so it must not be submitted.
func ReadJob(ctx context.Context, c *client.Client, key string) (task.Job, error) {
	config, err := c.JobConfig(ctx, key)
	if err != nil {
		return task.Job{}, err
	}
	var file struct{ Jobs [1]task.Job }
	if err := json.Unmarshal(config, &file); err != nil {
		return task.Job{}, fmt.Errorf("decode the configuration of %s: %w", key, err)
	}
	return file.Jobs[0], nil
}
