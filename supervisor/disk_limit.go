package supervisor

import (
	"context"
	"fmt"
	"time"

	"github.com/dewarhq/dewar/sandbox"
	"github.com/dewarhq/dewar/sandbox/disk"
	"github.com/dewarhq/dewar/supervisor/machine"
	"github.com/dewarhq/dewar/task"
)

// diskLimit enforces the limit of the disk space that a task uses, by a quota or by a
// watch, and shows how much it uses.
type diskLimit struct {
	drivenTask
	opened  bool
	allowed task.Size   // 0: no limit
	quota   *disk.Quota // nil: the kernel does not enforce the limit
	bypass  bool        // the quota does not bind one of the task's users
	watch   *disk.Watch // nil: no limit, or the kernel enforces it
	over    bool        // the limit was passed, and that was reported
	shown   disk.Usage  // what show has written last
	written time.Time   // when that was
}

// open begins to enforce the limit, if there is one: by a quota if the file system has
// quotas and nothing of the task lives yet, and by a watch otherwise. The error says that
// quotas are available, and this one cannot be set; then the task must not start. If
// something of it lives already, the limit is watched instead.
func (l *diskLimit) open(ctx context.Context, lives bool) error {
	if l.opened {
		return nil
	}
	l.opened = true
	err := l.openQuota(ctx, lives)
	if err != nil {
		if ctx.Err() != nil {
			return err
		}
		l.quota = nil
		err = fmt.Errorf("limit the disk of the task: %w", err)
		if lives {
			l.config.log("the limit is checked by counting only: %v", err)
			err = nil
		}
	}
	l.follow()
	return err
}

// follow adapts the watch to the limit, after resize has changed it. A limit that the
// kernel enforces is not watched; a quota does not cover what is written into images.
func (l *diskLimit) follow() {
	allowed := l.machine.Limits("").Disk
	if allowed == l.allowed {
		return
	}
	l.close()
	l.allowed, l.watch, l.over, l.written = allowed, nil, false, time.Time{}
	if l.quota != nil {
		l.showQuota()
	}
	if more := l.launch.imageWrites(); allowed > 0 && (l.quota == nil || l.bypass || len(more) > 0) {
		l.watch = disk.NewWatch(l.until, l.config.Dir.Sandbox(), int64(allowed), more...)
	}
}

func (l *diskLimit) close() {
	if l.watch != nil {
		l.watch.Close()
	}
}

// measurements returns the watch's channel, or nil if there is no watch.
func (l *diskLimit) measurements() <-chan disk.Measurement {
	if l.watch == nil {
		return nil
	}
	return l.watch.Results()
}

// take writes the used space where every user can read it. passed says, once each time,
// that the limit was passed, which is to be recorded.
func (l *diskLimit) take(m disk.Measurement) (r machine.OverDisk, passed bool) {
	if m.Err != nil {
		l.config.log("what the sandbox holds is not known: %v", m.Err)
		return r, false
	}
	passed = m.Over && !l.over
	l.over = m.Over
	off := m.Bytes - l.shown.Bytes
	if time.Since(l.written) > time.Minute || 100*max(off, -off) > l.shown.Bytes { // more than one per cent
		l.show(m.Usage)
	}
	return machine.OverDisk{Used: m.Bytes, Allowed: int64(l.allowed)}, passed
}

// show writes the used space into the task's directory.
func (l *diskLimit) show(u disk.Usage) {
	l.shown, l.written = u, time.Now()
	said := sandbox.DiskUsage{Usage: u, Allowed: int64(l.allowed), Quota: l.quota}
	if err := said.Write(l.config.Dir); err != nil {
		l.config.log("%v", err)
	}
}
