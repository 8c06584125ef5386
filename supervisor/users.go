package supervisor

import (
	"cmp"
	"errors"
	"fmt"
	"io/fs"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"github.com/dewarhq/dewar/sandbox"
	"github.com/dewarhq/dewar/sandbox/container"
	"github.com/dewarhq/dewar/sandbox/userns"
	"github.com/dewarhq/dewar/task"
)

// privateUsers holds the identities of the processes in a task with "users: private". They
// derive from the launch and the task's ID range, so every supervisor computes the same ones.
type privateUsers struct {
	container.Users
	pool            userns.Pool             // empty for an unprivileged user
	inside, outside map[string]sandbox.User // by process; "" is the task, which owns the sandbox
	liveGroups      *userns.IDs             // see hostUsers
	unmapped        map[string]error        // why a host user lacks a group, by User.Name
}

// privateUsers returns the task's users, claiming an ID range if necessary.
func (l *launchedTask) privateUsers() (*privateUsers, error) {
	if l.private != nil {
		return l.private, nil
	}
	u := &privateUsers{
		inside:     map[string]sandbox.User{},
		outside:    map[string]sandbox.User{},
		liveGroups: l.users.liveGroups,
		unmapped:   map[string]error{},
	}
	owner, err := l.users.lookup(l.User)
	if err != nil {
		return nil, err
	}
	if os.Geteuid() == 0 {
		if err := l.claimRange(u, owner); err != nil {
			return nil, err
		}
	}
	for _, p := range slices.Concat([]task.Process{{}}, l.Task.Processes) {
		if err := l.addUser(u, p); err != nil {
			return nil, err
		}
	}
	l.private = u
	return u, nil
}

func (l *launchedTask) claimRange(u *privateUsers, owner sandbox.User) error {
	c, err := userns.Claimed(string(l.dir))
	if err == nil {
		err = c.Renew(string(l.dir))
	} else if errors.Is(err, fs.ErrNotExist) {
		c, err = l.newRange()
	}
	if err != nil {
		return err
	}
	u.pool = c.Pool
	u.Map = userns.Range(c.First)
	u.MapLayers = !c.Shared()
	if owner.UID != 0 {
		u.OnDisk = c.Pool.OnDisk(owner.UID)
	}
	return nil
}

func (l *launchedTask) newRange() (userns.Claim, error) {
	pool, err := userns.HostPool()
	if err != nil {
		return userns.Claim{}, err
	}
	if images := slices.Collect(maps.Values(l.Images)); len(images) > 0 { // all are in one store
		mapped, err := userns.MapsLayers(filepath.Dir(images[0].Path))
		if err != nil {
			return userns.Claim{}, err
		}
		if !mapped {
			return pool.Share(string(l.dir))
		}
	}
	return pool.Claim(string(l.dir))
}

// addUser resolves a process's identity inside and outside the user namespace. Host users keep
// their IDs inside, except the task's user, which maps to the image's user.
func (l *launchedTask) addUser(u *privateUsers, p task.Process) error {
	outer, err := l.users.lookup(cmp.Or(p.User, l.User))
	if err != nil {
		return err
	}
	if err := u.pool.CheckHostIDs(outer.UID, outer.GID); err != nil {
		return fmt.Errorf("map user %s: %w", outer, err)
	}
	inner := sandbox.User{UID: outer.UID, GID: outer.GID}
	var ids string
	if p.Name == "" {
		ids = sandbox.MappedUser(&l.Launch)
	} else if sandbox.UsesImageUser(&l.Task, p) {
		ids = cmp.Or(l.Images[l.Task.ImageOf(p)].User, "0:0")
	}
	if ids != "" {
		if _, err := fmt.Sscanf(ids, "%d:%d", &inner.UID, &inner.GID); err != nil {
			return fmt.Errorf("read user %q of image %s: %w", ids, l.Task.ImageOf(p), err)
		}
	}
	if p.Name == "" || !sandbox.UsesImageUser(&l.Task, p) {
		var okUser, okGroup bool
		inner.UID, okUser = mapID(&u.UIDs, inner.UID, outer.UID)
		inner.GID, okGroup = mapID(&u.GIDs, inner.GID, outer.GID)
		if !okUser || !okGroup {
			return fmt.Errorf("user %s of process %s has the same ID as the image's user, which is mapped to %s: choose another user, or remove it", outer, task.Quote(p.Name), l.User)
		}
	}
	uid, okUser := u.UIDs.Outside(inner.UID)
	gid, okGroup := u.GIDs.Outside(inner.GID)
	if !okUser || !okGroup {
		return fmt.Errorf("the image's user is %d:%d, but a task can use only IDs below %d: set user on the task", inner.UID, inner.GID, userns.Size)
	}
	if os.Geteuid() == 0 { // an unprivileged supervisor cannot switch users or map its supplementary groups
		groups := outer.Groups
		if uid != outer.UID {
			groups = nil
		}
		outer.UID = uid
		outer.GID = gid
		outer.Groups = nil
		for _, g := range groups {
			if err := u.checkGroup(g); err != nil {
				u.unmapped[outer.Name] = err
				continue
			}
			if inside, ok := mapID(&u.GIDs, u.insideGID(g, &l.Launch), g); ok && g != 0 {
				inner.Groups = append(inner.Groups, inside)
				outer.Groups = append(outer.Groups, g)
			}
		}
	}
	if sandbox.UsesImageUser(&l.Task, p) {
		for _, g := range l.Images[l.Task.ImageOf(p)].Groups {
			inRange := g >= 0 && g < userns.Size
			isMember := g == inner.GID || slices.Contains(inner.Groups, g)
			if inRange && !isMember {
				inner.Groups = append(inner.Groups, g)
			}
		}
	}
	u.inside[p.Name], u.outside[p.Name] = inner, outer
	return nil
}

// mapID maps an inside ID to a host ID like userns.IDs.Add, but never to root.
func mapID(m *userns.IDs, inside, host int) (int, bool) {
	switch {
	case os.Geteuid() != 0: // the user is 0 in its outer namespace, which has one extra ID for root inside
		inside, ok := m.Add(inside, 0)
		if inside != 0 {
			m.Add(0, userns.Size)
		}
		return inside, ok
	case host == 0:
		return inside, true
	}
	return m.Add(inside, host)
}

// configureUsers sets the users in a run's container setup.
func (l *launchedTask) configureUsers(setup *container.Setup, p *task.Process) error {
	u, err := l.privateUsers()
	if err != nil {
		return err
	}
	if l.sandboxPending { // no ID range was available when the task started
		if err := l.makeSandbox(); err != nil {
			return err
		}
	}
	inner := u.inside[p.Name]
	setup.Users = &u.Users
	setup.UID = inner.UID
	setup.GID = inner.GID
	setup.Groups = inner.Groups
	if !sandbox.UsesImageUser(&l.Task, *p) {
		return nil
	}
	// The image does not know the name of the task's user. Also, an entry point that starts as
	// root often switches to a user who cannot enter the sandbox.
	home := l.Images[l.Task.ImageOf(*p)].Home
	setup.Env = slices.DeleteFunc(slices.Clone(setup.Env), func(e string) bool {
		name, _, _ := strings.Cut(e, "=")
		if _, overridden := p.Env[name]; overridden {
			return false
		}
		switch name {
		case "USER", "LOGNAME":
			return true
		case "TMPDIR":
			return inner.UID == 0
		case "HOME":
			return home != ""
		}
		return false
	})
	if _, overridden := p.Env["HOME"]; !overridden && home != "" {
		setup.Env = append(setup.Env, "HOME="+home)
	}
	return nil
}
