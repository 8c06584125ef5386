package supervisor

import (
	"context"
	"fmt"
	"path/filepath"
	"slices"
	"time"

	"github.com/dewarhq/dewar/internal/filelock"
	"github.com/dewarhq/dewar/sandbox"
	"github.com/dewarhq/dewar/sandbox/disk"
	"github.com/dewarhq/dewar/supervisor/machine"
	"github.com/dewarhq/dewar/task"
)

// diskLimit enforces a task's disk limit with a quota or a watcher, and publishes its usage.
type diskLimit struct {
	taskContext
	shim        *shimLink
	opened      bool
	limit       task.Size   // 0 if unlimited
	quota       *disk.Quota // nil if the kernel does not enforce the limit
	bypass      bool        // one of the task's users can exceed the quota
	console     bool        // the container's stdout and stderr count toward the limit
	watcher     *disk.Watch // nil if there is no limit or the quota suffices
	exceeded    bool        // the limit is exceeded and this has been reported
	published   disk.Usage  // last usage written by publish
	publishedAt time.Time   // time of that write
}

// open starts enforcing the limit, if any. It uses a quota if the file system supports them and
// the task has no live processes, and a watcher otherwise. It returns an error if quotas are
// available but cannot be set; the task must then not start. If the task already has live
// processes, it falls back to a watcher instead.
func (l *diskLimit) open(ctx context.Context, running bool) error {
	if l.opened {
		return nil
	}
	l.opened = true
	l.console = l.countsConsole()
	err := l.openQuota(ctx, running)
	if err != nil {
		if ctx.Err() != nil {
			return err
		}
		l.quota = nil
		err = fmt.Errorf("set the task's disk limit: %w", err)
		if running {
			l.config.logf("the disk limit is enforced only by periodic scans: %v", err)
			err = nil
		}
	}
	l.sync()
	return err
}

// countsConsole reports whether a process logs to the console of a Mesos container. It returns
// false for a task that an earlier release has measured, so that an upgrade does not stop it.
func (l *diskLimit) countsConsole() bool {
	if saved, found, _ := sandbox.ReadDiskUsage(l.config.Dir); found { // openQuota reports an error
		return saved.Console
	}
	if !l.config.isUnderMesos() {
		return false
	}
	return slices.ContainsFunc(l.launch.Task.Processes, func(p task.Process) bool {
		return p.Logger.Destination == task.ToConsole || p.Logger.Destination == task.ToBoth
	})
}

// extraPaths returns what counts toward the limit outside the sandbox.
//
// The container's stdout and stderr count at their current size, so rotating them frees space.
func (l *diskLimit) extraPaths() []string {
	paths := l.launch.imageUpperDirs()
	if l.console {
		dir := string(l.config.Dir)
		paths = append(paths, filepath.Join(dir, "stdout"), filepath.Join(dir, "stderr"))
	}
	return paths
}

// sync updates the watcher after the limit has changed.
func (l *diskLimit) sync() {
	limit := l.machine.Limits("").Disk
	if limit == l.limit {
		return
	}
	l.close()
	l.limit = limit
	l.watcher = nil
	l.exceeded = false
	l.publishedAt = time.Time{}
	if l.quota != nil {
		l.publishQuota()
	}
	if limit > 0 && (!l.kernelEnforces() || l.logTrimmer() != nil) {
		l.watcher = disk.NewWatch(l.lifetime, l.watchConfig())
	}
}

// kernelEnforces reports whether the task cannot exceed its limit. A quota covers only the sandbox.
func (l *diskLimit) kernelEnforces() bool {
	return l.quota != nil && !l.bypass && len(l.extraPaths()) == 0
}

func (l *diskLimit) watchConfig() disk.WatchConfig {
	shimLock := l.config.Dir.ShimLock()
	config := disk.WatchConfig{
		Dir:        l.config.Dir.Sandbox(),
		ExtraPaths: l.extraPaths(),
		Limit:      int64(l.limit),
		Reclaim:    l.logTrimmer(),
		Parent: func() int {
			pid, _ := filelock.Holder(shimLock) // 0 after an error, as without a shim
			return pid
		},
	}
	isolation := l.launch.Task.Isolation
	privateTmp := isolation.Enabled() && isolation.Tmp == task.Private
	if privateTmp || len(l.launch.imageUpperDirs()) > 0 {
		config.Aliases = []string{"/tmp"}
	}
	return config
}

// noteStarted lets the watcher find the processes of a new run.
func (l *diskLimit) noteStarted() {
	if l.watcher != nil {
		l.watcher.NoteFork()
	}
}

func (l *diskLimit) close() {
	if l.watcher != nil {
		l.watcher.Close()
	}
}

// measurements returns the watcher's channel, or nil if there is no watcher.
func (l *diskLimit) measurements() <-chan disk.Measurement {
	if l.watcher == nil {
		return nil
	}
	return l.watcher.Results()
}

// handleMeasurement publishes the usage. exceeded is true once each time the usage crosses the
// limit; r must then be recorded.
func (l *diskLimit) handleMeasurement(m disk.Measurement) (r machine.DiskExceeded, exceeded bool) {
	if m.Err != nil {
		l.config.logf("cannot measure the sandbox's disk usage: %v", m.Err)
		return r, false
	}
	exceeded = m.Exceeded && !l.exceeded && !l.kernelEnforces()
	l.exceeded = m.Exceeded
	differs := func(a, b int64) bool { return 100*max(a-b, b-a) > l.published.Bytes } // by more than 1%
	changed := differs(m.Bytes, l.published.Bytes) || differs(m.Trimmable, l.published.Trimmable)
	if changed || m.Unlinked != l.published.Unlinked || time.Since(l.publishedAt) > time.Minute {
		l.publish(m.Usage)
	}
	return machine.DiskExceeded{Used: m.LinkedBytes(), Allowed: int64(l.limit)}, exceeded
}

// publish writes the usage to a world-readable file in the task directory.
func (l *diskLimit) publish(u disk.Usage) {
	l.published = u
	l.publishedAt = time.Now()
	usage := sandbox.DiskUsage{Usage: u, Limit: int64(l.limit), Quota: l.quota, Console: l.console}
	if err := usage.Write(l.config.Dir); err != nil {
		l.config.logf("%v", err)
	}
}
