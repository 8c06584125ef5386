package sandbox

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"os/user"
	"slices"
	"strconv"
	"strings"

	"github.com/dewarhq/dewar/sandbox/nss"
)

// User is the user that a process runs as.
type User struct {
	Name   string `json:"name"`
	Group  string `json:"group,omitempty"` // explicit primary group; empty for the user's default
	UID    int    `json:"uid"`
	GID    int    `json:"gid"`
	Groups []int  `json:"groups"` // supplementary groups, to be set by the shim
}

// String returns the user in the form that LookupUser accepts.
func (u User) String() string {
	if u.Group == "" {
		return u.Name
	}
	return u.Name + ":" + u.Group
}

// LookupUser finds a user by name, falling back to a numeric uid. An empty name means the caller. A
// non-root caller can change neither user nor groups, so it can look up only itself, with its
// current groups. Otherwise the groups come only from /etc/group; to start a process, use
// ResolveUser.
//
// In the form "user:group", the group (a name or gid) replaces the user's primary group,
// supplementary groups are kept, and a numeric uid need not be in the user database.
func LookupUser(name string) (User, error) {
	name, group, hasGroup := strings.Cut(name, ":")
	u, err := lookupUser(name, hasGroup)
	if err != nil || !hasGroup {
		return u, err
	}
	gid, err := lookupGID(group)
	if err != nil {
		return User{}, err
	}
	if os.Geteuid() != 0 && gid != u.GID {
		return User{}, fmt.Errorf("run with group %s (gid %d): changing the group requires root (current gid: %d)", group, gid, u.GID)
	}
	u.Groups = append(slices.DeleteFunc(u.Groups, func(g int) bool { return g == u.GID }), gid)
	slices.Sort(u.Groups)
	u.Group, u.GID, u.Groups = group, gid, slices.Compact(u.Groups)
	return u, nil
}

// CanonicalUser checks a user like LookupUser, and returns the name that a launch records. That name
// selects the task's secrets. "UID:GROUP" works without a directory, so it takes no name from one.
func CanonicalUser(name string) (string, error) {
	u, err := LookupUser(name)
	if err != nil {
		return "", err
	}
	if uid := strconv.Itoa(u.UID); strings.HasPrefix(name, uid+":") {
		if _, err := user.LookupId(uid); err != nil {
			return name, nil
		}
	}
	return u.String(), nil
}

// lookupGID resolves a group name or number. A number need not be in the group database.
func lookupGID(name string) (int, error) {
	gid, err := nss.LookupGID(name)
	switch {
	case errors.Is(err, nss.ErrNotFound):
		return 0, fmt.Errorf("unknown group %q: not found in this host's group database", name)
	case err != nil:
		return 0, fmt.Errorf("look up group %s: %w", name, err)
	}
	return gid, nil
}

// lookupUser resolves a user. If allowUnknownUID is set, a numeric uid need not be in the user
// database.
func lookupUser(name string, allowUnknownUID bool) (User, error) {
	if os.Geteuid() != 0 {
		return lookupSelf(name)
	}
	account, err := findAccount(name, 0, allowUnknownUID)
	if err != nil {
		return User{}, err
	}
	uid, gid, err := parseIDs(account)
	if err != nil {
		return User{}, err
	}
	groups, err := lookupGroupIDs(account)
	if err != nil {
		return User{}, err
	}
	return User{Name: account.Username, UID: uid, GID: gid, Groups: groups}, nil
}

func lookupSelf(name string) (User, error) {
	self := os.Geteuid()
	account, err := findAccount(name, self, false)
	if err != nil {
		return User{}, err
	}
	if account.Uid != strconv.Itoa(self) {
		return User{}, fmt.Errorf("run as user %s (uid %s): switching users requires root (current uid: %d)", account.Username, account.Uid, self)
	}
	groups, err := os.Getgroups()
	if err != nil {
		return User{}, fmt.Errorf("get the groups of uid %d: %w", self, err)
	}
	return User{Name: account.Username, UID: self, GID: os.Getegid(), Groups: groups}, nil
}

// findAccount searches the user database. The caller's own uid need not be there, because
// containers often run with a uid that has no name.
func findAccount(name string, self int, allowUnknownUID bool) (*user.User, error) {
	selfUID := strconv.Itoa(self)
	if name == "" {
		name = selfUID
	}
	account, err := nss.LookupUser(name)
	_, parseErr := strconv.ParseUint(name, 10, 32)
	isUID := parseErr == nil
	isMissing := errors.Is(err, nss.ErrNotFound) || errors.As(err, new(*nss.UnavailableError))
	switch {
	case err == nil:
		return account, nil
	case isMissing && isUID && (name == selfUID || allowUnknownUID):
		return &user.User{Uid: name, Gid: strconv.Itoa(os.Getegid()), Username: name}, nil
	case !errors.Is(err, nss.ErrNotFound):
		return nil, fmt.Errorf("look up user %s: %w", name, err)
	case isUID:
		return nil, fmt.Errorf("unknown user %s: uid not found in this host's user database; specify a group as well: %[1]s:GROUP", name)
	}
	return nil, fmt.Errorf("unknown user %s: not found in this host's user database", name)
}

func parseIDs(account *user.User) (uid, gid int, err error) {
	if uid, err = strconv.Atoi(account.Uid); err == nil {
		gid, err = strconv.Atoi(account.Gid)
	}
	if err != nil {
		return 0, 0, fmt.Errorf("read uid %q and gid %q of user %s: %w", account.Uid, account.Gid, account.Username, err)
	}
	return uid, gid, nil
}

func lookupGroupIDs(account *user.User) ([]int, error) {
	ids, err := account.GroupIds()
	if errors.Is(err, fs.ErrNotExist) { // minimal images have no /etc/group
		ids = []string{account.Gid}
	} else if err != nil {
		return nil, fmt.Errorf("look up the groups of user %s: %w", account.Username, err)
	}
	groups := make([]int, 0, len(ids))
	for _, id := range ids {
		gid, err := strconv.Atoi(id)
		if err != nil {
			return nil, fmt.Errorf("read group %q of user %s: %w", id, account.Username, err)
		}
		groups = append(groups, gid)
	}
	slices.Sort(groups)
	return slices.Compact(groups), nil
}
