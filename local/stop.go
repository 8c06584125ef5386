package local

import (
	"context"
	"errors"
	"syscall"
	"time"

	"github.com/dewarhq/dewar/internal/filelock"
	"github.com/dewarhq/dewar/shim/client"
	"github.com/dewarhq/dewar/task"
)

const stopPollInterval = 20 * time.Millisecond

// StopTasks stops all tasks gracefully, and waits until they have finished or ctx is done. It
// calls onStopping once if there are any. Afterward the cluster can only be closed.
//
// The scheduler is killed first. It must neither replace the tasks nor see their results, so that
// a resumed cluster runs them again.
func (c *Cluster) StopTasks(ctx context.Context, onStopping func(tasks int)) error {
	c.mu.Lock()
	c.ready = false
	for _, thaw := range c.thaw { // a task finishes when its agent has acknowledged that
		thaw()
	}
	clear(c.thaw)
	err := c.node.kill()
	c.mu.Unlock()

	signaled := make(map[task.Dir]bool)
	for err == nil && ctx.Err() == nil {
		first := len(signaled) == 0
		var running int
		if running, err = c.signalTasks(signaled); running == 0 {
			break
		}
		if first {
			onStopping(running)
		}
		time.Sleep(stopPollInterval)
	}
	return err
}

// signalTasks asks the tasks that are not yet in signaled to stop, and counts all running ones.
func (c *Cluster) signalTasks(signaled map[task.Dir]bool) (running int, err error) {
	dirs, err := taskDirs(c.config.Dir)
	for _, dir := range dirs {
		if pid, _ := filelock.Holder(dir.ShimLock()); pid == 0 { // after an error, Close kills the task
			continue
		}
		running++
		if !signaled[dir] {
			signaled[dir] = true
			_, signalErr := client.SignalShim(dir, syscall.SIGTERM)
			err = errors.Join(err, signalErr)
		}
	}
	return running, err
}
