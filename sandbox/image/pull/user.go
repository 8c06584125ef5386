//go:build linux

package pull

import (
	"errors"
	"fmt"
	"io/fs"
	"path"
	"strconv"
	"strings"

	"github.com/dewarhq/dewar/sandbox/image"
	"github.com/dewarhq/dewar/sandbox/userns"
)

// resolveUser sets an image's user, groups and home directory from its /etc/passwd and
// /etc/group. An image that specifies no user runs as root.
func resolveUser(i *image.Image, p *image.Pull, name string) error {
	users, err := readAccountFile(p, "passwd")
	if err != nil {
		return err
	}
	groups, err := readAccountFile(p, "group")
	if err != nil {
		return err
	}
	found, err := lookupAccount(name, users, groups)
	if err != nil {
		return err
	}
	if name != "" {
		i.User = fmt.Sprintf("%d:%d", found.uid, found.gid)
	}
	i.Groups = found.groups
	if home := path.Join("/", found.home); home != "/" && p.HasDir(home) {
		i.Home = home
	}
	return nil
}

// readAccountFile reads a file in an image's /etc. A missing file has no entries.
func readAccountFile(p *image.Pull, name string) (accountFile, error) {
	f, err := p.Open("/etc/" + name)
	if errors.Is(err, fs.ErrNotExist) {
		return accountFile{name: name}, nil
	}
	if err != nil {
		return accountFile{}, err
	}
	defer f.Close()
	data, err := readUserFile("/etc/"+name, f)
	if err != nil {
		return accountFile{}, err
	}
	return parseAccountFile(name, string(data)), nil
}

// largeIDs returns the numeric IDs in "user:group" that are outside a task's ID range.
func largeIDs(user string) (ids []int) {
	for part := range strings.SplitSeq(user, ":") {
		if id, err := strconv.Atoi(part); err == nil && id >= userns.Size {
			ids = append(ids, id)
		}
	}
	return ids
}
