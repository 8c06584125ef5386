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
	if l.shortTmpPath == "" {
		l.shortTmpPath = sandbox.ShortTmpDir(l.dir, l.Task.Isolation)
	}
	lock, err := sandbox.LinkTmpDir(l.dir, l.shortTmpPath)
	if err != nil { // most programs work with the long path
		return path
	}
	l.unlockTmpDir()
	l.tmpLock = lock
	return l.shortTmpPath
}

// restoreTmpDir recreates the sandbox's .tmp if an operator or a command such as "git clean" has deleted it.
func (l *launchedTask) restoreTmpDir() error {
	if l.sandboxPending {
		return nil
	}
	owner, err := l.user(&task.Process{})
	if err != nil {
		return err
	}
	return sandbox.RestoreTmpDir(l.dir, owner, l.sandboxAccess())
}

// holdTmpDir creates and locks the link to an active task's TMPDIR, on which the processes of an earlier
// supervisor may depend. It also starts removing the stale links of other tasks.
func (s *supervisor) holdTmpDir() {
	if s.machine != nil && s.machine.TaskState.IsTerminal() {
		return
	}
	if s.launch.tmpDir() != sandbox.TmpDir(s.launch.dir) {
		s.linkScan.Go(func() { sandbox.RemoveStaleTmpLinks(s.lifetime) })
	}
}

// releaseTmpDir removes the link to a finished task's TMPDIR. If the task has left files there, it may have
// passed their paths on, so the link stays until the task is removed. That does not apply under Mesos,
// whose agent removes tasks without their links.
func (c *cleanup) releaseTmpDir() error {
	if !c.Callbacks.Contained && sandbox.HasTmpFiles(c.Dir) {
		return nil
	}
	return sandbox.UnlinkTmpDir(c.Dir)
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
