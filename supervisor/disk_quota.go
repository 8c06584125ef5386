package supervisor

import (
	"context"
	"fmt"
	"slices"
	"time"

	"github.com/dewarhq/dewar/sandbox"
	"github.com/dewarhq/dewar/sandbox/disk"
	"github.com/dewarhq/dewar/task"
)

// openQuota enforces the task's disk limit with a project quota, if the file system supports
// them and the task requires more than a warning. A task that is already running without a
// quota does not get one, because it could have moved files out of the quota's reach.
func (l *diskLimit) openQuota(ctx context.Context, running bool) error {
	saved, _, err := sandbox.ReadDiskUsage(l.config.Dir)
	if err != nil {
		return err
	}
	limit := l.machine.Limits("").Disk
	if limit == 0 || l.launch.Task.DiskAction == task.DiskWarn {
		return nil
	}
	if saved.Quota == nil && running {
		return nil
	}
	support, err := disk.Detect(l.config.Dir.Sandbox())
	if err != nil {
		return err
	}
	if !support.Project {
		if saved.Quota != nil {
			l.config.logf("the disk quota is no longer available, so the limit is enforced only by periodic scans: %s", support.Reason)
		}
		return nil
	}
	if saved.Quota == nil {
		if saved, err = l.chooseQuota(limit); err != nil {
			return err
		}
	}
	if err := disk.Limit(ctx, l.config.Dir.Sandbox(), *saved.Quota, int64(limit)); err != nil {
		return err
	}
	l.quota = saved.Quota
	l.bypass = support.Bypass && l.launch.mayBypassQuota()
	return nil
}

// chooseQuota chooses a project ID for the quota and persists it before use.
func (l *diskLimit) chooseQuota(limit task.Size) (sandbox.DiskUsage, error) {
	q, err := disk.ChooseProject(l.config.Dir.Sandbox(), l.launch.ID)
	saved := sandbox.DiskUsage{Limit: int64(limit), Quota: &q, Console: l.console}
	if err == nil {
		err = saved.Write(l.config.Dir)
	}
	return saved, err
}

// mayBypassQuota reports whether any of the task's users is root or has the capability to
// exceed quotas. Users unknown to the host are ignored, since they cannot run anything.
func (l *launchedTask) mayBypassQuota() bool {
	isolation := l.Task.Isolation
	hasCapability := isolation.Enabled() && slices.Contains(isolation.CapabilitiesOf(false), "CAP_SYS_RESOURCE")
	for _, p := range l.processes {
		u, err := l.user(p)
		if err == nil && (hasCapability || u.UID == 0) {
			return true
		}
	}
	return false
}

// publishQuota writes the kernel's usage figure to the task directory, for users who may not
// query the kernel.
func (l *diskLimit) publishQuota() {
	u, err := l.quota.Usage()
	if err != nil {
		l.config.logf("cannot measure the sandbox's disk usage: %v", err)
		return
	}
	l.publish(u)
}

// quotaExhaustedMessage returns a message if the task has exhausted its quota, and ""
// otherwise.
func (l *diskLimit) quotaExhaustedMessage() string {
	// XFS reserves this much for a new directory before it knows the actual size.
	const reserved = 1 << 20
	if l.quota == nil {
		return ""
	}
	u, err := l.quota.Usage()
	if err != nil || u.Bytes <= int64(l.limit)-reserved {
		return ""
	}
	return fmt.Sprintf("disk limit reached: the sandbox uses %s (limit %s)", task.Size(u.Bytes), l.limit)
}

// resize changes the quota, if there is one. It rejects a limit below the current usage.
func (l *diskLimit) resize(ctx context.Context, size task.Size) (undo func(), err error) {
	undo = func() {}
	if size == 0 {
		return undo, nil
	}
	if ceiling := l.config.Callbacks.MaxDisk; ceiling > 0 && size > ceiling {
		return undo, fmt.Errorf("disk (%s) exceeds the limit of the task's Mesos container, which is %s: %s", size, ceiling, containerCeilingHint)
	}
	q := l.quota
	used, err := l.usage(ctx)
	if err != nil {
		return undo, fmt.Errorf("cannot set disk to %s: %w", size, err)
	}
	if used.Exceeds(int64(size)) {
		return undo, fmt.Errorf("cannot set disk to %s: the sandbox already uses %s", size, task.Size(used.LinkedBytes()))
	}
	if q == nil {
		return undo, nil
	}
	before := l.limit
	undo = func() {
		if err := q.Resize(int64(before)); err != nil {
			l.config.logf("cannot restore the disk limit after a failed change: %v", err)
		}
	}
	return undo, q.Resize(int64(size))
}

// usage returns the sandbox's disk usage, from the kernel or from the watcher's last
// measurement. If neither is available, it scans the files for at most scanTimeout.
func (l *diskLimit) usage(ctx context.Context) (disk.Usage, error) {
	if l.quota != nil {
		u, err := l.quota.Usage()
		if l.watcher != nil { // it also sees the extra paths
			u.Bytes = max(u.Bytes, l.published.LinkedBytes())
		}
		return u, err
	}
	if l.watcher != nil && !l.published.Finished.IsZero() {
		return l.published, nil
	}
	scanCtx, cancel := context.WithTimeout(ctx, scanTimeout)
	defer cancel()
	u, err := disk.Count(scanCtx, l.config.Dir.Sandbox(), l.extraPaths()...)
	if err != nil && ctx.Err() == nil && scanCtx.Err() != nil {
		err = fmt.Errorf("the sandbox has too many files to scan within %v", scanTimeout)
	}
	return u, err
}

// scanTimeout limits how long a resize may block the loop to scan files. It is enough for half
// a million files.
const scanTimeout = 2 * time.Second
