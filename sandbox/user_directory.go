package sandbox

import (
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"os/user"
	"slices"
	"strconv"

	"github.com/dewarhq/dewar/internal/safefile"
	"github.com/dewarhq/dewar/sandbox/nss"
	"github.com/dewarhq/dewar/task"
)

// ResolvedUser is a user with the groups from all of the host's sources.
type ResolvedUser struct {
	User

	// Unavailable lists the sources that could not be searched, whose groups are missing.
	Unavailable []string `json:"unavailable,omitempty"`
}

// ResolveUser is LookupUser with the groups from the host's directories, which can take seconds.
// previous is an earlier result for the same name, or nil. It replaces what an outage hides.
func ResolveUser(name string, previous *ResolvedUser) (ResolvedUser, error) {
	u, err := LookupUser(name)
	if outage, ok := errors.AsType[*nss.UnavailableError](err); ok && previous.covers(outage.Sources) {
		return *previous, nil
	}
	if err != nil || os.Geteuid() != 0 {
		return ResolvedUser{User: u}, err
	}
	groups, unavailable := nss.Groups(u.Name)
	if previous.covers(unavailable) {
		groups = append(groups, slices.DeleteFunc(slices.Clone(previous.Groups), IsLocalGroup)...)
		unavailable = previous.Unavailable
	}
	u.Groups = slices.Compact(slices.Sorted(slices.Values(append(u.Groups, groups...))))
	return ResolvedUser{User: u, Unavailable: unavailable}, nil
}

// lookupTaskUser is LookupUser for a user of the task in dir. During an outage, it returns what the
// task's supervisor has stored.
func lookupTaskUser(dir task.Dir, name string) (User, error) {
	u, err := LookupUser(name)
	if !errors.As(err, new(*nss.UnavailableError)) {
		return u, err
	}
	saved, readErr := ReadUsers(dir)
	if saved[name] == nil {
		return User{}, errors.Join(err, readErr)
	}
	return saved[name].User, nil
}

// covers reports whether u has the data of one of the unavailable sources. A source that has never
// worked is not an outage, or it would keep the groups alive that another source has revoked.
func (u *ResolvedUser) covers(unavailable []string) bool {
	return u != nil && slices.ContainsFunc(unavailable, func(source string) bool { return !slices.Contains(u.Unavailable, source) })
}

// IsLocalGroup reports whether /etc/group has a group.
func IsLocalGroup(gid int) bool {
	_, err := user.LookupGroupId(strconv.Itoa(gid))
	return err == nil
}

// ReadUsers returns what WriteUsers has stored, or nil.
func ReadUsers(dir task.Dir) (users map[string]*ResolvedUser, err error) {
	content, _, err := safefile.Read(string(dir), dir.Users(), maxStateFileSize)
	if errors.Is(err, fs.ErrNotExist) {
		return nil, nil
	}
	if err == nil {
		err = json.Unmarshal(content, &users)
	}
	if err != nil {
		return nil, fmt.Errorf("read the IDs of the task's users: %w", err)
	}
	return users, nil
}

// WriteUsers stores a task's users, by the names that the task uses, for an outage of the directory.
func WriteUsers(dir task.Dir, users map[string]*ResolvedUser, durability safefile.Durability) error {
	content, err := json.Marshal(users)
	if err == nil {
		err = safefile.Replace(dir.Users(), append(content, '\n'), 0o640, durability)
	}
	if err != nil {
		return fmt.Errorf("write the IDs of the task's users: %w", err)
	}
	return nil
}
