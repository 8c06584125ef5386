package main

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"syscall"
)

// asUserCommand is the subcommand that go test -exec runs in the user lane.
const asUserCommand = "as-user"

// laneUser is an ordinary user who runs test binaries, with temporary per-user directories.
type laneUser struct {
	UID, GID int
	Name     string
	Dir      string // the parent of the userDirs
	Lane     string
}

func (u *laneUser) setIDs(uid, gid string) (err error) {
	if u.UID, err = strconv.Atoi(uid); err != nil {
		return fmt.Errorf("parse uid: %w", err)
	}
	if u.GID, err = strconv.Atoi(gid); err != nil {
		return fmt.Errorf("parse gid: %w", err)
	}
	if u.UID == 0 {
		return errors.New("the user lane must not run as root")
	}
	return nil
}

// userDirs are the per-user directories, with their environment variables.
var userDirs = []struct{ name, variable string }{
	{"home", "HOME"},
	{"tmp", "TMPDIR"},
	{"run", "XDG_RUNTIME_DIR"},
	{"state", "XDG_STATE_HOME"},
	{"cache", "XDG_CACHE_HOME"},
	{"config", "XDG_CONFIG_HOME"},
}

func (u *laneUser) makeDirs() error {
	if err := os.Mkdir(u.Dir, 0o755); err != nil {
		return err
	}
	for _, sub := range userDirs {
		dir := filepath.Join(u.Dir, sub.name)
		if err := os.Mkdir(dir, 0o700); err != nil {
			return err
		}
		if err := os.Chown(dir, u.UID, u.GID); err != nil {
			return err
		}
	}
	return nil
}

// args returns the arguments for execAsUser.
func (u *laneUser) args() []string {
	return []string{asUserCommand, strconv.Itoa(u.UID), strconv.Itoa(u.GID), u.Name, quote(u.Dir)}
}

func (u *laneUser) environ(base []string) []string {
	set := map[string]string{"USER": u.Name, "LOGNAME": u.Name, "DEWAR_LANE": u.Lane}
	for _, sub := range userDirs {
		set[sub.variable] = filepath.Join(u.Dir, sub.name)
	}
	env := slices.DeleteFunc(slices.Clone(base), func(entry string) bool {
		name, _, _ := strings.Cut(entry, "=")
		_, overridden := set[name]
		return overridden || name == "GOCACHE" || name == "GOMODCACHE"
	})
	for name, value := range set {
		env = append(env, name+"="+value)
	}
	return env
}

// execAsUser implements "lanes as-user UID GID USER DIR BINARY ARG...". It returns only on
// failure.
func execAsUser(args []string) (int, error) {
	if len(args) < 5 {
		return 0, fmt.Errorf("got %d arguments, want at least 5", len(args))
	}
	u := laneUser{Name: args[2], Dir: args[3], Lane: userLane}
	if err := u.setIDs(args[0], args[1]); err != nil {
		return 0, err
	}
	binary := args[4]
	if err := shareBinary(binary); err != nil {
		return 0, fmt.Errorf("let %s execute %s: %w", u.Name, binary, err)
	}
	if err := syscall.Setgroups([]int{u.GID}); err != nil {
		return 0, fmt.Errorf("set groups: %w", err)
	}
	if err := syscall.Setgid(u.GID); err != nil {
		return 0, fmt.Errorf("set gid %d: %w", u.GID, err)
	}
	if err := syscall.Setuid(u.UID); err != nil {
		return 0, fmt.Errorf("set uid %d: %w", u.UID, err)
	}
	syscall.Umask(0o022)
	return 0, fmt.Errorf("execute %s: %w", binary, syscall.Exec(binary, args[4:], u.environ(os.Environ())))
}

// shareBinary lets all users execute a test binary. It changes the modes of the go command's
// temporary directory (0700) and of those inside it, but of none above.
func shareBinary(binary string) error {
	if err := os.Chmod(binary, 0o755); err != nil {
		return err
	}
	for dir := filepath.Dir(binary); strings.Contains(dir, "/go-build"); dir = filepath.Dir(dir) {
		info, err := os.Stat(dir)
		if err != nil {
			return err
		}
		if err := os.Chmod(dir, info.Mode().Perm()|0o011); err != nil {
			return err
		}
	}
	return nil
}

// isWorldReadable reports whether all users can reach dir and read its direct contents.
func isWorldReadable(dir string) bool {
	for parent := dir; ; parent = filepath.Dir(parent) {
		info, err := os.Stat(parent)
		if err != nil || info.Mode()&0o001 == 0 {
			return false
		}
		if parent == filepath.Dir(parent) {
			break
		}
	}
	entries, err := os.ReadDir(dir)
	if err != nil {
		return false
	}
	for _, e := range entries {
		info, err := e.Info()
		if err != nil || (info.Mode().IsRegular() || info.IsDir()) && e.Name() != ".git" && info.Mode()&0o004 == 0 {
			return false
		}
	}
	return true
}

// copyTree copies the module without its history and build results, and makes it
// readable for all users.
func copyTree(from, to string) error {
	return filepath.WalkDir(from, func(path string, e fs.DirEntry, err error) error {
		if err != nil {
			return err
		}
		name, err := filepath.Rel(from, path)
		if err != nil {
			return err
		}
		target := filepath.Join(to, name)
		switch {
		case name == ".git" && !e.IsDir(): // in a linked worktree
			return nil
		case name == ".git" || name == "bin" || name == "dist":
			return fs.SkipDir
		case e.IsDir():
			return os.MkdirAll(target, 0o755)
		case e.Type() == fs.ModeSymlink:
			link, err := os.Readlink(path)
			if err != nil {
				return err
			}
			return os.Symlink(link, target)
		case !e.Type().IsRegular():
			return nil
		}
		return copyFile(path, target)
	})
}

func copyFile(from, to string) error {
	content, err := os.ReadFile(from)
	if err != nil {
		return err
	}
	info, err := os.Stat(from)
	if err != nil {
		return err
	}
	return os.WriteFile(to, content, info.Mode().Perm()|0o444)
}
