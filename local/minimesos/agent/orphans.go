package agent

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"

	"github.com/dewarhq/dewar/local/minimesos/agent/container"
)

// ForgetID makes the next agent in a work directory register as a new agent, with the
// reservations and volumes of the old one, but without its containers. No agent may be running
// there.
func ForgetID(workDir string) error {
	meta := filepath.Join(workDir, "meta")
	entries, err := os.ReadDir(filepath.Join(meta, runsDir))
	for _, e := range entries {
		err = errors.Join(err, os.Rename(filepath.Join(meta, runsDir, e.Name()), filepath.Join(meta, orphansDir, e.Name())))
	}
	return errors.Join(err, os.Remove(filepath.Join(meta, "agent.json")))
}

// destroyOrphans destroys the containers of earlier agent IDs. Unless all is true, it leaves those
// without cgroups running: the posix launcher cannot find them.
func (a *Agent) destroyOrphans(all bool) error {
	ctx, cancel := context.WithTimeout(context.Background(), killTimeout)
	defer cancel()
	runs, err := a.meta.loadRuns(orphansDir)
	for _, r := range runs {
		if !all && r.Process.Cgroup.IsZero() {
			continue
		}
		if err := container.Destroy(ctx, r.Process); err != nil {
			return fmt.Errorf("destroy an orphaned container: %w", err)
		}
		err = errors.Join(err, os.Remove(filepath.Join(a.meta.dir, orphansDir, r.Container)))
	}
	return err
}
