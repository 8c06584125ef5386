//go:build linux

package pull

import (
	"cmp"
	"fmt"
	"math"
	"slices"
	"strconv"
	"strings"
)

// Images often get their accounts from an echo in a Dockerfile, so lines are read leniently.
// Package moby/sys/user would skip a line whose ID is empty or above math.MaxInt32, and the image
// could not be pulled.

// accountEntry holds the fields of a line of an image's /etc/passwd or /etc/group. Missing fields
// are empty.
type accountEntry [homeField + 1]string

// Indexes of an accountEntry.
const (
	nameField    = 0
	idField      = 2
	gidField     = 3 // of a user
	membersField = 3 // of a group
	homeField    = 5 // of a user
)

// number returns the value of a field, or 0 if the field is not a number.
func (e accountEntry) number(field int) int {
	n, err := strconv.Atoi(e[field])
	if err != nil {
		return 0
	}
	return n
}

// accountFile is an image's /etc/passwd or /etc/group.
type accountFile struct {
	name    string // "passwd" or "group"
	entries []accountEntry
}

func parseAccountFile(name, text string) accountFile {
	file := accountFile{name: name}
	for line := range strings.Lines(text) {
		line = strings.TrimSpace(line)
		if line == "" || line[0] == '#' {
			continue
		}
		var entry accountEntry
		copy(entry[:], strings.SplitN(line, ":", len(entry)+1))
		file.entries = append(file.entries, entry)
	}
	return file
}

// find returns the first entry for key, which is an ID if it is a number, and otherwise a name.
// An ID that the file does not list gets an entry whose other fields are empty.
func (f accountFile) find(key string) (accountEntry, error) {
	id, err := strconv.Atoi(key)
	isID := err == nil
	for _, entry := range f.entries {
		if (isID && entry.number(idField) == id) || (!isID && entry[nameField] == key) {
			return entry, nil
		}
	}
	if !isID {
		return accountEntry{}, fmt.Errorf("no matching entries in %s file", f.name)
	}
	if id < 0 || id > math.MaxInt32 {
		return accountEntry{}, fmt.Errorf("uids and gids must be in range 0-%d", math.MaxInt32)
	}
	return accountEntry{idField: key}, nil
}

// account is the identity with which an image's processes run.
type account struct {
	uid, gid int
	groups   []int // supplementary
	home     string
}

// lookupAccount resolves an image's "user" or "user:group". The default user is root. As the OCI
// image specification requires, an explicit group replaces all of the user's groups.
func lookupAccount(spec string, users, groups accountFile) (account, error) {
	keys := strings.Split(spec, ":")
	user, err := users.find(cmp.Or(keys[0], "0"))
	if err != nil {
		return account{}, fmt.Errorf("unable to find user %s: %w", keys[0], err)
	}
	a := account{uid: user.number(idField), gid: user.number(gidField), home: user[homeField]}
	if len(keys) > 1 && keys[1] != "" {
		group, err := groups.find(keys[1])
		if err != nil {
			return account{}, fmt.Errorf("unable to find group %s: %w", keys[1], err)
		}
		a.gid = group.number(idField)
		return a, nil
	}
	for _, group := range groups.entries {
		members := strings.Split(group[membersField], ",")
		if user[nameField] != "" && slices.Contains(members, user[nameField]) {
			a.groups = append(a.groups, group.number(idField))
		}
	}
	return a, nil
}
