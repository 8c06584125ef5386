package sandbox

import (
	"cmp"
	"encoding/json"
	"fmt"
	"os"
	"slices"
	"strings"
	"time"

	"golang.org/x/sys/unix"

	"github.com/dewarhq/dewar/internal/safefile"
	"github.com/dewarhq/dewar/sandbox/userns"
	"github.com/dewarhq/dewar/task"
)

// If a task with private users runs for an ordinary user, one user of its images is mapped to that
// user, also on disk. Mapping another one hands it the files of the first, and hides the files that it
// has written under its own ID. So the choice must follow the volumes, not the order of the task file.
//
// Users of images have the form "uid:gid".

const imageRoot = "0:0"

// usersAttribute is the extended attribute of a volume's directory that holds its usersRecord. Unlike
// a file, it does not disturb a database. A task can change it, but only to choose among its own IDs.
const usersAttribute = "user.dewar.users"

// usersRecord describes the tasks that have used a volume.
type usersRecord struct {
	Mapped string   `json:"mapped"` // the user that the last task mapped
	Owner  string   `json:"owner"`  // the user that should be mapped if a task has it
	Users  []string `json:"users"`  // all users of the last task that had Owner
}

// UsesImageUser reports whether a process runs as the user specified by its image.
func UsesImageUser(t *task.Task, p task.Process) bool {
	return t.ImageOf(p) != "" && p.User == "" && t.User == ""
}

// imageUsers returns the users that the task and its processes get from their images, in that order.
func imageUsers(l *task.Launch) (users []string) {
	for _, p := range slices.Concat([]task.Process{{}}, l.Task.Processes) {
		user := cmp.Or(l.Images[l.Task.ImageOf(p)].User, imageRoot)
		if UsesImageUser(&l.Task, p) && !slices.Contains(users, user) {
			users = append(users, user)
		}
	}
	return users
}

// MappedUser returns the user of an image that represents the task's user, or "" if there is none.
func MappedUser(l *task.Launch) string { return cmp.Or(l.MappedUser, cmp.Or(imageUsers(l)...)) }

// mappedHostUID returns the UID to which MappedUser is mapped, or 0 if it is not.
func mappedHostUID(l *task.Launch) int {
	if MappedUser(l) == "" || !l.Task.PrivateUsers() {
		return 0
	}
	host, _ := LookupUser(l.User) // an unknown user cannot start the task
	return host.UID
}

func uidOf(user string) string {
	uid, _, _ := strings.Cut(user, ":")
	return uid
}

func isRoot(user string) bool { return uidOf(user) == "0" }

// findUser returns the first of users that has the UID of user, or "".
func findUser(users []string, user string) string {
	if i := slices.IndexFunc(users, func(u string) bool { return uidOf(u) == uidOf(user) }); i >= 0 {
		return users[i]
	}
	return ""
}

// chooseMappedUser sets l.MappedUser so that the task's volumes stay usable, and updates their records.
func chooseMappedUser(dir task.Dir, l *task.Launch) error {
	users := imageUsers(l)
	hostUID := mappedHostUID(l)
	if hostUID == 0 {
		return nil
	}
	var chosen usersRecord
	var requiredBy string
	for _, s := range l.Task.Storage {
		volume := VolumePath(dir, s)
		if empty, err := isEmptyVolume(volume); empty || err != nil { // the supervisor reports the error
			continue
		}
		next, required := readVolumeUsers(volume, hostUID).choose(l, users)
		switch {
		case required && requiredBy != "" && next.Mapped != chosen.Mapped:
			return fmt.Errorf("storage %s was written by a task whose image had the user %s, and storage %s by one with %s, so they cannot be used together; back up one of them with its previous task file, and restore it into a new storage entry",
				requiredBy, chosen.Mapped, s.Name, next.Mapped)
		case required:
			requiredBy = s.Name
			chosen = next
		case chosen.Mapped == "":
			chosen = next
		}
	}
	if chosen.Mapped == "" {
		chosen = usersRecord{Mapped: users[0], Owner: users[0], Users: users}
	}
	if chosen.Mapped != MappedUser(l) { // otherwise an older supervisor can continue the task
		l.MappedUser = chosen.Mapped
	}
	chosen.write(dir, l, 0)
	return nil
}

// RecordUsers gives records to the volumes of a task that an earlier release has launched.
func RecordUsers(dir task.Dir, l *task.Launch) {
	if l.MappedUser == "" && mappedHostUID(l) != 0 {
		user := MappedUser(l)
		usersRecord{Mapped: user, Owner: user, Users: imageUsers(l)}.write(dir, l, unix.XATTR_CREATE)
	}
}

// write ignores errors, because a task must also start on a disk that is full or has no attributes.
func (r usersRecord) write(dir task.Dir, l *task.Launch, flags int) {
	data, _ := json.Marshal(r)
	for _, s := range l.Task.Storage {
		_ = unix.Setxattr(VolumePath(dir, s), usersAttribute, data, flags)
	}
}

// volumeUsers is what a volume shows of its users.
type volumeUsers struct {
	usersRecord                      // zero if it has none
	singleImage bool                 // its mode is the one for a task with one image
	mappedWrote time.Time            // the last change to a file of the mapped user; zero if there is none
	othersWrote map[string]time.Time // the same for the other users, by UID
}

func readVolumeUsers(volume string, hostUID int) volumeUsers {
	v := volumeUsers{othersWrote: map[string]time.Time{}}
	data := make([]byte, 4096)
	if n, err := unix.Getxattr(volume, usersAttribute, data); err == nil {
		_ = json.Unmarshal(data[:n], &v.usersRecord) // a damaged record counts as none
	}
	wrote := userns.SampleOwners(volume)
	v.mappedWrote = wrote[hostUID]
	if info, err := os.Stat(volume); err == nil {
		v.singleImage = info.Mode().Perm() == 0o700
		if len(wrote) == 0 { // an unprivileged caller cannot read it
			wrote[safefile.Owner(info)] = info.ModTime()
		}
	}
	insideID := userns.VolumeIDs(hostUID)
	for owner, at := range wrote {
		if uid, ok := insideID(owner); ok {
			v.othersWrote[fmt.Sprint(uid)] = at
		}
	}
	return v
}

// choose returns the volume's record for a new task, and whether a process would lose its files if
// the task mapped another user.
func (v volumeUsers) choose(l *task.Launch, users []string) (next usersRecord, required bool) {
	user, permanent := v.chooseOwner(l, users)
	next = v.usersRecord
	next.Mapped = user
	if permanent {
		next.Owner = user
		next.Users = users
	}
	if uidOf(user) == uidOf(v.Mapped) {
		return next, !isRoot(user) && !v.mappedWrote.IsZero()
	}
	// A user keeps the files that it wrote under its own ID. Without a record, older ones may be left
	// over from before it was mapped.
	wrote, hasFiles := v.othersWrote[uidOf(user)]
	if hasFiles && (v.Mapped != "" || !wrote.Before(v.mappedWrote)) {
		next.Mapped = cmp.Or(v.Mapped, imageRoot)
		return next, !isRoot(user)
	}
	return next, false
}

// chooseOwner returns who should get the files of the mapped user. Root can use them anyway, so the
// others come first. permanent is false if the owner is only absent, as during maintenance.
func (v volumeUsers) chooseOwner(l *task.Launch, users []string) (user string, permanent bool) {
	ordinary := slices.DeleteFunc(slices.Clone(users), isRoot)
	_, rootWrote := v.othersWrote["0"]
	droppedRoot := len(v.othersWrote) > 0 && !rootWrote
	owner := findUser(users, v.Owner)
	switch {
	case l.Task.Image != "" && !isRoot(users[0]): // the task file has chosen
		return users[0], true
	case owner != "" && (!isRoot(owner) || droppedRoot):
		return owner, true
	case v.Owner == "" && v.singleImage && !droppedRoot && l.Task.Image == "" && !l.Task.Processes[0].Daemon:
		// An earlier release created the volume, and the first process may have been added since.
		return cmp.Or(cmp.Or(ordinary...), users[0]), true
	case v.Owner == "" || isRoot(v.Owner):
		return users[0], true
	}
	for _, u := range ordinary {
		if findUser(v.Users, u) == "" { // the owner's image has changed its USER
			return u, true
		}
	}
	return users[0], false
}
