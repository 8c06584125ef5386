package agent

import (
	"errors"
	"io/fs"
	"os"
	"path/filepath"
	"time"

	"github.com/dewarhq/dewar/sandbox/userns"
)

// collectSandboxes removes expired sandboxes periodically, until the agent stops.
func (a *Agent) collectSandboxes() {
	ticker := time.NewTicker(min(a.config.GCDelay, time.Hour))
	defer ticker.Stop()
	for {
		names, _ := fs.Glob(os.DirFS(a.config.WorkDir), "slaves/*/frameworks/*/executors/*/runs/*") // the pattern is valid
		for _, name := range names {
			if dir := filepath.Join(a.config.WorkDir, name); a.ctx.Err() == nil && a.isExpired(dir) {
				a.removeSandbox(dir)
			}
		}
		select {
		case <-ticker.C:
		case <-a.ctx.Done():
			return
		}
	}
}

// isExpired reports whether dir belongs to a container that exited at least GCDelay ago. A container
// has a checkpoint from before its directory is created until after touchDir.
func (a *Agent) isExpired(dir string) bool {
	for _, checkpoints := range []string{runsDir, orphansDir} {
		if _, err := os.Lstat(filepath.Join(a.meta.dir, checkpoints, filepath.Base(dir))); !errors.Is(err, fs.ErrNotExist) {
			return false
		}
	}
	info, err := os.Lstat(dir)
	return err == nil && info.IsDir() && time.Since(info.ModTime()) >= a.config.GCDelay
}

// removeSandbox removes a container's directory, and its executor's if that has no other container.
// Volumes are only linked into it, so they remain.
func (a *Agent) removeSandbox(dir string) {
	if err := userns.RemoveAll(dir); err != nil {
		a.config.Warn("cannot remove an expired sandbox: %v", err)
		return
	}
	a.runOnLoop(a.ctx, func() { // not while the executor is launched again
		runs := filepath.Dir(dir)
		latest := filepath.Join(runs, "latest")
		if _, err := os.Stat(latest); errors.Is(err, fs.ErrNotExist) {
			_ = os.Remove(latest) // it may have been removed with another container
		}
		if os.Remove(runs) == nil {
			_ = os.Remove(filepath.Dir(runs)) // fails only if a user has put files there
		}
	})
}
