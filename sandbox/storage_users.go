package sandbox

import (
	"cmp"
	"encoding/json"
	"fmt"
	"os"
	"slices"

	"golang.org/x/sys/unix"

	"github.com/dewarhq/dewar/internal/safefile"
	"github.com/dewarhq/dewar/sandbox/userns"
	"github.com/dewarhq/dewar/task"
)

// A volume stays with its user. The task file, the volume's record and the owners of its files
// identify that user, and are the only inputs of this file.
//
// If a task with private users runs for an ordinary user, one user of its images is mapped to that
// user, also on disk. Mapping another one hands it the files of the first, and hides the files that it
// has written under its own ID. Users of images have the form "uid:gid".
//
// The mapping follows the volume's record, so that editing a task's images requires no recursive
// chown.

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
func mappedHostUID(dir task.Dir, l *task.Launch) int {
	if MappedUser(l) == "" || !l.Task.PrivateUsers() {
		return 0
	}
	host, _ := lookupTaskUser(dir, l.User) // an unknown user cannot start the task
	return host.UID
}

// uidOf returns the UID of a user, or -1 for "".
func uidOf(user string) int {
	uid := -1
	_, _ = fmt.Sscanf(user, "%d", &uid)
	return uid
}

func isRoot(user string) bool { return uidOf(user) == 0 }

// findUser returns the first of users that has the UID of user, or "".
func findUser(users []string, user string) string {
	if i := slices.IndexFunc(users, func(u string) bool { return uidOf(u) == uidOf(user) }); i >= 0 {
		return users[i]
	}
	return ""
}

// chooseMappedUser sets l.MappedUser so that the task's volumes stay usable, and updates their records.
//
// It fails if two volumes require different mapped users.
func chooseMappedUser(dir task.Dir, l *task.Launch) error {
	if mappedHostUID(dir, l) == 0 {
		return nil
	}
	chosen, _ := volume{}.nextRecord(l)
	var requiredBy string
	for _, s := range slices.Backward(l.Task.Storage) { // the first one has priority
		v := readVolume(dir, s, l)
		next, required := v.nextRecord(l)
		switch {
		case required && requiredBy != "" && next.Mapped != chosen.Mapped:
			return fmt.Errorf("storage %s was written by a task whose image had the user %s, and storage %s by one with %s, so they cannot be used together; back up one of them with its previous task file, and restore it into a new storage entry",
				s.Name, next.Mapped, requiredBy, chosen.Mapped)
		case required:
			requiredBy = s.Name
			chosen = next
		case requiredBy == "" && len(v.files) > 0:
			chosen = next
		}
	}
	if chosen.Mapped != MappedUser(l) {
		l.MappedUser = chosen.Mapped
	}
	chosen.write(dir, l, 0)
	return nil
}

// RecordUsers gives records to the volumes of a task that an earlier release has launched.
func RecordUsers(dir task.Dir, l *task.Launch) {
	if l.MappedUser == "" && mappedHostUID(dir, l) != 0 {
		record, _ := volume{}.nextRecord(l)
		record.write(dir, l, unix.XATTR_CREATE)
	}
}

// RestoreUsers updates the records of the volumes of a task that starts again. They may describe a
// task that has run in between, but this one keeps its mapped user.
func RestoreUsers(dir task.Dir, l *task.Launch) {
	if len(l.Task.Storage) == 0 || mappedHostUID(dir, l) == 0 {
		return
	}
	mapped := MappedUser(l)
	record, _ := readVolume(dir, l.Task.Storage[0], l).nextRecord(l)
	if uidOf(record.Mapped) != uidOf(mapped) {
		record = usersRecord{Mapped: mapped, Owner: mapped, Users: imageUsers(l)}
	}
	record.write(dir, l, 0)
}

// write ignores errors, because a task must also start on a disk that is full or has no attributes.
func (r usersRecord) write(dir task.Dir, l *task.Launch, flags int) {
	data, _ := json.Marshal(r)
	for _, s := range l.Task.Storage {
		_ = unix.Setxattr(VolumePath(dir, s), usersAttribute, data, flags)
	}
}

// volume is what a volume shows of its users. UIDs are converted by userns.VolumeIDs.
type volume struct {
	usersRecord              // zero if it has none
	hostUID     int          // see mappedHostUID
	dirOwner    int          // the UID of its directory
	chowned     bool         // a task has chosen dirOwner
	files       map[int]bool // the UIDs that have files in it
}

func readVolume(dir task.Dir, s task.Storage, l *task.Launch) (v volume) {
	path := VolumePath(dir, s)
	info, err := os.Stat(path)
	if err != nil { // the supervisor reports it
		return v
	}
	v.hostUID = mappedHostUID(dir, l)
	insideID := userns.VolumeIDs(v.hostUID)
	v.dirOwner = insideID(safefile.Owner(info))
	given, recorded := userns.RecordedOwner(path)
	v.chowned = recorded && given != v.dirOwner
	// An unprivileged caller takes the directory back from a subordinate ID, unless the task's root can enter it.
	if os.Geteuid() != 0 && !isRoot(MappedUser(l)) && unix.Access(path, unix.R_OK) == unix.EACCES {
		_ = userns.RunOuter(nil, nil, "/bin/chown", "0:0", "--", path) // fails for any other owner
	}
	v.files = map[int]bool{}
	for uid := range userns.SampleOwners(path) {
		v.files[insideID(uid)] = true
	}
	data := make([]byte, 4096)
	if n, err := unix.Getxattr(path, usersAttribute, data); err == nil {
		_ = json.Unmarshal(data[:n], &v.usersRecord) // a damaged record counts as none
	}
	return v
}

// nextRecord returns the volume's record for a new task, and whether a process would lose its files if
// the task mapped another user.
//
// A task-level image whose user is not root always decides. Otherwise the recorded owner stays, so
// that a sidecar does not get its files. If that owner is gone, the first new user other than root
// replaces it, on the assumption that the image has changed its USER. The first image's user gets
// the files if there is no record, or if the owner is root and no other user has files. Running
// the previous task file once restores a missing record.
func (v volume) nextRecord(l *task.Launch) (next usersRecord, required bool) {
	users := imageUsers(l)
	owner := findUser(users, v.Owner)
	newUser := slices.IndexFunc(users, func(u string) bool { return !isRoot(u) && findUser(v.Users, u) == "" })
	droppedRoot := !v.files[0] && (len(v.files) > 1 || !v.files[userns.HostUser])
	next = usersRecord{Owner: users[0], Users: users}
	switch {
	case l.Task.Image != "" && !isRoot(users[0]): // the task file has chosen
	case owner != "" && (!isRoot(owner) || droppedRoot):
		next.Owner = owner
	case v.Owner == "" || isRoot(v.Owner): // root can use the files anyway
	case newUser >= 0: // the owner's image has changed its USER
		next.Owner = users[newUser]
	default: // the owner is only absent, as during maintenance
		next = v.usersRecord
	}
	next.Mapped = cmp.Or(findUser(users, next.Owner), users[0])
	uid := uidOf(next.Mapped)
	if uid == uidOf(v.Mapped) {
		return next, uid != 0 && v.files[userns.HostUser]
	}
	// A user keeps the files that it wrote under its own ID. Without a record, they may be left over
	// from before it was mapped, unless it also has the directory or no mapped user has written.
	if v.files[uid] && (v.Mapped != "" || v.dirOwner == uid || !v.files[userns.HostUser]) {
		next.Mapped = cmp.Or(v.Mapped, imageRoot)
		return next, uid != 0
	}
	return next, false
}

// directoryOwner returns the IDs on disk that the volume's directory gets when a task starts. By default
// that is the task's user, unless a process runs as the user of its image and that user is not mapped.
// Among several such users, one that has files comes first.
func (v volume) directoryOwner(dir task.Dir, l *task.Launch, s task.Storage) (User, error) {
	owner, err := lookupTaskUser(dir, cmp.Or(s.User, l.User))
	if err != nil || s.User != "" {
		return owner, err
	}
	var user string
	for _, p := range l.Task.Processes {
		next := l.Images[l.Task.ImageOf(p)].User
		runsAsNext := next != "" && l.Task.User == "" && (p.User == "" || p.User == next)
		if runsAsNext && (user == "" || (v.files[uidOf(next)] && !v.files[uidOf(user)])) {
			user = next
		}
	}
	if owner.UID == 0 || !l.Task.PrivateUsers() {
		_, _ = fmt.Sscanf(user, "%d:%d", &owner.UID, &owner.GID) // changes nothing if there is no user
	}
	return owner, nil
}

// keepsChown reports whether the directory stays with the user that a task has chosen, instead of going
// to owner. It does if that user has files in it, and owner is root, which can enter it anyway.
//
// So a server that starts as root and gives the directory to its own user need not repeat that. It
// does not apply if the storage entry has a user, if an isolated root lacks CAP_DAC_OVERRIDE, or
// on a file system without extended attributes, where a chown cannot be recognized.
func (v volume) keepsChown(l *task.Launch, s task.Storage, owner User) bool {
	goesToRoot := owner.UID == 0 || (v.hostUID != 0 && isRoot(findUser(imageUsers(l), MappedUser(l))))
	canEnter := l.Task.Isolation == nil || slices.Contains(l.Task.Isolation.CapabilitiesOf(true), "CAP_DAC_OVERRIDE")
	isKnown := v.dirOwner > 0 && (v.dirOwner < userns.Size || !l.Task.PrivateUsers())
	return v.chowned && isKnown && v.files[v.dirOwner] && s.User == "" && goesToRoot && canEnter
}

// StorageWarning returns a warning, or "", for a record that may name a sidecar, as 0.6 could write.
func StorageWarning(dir task.Dir, l *task.Launch) string {
	if l == nil || l.MappedUser == "" || l.Task.Image != "" || !isRoot(cmp.Or(imageUsers(l)...)) {
		return ""
	}
	hasFiles := func(s task.Storage) bool { return userns.SampleOwners(VolumePath(dir, s))[mappedHostUID(dir, l)] }
	if !slices.ContainsFunc(l.Task.Storage, hasFiles) {
		return ""
	}
	return fmt.Sprintf(`the task's storage belongs to user %s, although its first image runs as root; if that user runs the application, nothing is wrong, and listing its process first ends this warning; only if it runs a sidecar, stop the task, and as root run "chown -R %s DIR" and "setfattr -x %s DIR" on the directory of each volume`, l.MappedUser, l.User, usersAttribute)
}
