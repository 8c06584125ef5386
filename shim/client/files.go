package client

import (
	"fmt"
	"os"
	"path/filepath"
	"strconv"

	"github.com/dewarhq/dewar/internal/safefile"
	"github.com/dewarhq/dewar/shim/protocol"
	"github.com/dewarhq/dewar/task"
)

// WriteSpec creates the run's directory and writes its spec. The file has mode 0640, because
// the environment in it may contain secrets.
func WriteSpec(dir task.Dir, r task.RunID, spec protocol.Spec) error {
	if err := spec.Check(); err != nil {
		return fmt.Errorf("write the spec of %s: %w", r, err)
	}
	if err := CreateRunDir(dir, r); err != nil {
		return err
	}
	if err := os.WriteFile(dir.Spec(r), spec.Append(nil), 0o640); err != nil {
		return fmt.Errorf("write the spec of %s: %w", r, err)
	}
	return nil
}

// CreateRunDir creates a run's directory if it does not exist.
func CreateRunDir(dir task.Dir, r task.RunID) error {
	if err := os.MkdirAll(dir.Run(r), 0o711); err != nil {
		return fmt.Errorf("create the directory of %s: %w", r, err)
	}
	return nil
}

// ReadStatus reads the status file that the shim writes for a run. The error wraps
// fs.ErrNotExist if the run was never spawned.
func ReadStatus(dir task.Dir, r task.RunID) (protocol.Status, error) {
	path := dir.Status(r)
	b, _, err := safefile.Read(string(dir), path, maxStatusSize)
	if err != nil {
		return protocol.Status{}, fmt.Errorf("read the status of %s: %w", r, err)
	}
	s, err := protocol.DecodeStatus(b)
	if err != nil {
		return s, fmt.Errorf("read the status of %s: %s: %w", r, path, err)
	}
	return s, nil
}

// ReadSpec reads a run's spec. owner is the uid that owns the file and controls its content, so
// other users must not trust the spec to identify the run's user.
func ReadSpec(dir task.Dir, r task.RunID) (s protocol.Spec, owner int, err error) {
	b, owner, err := safefile.Read(string(dir), dir.Spec(r), maxSpecSize)
	if err != nil {
		return s, owner, fmt.Errorf("read the spec of %s: %w", r, err)
	}
	s, err = protocol.DecodeSpec(b)
	if err != nil {
		return s, owner, fmt.Errorf("read the spec of %s: %s: %w", r, dir.Spec(r), err)
	}
	return s, owner, nil
}

const (
	maxStatusSize = 64 << 10
	maxSpecSize   = 16 << 20 // the kernel accepts at most 6 MB of arguments and environment
)

// ListRuns returns all runs of a task that have a directory.
func ListRuns(dir task.Dir) []task.RunID {
	var ids []task.RunID
	processes, err := os.ReadDir(dir.Runs())
	if err != nil {
		return nil
	}
	for _, p := range processes {
		runs, err := os.ReadDir(filepath.Join(dir.Runs(), p.Name()))
		if err != nil {
			continue
		}
		for _, r := range runs {
			if n, err := strconv.Atoi(r.Name()); err == nil {
				ids = append(ids, task.RunID{Process: p.Name(), Run: n})
			}
		}
	}
	return ids
}
