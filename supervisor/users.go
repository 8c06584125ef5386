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

// privateUsers says who the processes of a task with "users: private" are. It follows from
// the launch and the task's range, so each supervisor finds the same.
type privateUsers struct {
	container.Users
	pool            userns.Pool             // empty for an ordinary user
	inside, outside map[string]sandbox.User // by process; "" is the task, which owns the sandbox
}

// privateUsers returns the users of the task, and claims a range if it has none.
func (l *launched) privateUsers() (*privateUsers, error) {
	if l.private != nil {
		return l.private, nil
	}
	u := &privateUsers{inside: map[string]sandbox.User{}, outside: map[string]sandbox.User{}}
	owner, err := l.machineUser(l.User)
	if err != nil {
		return nil, err
	}
	if os.Geteuid() == 0 {
		if err := l.claimRange(u, owner); err != nil {
			return nil, err
		}
	}
	// The first user of an image stands for the task's user.
	whole := task.Process{}
	if at := slices.IndexFunc(l.Task.Processes, l.hasImagesUser); at >= 0 && l.Task.Image == "" {
		whole.Image = l.Task.Processes[at].Image
	}
	for _, p := range slices.Concat([]task.Process{whole}, l.Task.Processes) {
		if err := l.addUser(u, p); err != nil {
			return nil, err
		}
	}
	l.private = u
	return u, nil
}

// hasImagesUser reports whether a process runs as the user that its image names.
func (l *launched) hasImagesUser(p task.Process) bool {
	return l.Task.ImageOf(p) != "" && p.User == "" && l.Task.User == ""
}

func (l *launched) claimRange(u *privateUsers, owner sandbox.User) error {
	c, err := userns.Claimed(string(l.dir))
	if err == nil {
		err = c.Renew(string(l.dir))
	} else if errors.Is(err, fs.ErrNotExist) {
		c, err = l.newRange()
	}
	if err != nil {
		return err
	}
	u.pool, u.Map, u.MapLayers = c.Pool, userns.Range(c.First), !c.Shared()
	if owner.UID != 0 {
		u.OnDisk = c.Pool.OnDisk(owner.UID)
	}
	return nil
}

func (l *launched) newRange() (userns.Claim, error) {
	pool, err := userns.MachinePool()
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

// addUser finds who a process is inside and outside. Users of the machine keep their
// numbers inside, but for the task's own, who is the image's.
func (l *launched) addUser(u *privateUsers, p task.Process) error {
	who, err := l.machineUser(cmp.Or(p.User, l.User))
	if err != nil {
		return err
	}
	if err := u.pool.CheckForeign(append([]int{who.UID, who.GID}, who.Groups...)...); err != nil {
		return fmt.Errorf("map user %s: %w", who, err)
	}
	in := sandbox.User{UID: who.UID, GID: who.GID}
	if l.hasImagesUser(p) {
		ids := cmp.Or(l.Images[l.Task.ImageOf(p)].User, "0:0")
		if _, err := fmt.Sscanf(ids, "%d:%d", &in.UID, &in.GID); err != nil {
			return fmt.Errorf("read the user %q of the image %s: %w", ids, l.Task.ImageOf(p), err)
		}
	}
	if p.Name == "" || !l.hasImagesUser(p) {
		var okUser, okGroup bool
		in.UID, okUser = mapID(&u.UIDs, in.UID, who.UID)
		in.GID, okGroup = mapID(&u.GIDs, in.GID, who.GID)
		if !okUser || !okGroup {
			return fmt.Errorf("user %s of process %s has a number of the image's user, who stands for %s: name another user, or none", who, task.Quote(p.Name), l.User)
		}
	}
	uid, okUser := u.UIDs.Outside(in.UID)
	gid, okGroup := u.GIDs.Outside(in.GID)
	if !okUser || !okGroup {
		return fmt.Errorf("the image's user is %d:%d, and a task has only the ids below %d: name a user for the task", in.UID, in.GID, userns.Size)
	}
	if os.Geteuid() == 0 { // an ordinary user's supervisor can only be itself, and cannot map its other groups
		groups := who.Groups
		if uid != who.UID {
			groups = nil
		}
		who.UID, who.GID, who.Groups = uid, gid, nil
		for _, g := range groups {
			if inside, ok := mapID(&u.GIDs, g, g); ok && g != 0 {
				in.Groups, who.Groups = append(in.Groups, inside), append(who.Groups, g)
			}
		}
	}
	if l.hasImagesUser(p) {
		for _, g := range l.Images[l.Task.ImageOf(p)].Groups {
			if g >= 0 && g < userns.Size && g != in.GID && !slices.Contains(in.Groups, g) {
				in.Groups = append(in.Groups, g)
			}
		}
	}
	u.inside[p.Name], u.outside[p.Name] = in, who
	return nil
}

// mapID maps an id inside to one of the machine, as userns.IDs.Add does, but never to root.
func mapID(m *userns.IDs, inside, machine int) (int, bool) {
	switch {
	case os.Geteuid() != 0: // the user is 0 in its outer namespace, which has one more id for root inside
		inside, ok := m.Add(inside, 0)
		if inside != 0 {
			m.Add(0, userns.Size)
		}
		return inside, ok
	case machine == 0:
		return inside, true
	}
	return m.Add(inside, machine)
}

// describeUsers sets the users of a run's isolation.
func (l *launched) describeUsers(w *container.Setup, p *task.Process) error {
	u, err := l.privateUsers()
	if err != nil {
		return err
	}
	if l.noSandbox { // there was no range when the task began
		if err := l.makeSandbox(); err != nil {
			return err
		}
	}
	in := u.inside[p.Name]
	w.Users, w.UID, w.GID, w.Groups = &u.Users, in.UID, in.GID, in.Groups
	if !l.hasImagesUser(*p) {
		return nil
	}
	// The image does not know the name of the task's user. And an entry point that begins
	// as root often goes on as another user, who cannot enter the sandbox.
	home := l.Images[l.Task.ImageOf(*p)].Home
	w.Env = slices.DeleteFunc(slices.Clone(w.Env), func(e string) bool {
		name, _, _ := strings.Cut(e, "=")
		_, own := p.Env[name]
		return !own && (name == "USER" || name == "LOGNAME" || name == "TMPDIR" && in.UID == 0 || name == "HOME" && home != "")
	})
	if _, own := p.Env["HOME"]; !own && home != "" {
		w.Env = append(w.Env, "HOME="+home)
	}
	return nil
}
