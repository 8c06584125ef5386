package supervisor

import (
	"slices"

	"github.com/dewarhq/dewar/sandbox"
	"github.com/dewarhq/dewar/task"
)

// tmpDir returns the TMPDIR of the task's processes and commands. It always leads to the sandbox's
// .tmp. Where isolation hides the link, dewar-container substitutes the real path.
//
// The path leads through the sandbox, so a process that switches to another user loses access to it.
// A mount of .tmp would avoid that, but programs rename files from TMPDIR into the sandbox, and
// rename(2) cannot cross mounts.
func (l *launchedTask) tmpDir() string {
	path := sandbox.TmpDir(l.dir)
	if !l.ShortTmpDir || len(path) <= sandbox.MaxTmpDirLen {
		return path
	}
	lock, err := sandbox.LinkTmpDir(l.dir)
	if err != nil { // most programs work with the long path
		return path
	}
	l.unlockTmpDir()
	l.tmpLock = lock
	return sandbox.ShortTmpDir(l.dir)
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
