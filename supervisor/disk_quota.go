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

// openQuota has the kernel enforce the task's disk limit by a project quota, if the
// file system has them and the task wants more than a warning. If something already
// lives without a quota, it stays without: it could have moved files out of the quota's
// reach.
func (l *diskLimit) openQuota(ctx context.Context, lives bool) error {
	noted, _, err := sandbox.ReadDiskUsage(l.config.Dir)
	if err != nil {
		return err
	}
	allowed := l.machine.Limits("").Disk
	if allowed == 0 || l.launch.Task.DiskAction == task.DiskWarn || noted.Quota == nil && lives {
		return nil
	}
	ways, err := disk.Look(l.config.Dir.Sandbox())
	if err != nil {
		return err
	}
	if !ways.Project {
		if noted.Quota != nil {
			l.config.log("the limit of the disk is checked by counting only, because the quota is gone: %s", ways.Why)
		}
		return nil
	}
	if noted.Quota == nil {
		if noted, err = l.chooseQuota(allowed); err != nil {
			return err
		}
	}
	if err := disk.Limit(ctx, l.config.Dir.Sandbox(), *noted.Quota, int64(allowed)); err != nil {
		return err
	}
	l.quota, l.bypass = noted.Quota, ways.Bypass && l.launch.mayBypassQuota()
	return nil
}

// chooseQuota chooses a project for the quota, and writes it down before anything is
// done with it.
func (l *diskLimit) chooseQuota(allowed task.Size) (sandbox.DiskUsage, error) {
	q, err := disk.Choose(l.config.Dir.Sandbox(), l.launch.ID)
	noted := sandbox.DiskUsage{Allowed: int64(allowed), Quota: &q}
	if err == nil {
		err = noted.Write(l.config.Dir)
	}
	return noted, err
}

// mayBypassQuota reports whether one of the task's users is root, or gets root's right to
// exceed quotas. A user that the machine does not know runs nothing.
func (l *launched) mayBypassQuota() bool {
	isolation := l.Task.Isolation
	given := isolation.Walled() && slices.Contains(isolation.CapabilitiesOf(false), "CAP_SYS_RESOURCE")
	for _, p := range l.processes {
		u, err := l.user(p)
		if err == nil && (given || u.UID == 0) {
			return true
		}
	}
	return false
}

// showQuota writes the kernel's figure into the task's directory, for users who may not
// ask the kernel for it.
func (l *diskLimit) showQuota() {
	u, err := l.quota.Usage()
	if err != nil {
		l.config.log("what the sandbox holds is not known: %v", err)
		return
	}
	l.show(u)
}

// spent says that the task has used up its quota; it is empty if not.
func (l *diskLimit) spent() string {
	// xfs reserves this for a new directory, before it knows how little that takes.
	const reserved = 1 << 20
	if l.quota == nil {
		return ""
	}
	u, err := l.quota.Usage()
	if err != nil || u.Bytes <= int64(l.allowed)-reserved {
		return ""
	}
	return fmt.Sprintf("sandbox and logs hold %s of the %s that are the task's disk", task.Size(u.Bytes), l.allowed)
}

// resize changes the limit of the quota, if there is one. A limit below what is in
// use is refused.
func (l *diskLimit) resize(ctx context.Context, to task.Size) (undo func(), err error) {
	undo = func() {}
	if to == 0 {
		return undo, nil
	}
	q := l.quota
	used, err := l.used(ctx)
	if err != nil {
		return undo, fmt.Errorf("disk cannot be %s: %w", to, err)
	}
	if used.Over(int64(to)) {
		return undo, fmt.Errorf("disk cannot be %s: sandbox and logs hold %s", to, task.Size(used.Bytes))
	}
	if q == nil {
		return undo, nil
	}
	before := l.allowed
	undo = func() {
		if err := q.Resize(int64(before)); err != nil {
			l.config.log("the limit of the disk before a change that failed: %v", err)
		}
	}
	return undo, q.Resize(int64(to))
}

// used returns how much the sandbox holds: the kernel's figure, or the last one of
// the watch. Before there is one, it counts the files, for countWithin at most.
func (l *diskLimit) used(ctx context.Context) (disk.Usage, error) {
	if l.quota != nil {
		return l.quota.Usage()
	}
	if l.watch != nil && !l.shown.Finished.IsZero() {
		return l.shown, nil
	}
	inTime, cancel := context.WithTimeout(ctx, countWithin)
	defer cancel()
	u, err := disk.Count(inTime, l.config.Dir.Sandbox(), l.launch.imageWrites()...)
	if err != nil && ctx.Err() == nil && inTime.Err() != nil {
		err = fmt.Errorf("sandbox and logs hold so many files that %v were not enough to count them", countWithin)
	}
	return u, err
}

// countWithin is how long a change of the limit may block the loop to count files. It
// is enough for half a million.
const countWithin = 2 * time.Second
