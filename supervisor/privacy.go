package supervisor

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"github.com/dewarhq/dewar/sandbox"
	"github.com/dewarhq/dewar/sandbox/disk"
	"github.com/dewarhq/dewar/sandbox/privacy"
	"github.com/dewarhq/dewar/sandbox/userns"
	"github.com/dewarhq/dewar/supervisor/claim"
	"github.com/dewarhq/dewar/task"
)

// privacyGuard keeps other accounts out of the task's directory and volumes, and lets its own users in.
type privacyGuard struct {
	taskContext
	isApplied  bool
	knownUsers int // how many of the task's users existed then; their IDs never change
}

// apply must precede each run, because a user may have been created since the last one. The task has
// its claims then, so the former users of its volumes no longer need them. An error means that the run
// must not start.
func (g *privacyGuard) apply() error {
	users := g.launch.users
	if g.isApplied && g.knownUsers == len(users.resolved) {
		return nil
	}
	audience := g.launch.audience()
	errs := []error{g.closeDir(audience)}
	for _, parent := range g.volumeParents() {
		errs = append(errs, prepareParent(parent, audience))
	}
	isFinal := true
	for _, err := range errs {
		switch {
		case err == nil:
			continue
		case disk.IsFull(err): // a database must be able to start
			isFinal = false
		case audience.Required && !errors.As(err, new(*privacy.SharedError)):
			return fmt.Errorf("close the task's data to other accounts: %w", err)
		}
		g.config.logf("only the modes of the task's data keep other accounts out: %v", err)
	}
	g.isApplied = isFinal
	g.knownUsers = len(users.resolved)
	return nil
}

func (g *privacyGuard) closeDir(audience sandbox.Audience) error {
	if !audience.ClosesDir {
		return nil
	}
	if u := g.launch.private; u != nil {
		audience.Admit(g.launch.privateUIDs(u, audience.UIDs)...)
	}
	return privacy.CloseDir(string(g.config.Dir), audience.UIDs)
}

func (l *launchedTask) audience() sandbox.Audience {
	return sandbox.FindAudience(&l.Launch, l.users.lookup)
}

// privateUIDs returns the further host UIDs under which a task with private users enters its directory.
// Volumes do not need them, because they are mounted. named are the users that the task names.
func (l *launchedTask) privateUIDs(u *privateUsers, named []int) (uids []int) {
	for _, user := range u.outside {
		uids = append(uids, user.UID)
	}
	if !slices.ContainsFunc(l.Task.Processes, func(p task.Process) bool { return !l.hasOwnRoot(&p) }) {
		return uids
	}
	// A process in the host's file tree starts as the root of the task, which may switch to a named user.
	for _, inside := range slices.Concat([]int{0}, named) {
		if outside, ok := u.UIDs.Outside(inside); ok {
			uids = append(uids, userns.HostUID(outside))
		}
	}
	return uids
}

// prepareParent closes a directory of volumes, or opens it if the task requires that.
func prepareParent(parent privacy.Parent, audience sandbox.Audience) error {
	if !audience.ClosesVolumes {
		return parent.Open()
	}
	err := parent.Close(audience.UIDs)
	if errors.Is(err, errors.ErrUnsupported) && !audience.Required { // an earlier task may have needed no ACL to close it
		return errors.Join(err, parent.Open())
	}
	return err
}

// volumeParents returns the directories that hold the task's volumes.
func (g *privacyGuard) volumeParents() (parents []privacy.Parent) {
	for _, s := range g.launch.Task.Storage {
		volume := sandbox.VolumePath(g.config.Dir, s)
		if g.config.Callbacks.Contained {
			volume = findAgentVolume(g.config.Dir, volume)
		}
		if volume == "" {
			g.config.logf("only the modes of storage %s keep other accounts out: it is not in the agent's work directory", s.Name)
			continue
		}
		dir := filepath.Dir(volume)
		i := slices.IndexFunc(parents, func(p privacy.Parent) bool { return p.Dir == dir })
		if i < 0 {
			i = len(parents)
			parents = append(parents, privacy.Parent{Dir: dir, Counts: func(name string) bool { return g.counts(filepath.Join(dir, name)) }})
		}
		parents[i].Volumes = append(parents[i].Volumes, filepath.Base(volume))
	}
	return parents
}

// counts reports whether the volume of another task must stay reachable. On an agent, any may belong to
// another job or framework. Otherwise it is one that an earlier release of this task had, unless it is in use.
func (g *privacyGuard) counts(volume string) bool {
	return g.config.Callbacks.Contained || claim.IsTaken(volume)
}

// findAgentVolume returns the path in the Mesos agent's work directory of a volume that is linked or
// mounted in a task's directory, or "".
func findAgentVolume(dir task.Dir, volume string) string {
	end := strings.LastIndex(string(dir), "/slaves/")
	want, err := os.Stat(volume)
	if end < 0 || err != nil {
		return ""
	}
	roles := filepath.Join(string(dir)[:end], "volumes", "roles")
	names, _ := fs.Glob(os.DirFS(roles), "*/[^.]*") // the pattern is valid
	for _, name := range names {
		path := filepath.Join(roles, name)
		if info, err := os.Stat(path); err == nil && os.SameFile(info, want) {
			return path
		}
	}
	return ""
}
