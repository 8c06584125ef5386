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
// The path leads through the sandbox, so a process that switches to another user loses access to it.
// A mount of .tmp would avoid that, but programs rename files from TMPDIR into the sandbox, and
// rename(2) cannot cross mounts.
func (l *launchedTask) tmpDir(p *task.Process) string {
	path := sandbox.TmpDir(l.dir)
	if !l.ShortTmpDir || len(path) <= sandbox.MaxTmpDirLen {
		return path
	}
	isIsolated := p.Name != "" && l.Task.Isolation.Enabled()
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

// needsOpenTmp reports whether a process has the sandbox's .tmp as its /tmp, and may switch to another
// user, who must then be able to write there.
func (l *launchedTask) needsOpenTmp(p *task.Process) bool {
	iso := l.Task.Isolation
	if !iso.Enabled() || iso.Tmp != task.Private {
		return false
	}
	u, err := l.innerUser(p)
	return err == nil && slices.Contains(iso.CapabilitiesOf(u.UID == 0), "CAP_SETUID")
}

// isCovered reports whether a path of the host is hidden from an isolated process, or below a volume.
func isCovered(path string, iso *task.Isolation) bool {
	covers := func(dir string) bool { return strings.HasPrefix(path, dir+"/") }
	return slices.ContainsFunc(iso.Hidden, covers) || slices.ContainsFunc(iso.Volumes, func(v task.Volume) bool { return covers(v.Target) })
}
