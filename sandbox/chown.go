package sandbox

import (
	"io/fs"
	"os"
	"syscall"

	"github.com/dewarhq/dewar/sandbox/mounts"
)

// chownTree makes owner, who has had no access yet, the owner of everything in the sandbox. It
// neither follows symlinks nor enters mounts.
func chownTree(root *os.Root, owner User) error {
	if os.Geteuid() == owner.UID {
		return nil
	}
	top, err := root.Lstat(dirName)
	if err != nil {
		return err
	}
	device := top.Sys().(*syscall.Stat_t).Dev
	links := map[uint64]uint64{}
	return mounts.Walk(root, dirName, func(path string, info fs.FileInfo) error {
		return chownEntry(root, path, info, owner, device, links)
	})
}

// chownEntry changes the owner of one file. It skips what is on another device. A file with
// multiple hard links is changed only when all of them were found in the sandbox, because a link
// elsewhere may belong to another user. links counts those found so far, by inode.
func chownEntry(root *os.Root, path string, info fs.FileInfo, owner User, device uint64, links map[uint64]uint64) error {
	switch stat := info.Sys().(*syscall.Stat_t); {
	case stat.Dev != device && info.IsDir():
		return fs.SkipDir
	case stat.Dev != device:
		return nil
	case !info.IsDir() && stat.Nlink > 1:
		links[stat.Ino]++
		if links[stat.Ino] < uint64(stat.Nlink) {
			return nil
		}
	}
	return root.Lchown(path, owner.UID, owner.GID)
}
