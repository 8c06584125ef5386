package remote

import (
	"context"
	"encoding/json"
	"fmt"
	"net/http"
	"path/filepath"
	"time"

	"github.com/dewarhq/dewar/sandbox/disk"
	"github.com/dewarhq/dewar/task"
)

const (
	volumesPath = "/v1/volumes"

	volumeWait = 500 * time.Millisecond // for walks, after which earlier results are returned
)

// volumesQuery is the body of a request to volumesPath.
type volumesQuery struct {
	Paths []string `json:"paths"` // volumes/roles/ROLE/ID
}

// ReadVolumes asks the observer on host to measure persistent volumes, whose paths are relative to
// the agent's work directory. The result has an element for each.
func (c *Client) ReadVolumes(ctx context.Context, host string, paths []string) (spaces []disk.VolumeSpace, _ error) {
	if err := c.post(ctx, host, volumesPath, volumesQuery{paths}, decodeInto(&spaces)); err != nil {
		return nil, err
	}
	if len(spaces) != len(paths) {
		return nil, fmt.Errorf("the observer returned %d measurements for %d volumes", len(spaces), len(paths))
	}
	return spaces, nil
}

// MeteredLocal is a Local that also measures volumes.
type MeteredLocal struct {
	Local
	meter disk.VolumeMeter
}

// ReadVolumes measures volumes.
func (l *MeteredLocal) ReadVolumes(ctx context.Context, host string, paths []string) ([]disk.VolumeSpace, error) {
	return readVolumes(ctx, &l.meter, l.workDir(host), paths)
}

func volumesHandler(workDir string) http.Handler {
	var meter disk.VolumeMeter
	return jsonHandler(func(ctx context.Context, w http.ResponseWriter, q volumesQuery) error {
		spaces, err := readVolumes(ctx, &meter, workDir, q.Paths)
		if err == nil {
			w.Header().Set("Content-Type", "application/json")
			_ = json.NewEncoder(w).Encode(spaces) // fails only if the client has disconnected
		}
		return err
	})
}

func readVolumes(ctx context.Context, meter *disk.VolumeMeter, workDir string, paths []string) ([]disk.VolumeSpace, error) {
	var dirs []string
	for _, path := range paths {
		if matches, _ := filepath.Match("volumes/roles/*/*", path); !matches || filepath.Clean(path) != path {
			return nil, fmt.Errorf("invalid volume path %s", task.Quote(path))
		}
		dirs = append(dirs, filepath.Join(workDir, path))
	}
	ctx, cancel := context.WithTimeout(ctx, volumeWait)
	defer cancel()
	return meter.Measure(ctx, dirs), nil
}
