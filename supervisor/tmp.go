package supervisor

import (
	"slices"
	"strings"

	"github.com/dewarhq/dewar/sandbox"
	"github.com/dewarhq/dewar/sandbox/container"
	"github.com/dewarhq/dewar/task"
)

// tmpDir returns the TMPDIR of a process or, if p has no name, of a command on the host. It always
// leads to the sandbox's .tmp.
//
// A process that switches to another user cannot enter the sandbox any more, and opening the
// sandbox would admit the host's users too. Such a process therefore gets a mount of .tmp. All
// others get a path through the sandbox, because rename(2) cannot cross mounts.
func (l *launchedTask) tmpDir(p *task.Process) string {
	path := sandbox.TmpDir(l.dir)
	if !l.ShortTmpDir {
		return path
	}
	isIsolated := p.Name != "" && l.Task.Isolation.Enabled()
	if isIsolated && l.needsOpenTmp(p) && !l.hasSeveralUsers() {
		if l.Task.Isolation.Tmp == task.Private {
			return "/tmp"
		}
		return container.MountedTmpDir
	}
	if len(path) <= sandbox.MaxTmpDirLen {
		return path
	}
	if isIsolated && l.hasOwnRoot(p) {
		return container.LinkedTmpDir
	}
	short := sandbox.ShortTmpDir(l.dir)
	if isIsolated && isCovered(short, l.Task.Isolation) {
		return path
	}
	lock, err := sandbox.LinkTmpDir(l.dir)
	if err != nil { // most programs work with the long path
		return path
	}
	l.unlockTmpDir()
	l.tmpLock = lock
	return short
}

// unlockTmpDir releases the lock on the link to TMPDIR, if there is one.
func (l *launchedTask) unlockTmpDir() {
	if l.tmpLock != nil {
		l.tmpLock.Close()
		l.tmpLock = nil
	}
}

// needsOpenTmp reports whether a process may switch to another user, who must then be able to write
// to the sandbox's .tmp.
func (l *launchedTask) needsOpenTmp(p *task.Process) bool {
	iso := l.Task.Isolation
	if !iso.Enabled() {
		return false
	}
	u, err := l.innerUser(p)
	if err != nil || !slices.Contains(iso.CapabilitiesOf(u.UID == 0), "CAP_SETUID") {
		return false
	}
	usesImageTmp := u.UID == 0 && l.Task.PrivateUsers() && sandbox.UsesImageUser(&l.Task, *p) // see configureUsers
	return iso.Tmp == task.Private || (l.Task.ImageOf(*p) != "" && !usesImageTmp)
}

// isCovered reports whether a path of the host is hidden from an isolated process, or below a volume.
func isCovered(path string, iso *task.Isolation) bool {
	covers := func(dir string) bool { return strings.HasPrefix(path, dir+"/") }
	return slices.ContainsFunc(iso.Hidden, covers) || slices.ContainsFunc(iso.Volumes, func(v task.Volume) bool { return covers(v.Target) })
}
