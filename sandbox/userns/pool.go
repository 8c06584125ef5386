//go:build linux

package userns

import (
	"errors"
	"fmt"
	"hash/crc32"
	"io/fs"
	"os"
	"path/filepath"
	"strconv"

	"golang.org/x/sys/unix"

	"github.com/dewarhq/dewar/internal/safefile"
)

// Pool is the ranges that root gives to tasks.
type Pool struct {
	First  int    // id of the first range, which is the shared one
	Ranges int    // at least 4
	Claims string // directory of the links to tasks
}

// DefaultPool lies between what systemd gives to containers and 2^31, from which on programs
// take ids for negative.
var DefaultPool = Pool{First: 0x70000000, Ranges: 4094, Claims: "/var/lib/dewar/ranges"}

// MachinePool returns the pool of this machine.
func MachinePool() (Pool, error) {
	first, count, err := subordinate("/etc/subuid", "dewar")
	if err != nil || count == 0 {
		return DefaultPool, err
	}
	if first < Size || count < 4*Size {
		return Pool{}, fmt.Errorf("/etc/subuid gives dewar %d ids from %d: give it at least %d from %d on, or remove the line", count, first, 4*Size, Size)
	}
	return Pool{first, count / Size, DefaultPool.Claims}, nil
}

// Tasks returns how many tasks can have a range of their own at once.
func (p Pool) Tasks() int { return p.Ranges/2 - 1 }

// OnDisk returns the first id of the range that the files in volumes of a user's tasks have. It is the
// same for each task, and on each machine with this pool.
func (p Pool) OnDisk(uid int) int { return p.First + (p.Ranges/2+uid%(p.Ranges/2))*Size }

const idsName = "ids"

// Claimed returns the first id of a task's range. The error is fs.ErrNotExist if it has none.
func Claimed(taskDir string) (int, error) {
	const most = 16
	path := filepath.Join(taskDir, idsName)
	data, _, err := safefile.Read(taskDir, path, most)
	if err != nil {
		return 0, fmt.Errorf("read the task's range of ids: %w", err)
	}
	first, err := strconv.Atoi(string(data))
	if err != nil || first < Size {
		return 0, fmt.Errorf("read the task's range of ids: %s has %q; start the task anew", path, data)
	}
	return first, nil
}

// Share gives a task the range that all tasks may have.
func (p Pool) Share(taskDir string) (int, error) { return p.First, record(taskDir, p.First) }

func record(taskDir string, first int) error {
	if err := safefile.Replace(filepath.Join(taskDir, idsName), []byte(strconv.Itoa(first)), 0o644, true); err != nil {
		return fmt.Errorf("record the task's range of ids: %w", err)
	}
	return nil
}

// Claim gives a task that has no range one that no other task has, and returns its first id. The
// search begins at a place that follows from the directory, so that a range is seldom used again soon.
func (p Pool) Claim(taskDir string) (int, error) {
	lock, err := p.lock()
	if err != nil {
		return 0, fmt.Errorf("claim a range of ids: %w", err)
	}
	defer lock.Close()
	taken, err := p.sweep()
	if err != nil {
		return 0, fmt.Errorf("claim a range of ids: %w", err)
	}
	begin := int(crc32.ChecksumIEEE([]byte(taskDir)))
	for n := range p.Tasks() {
		first := p.First + (1+(begin+n)%p.Tasks())*Size
		if taken[first] {
			continue
		}
		if err := errors.Join(os.Symlink(taskDir, p.link(first)), lock.Sync()); err != nil {
			return 0, fmt.Errorf("claim a range of ids: %w", err)
		}
		return first, record(taskDir, first)
	}
	return 0, fmt.Errorf("claim a range of ids: tasks have all %d; give the user dewar more ids in /etc/subuid", p.Tasks())
}

func (p Pool) link(first int) string { return filepath.Join(p.Claims, strconv.Itoa(first)) }

// sweep returns the ranges that tasks have, and removes the other links: a task whose container was
// destroyed has not released its range.
func (p Pool) sweep() (map[int]bool, error) {
	links, err := os.ReadDir(p.Claims)
	taken := map[int]bool{}
	for _, l := range links {
		first, errName := strconv.Atoi(l.Name())
		if errName != nil {
			continue
		}
		if taken[first] = p.taken(first); !taken[first] {
			err = errors.Join(err, os.RemoveAll(p.link(first)))
		}
	}
	return taken, err
}

// taken reports whether a task has a range, or may have it.
func (p Pool) taken(first int) bool {
	has := 0
	holder, err := os.Readlink(p.link(first))
	if err == nil {
		has, err = Claimed(holder)
	}
	return has == first || err != nil && !errors.Is(err, fs.ErrNotExist)
}

// Release lets other tasks have the range of one that is over. It may be called again, and for a task
// without a range.
func (p Pool) Release(taskDir string) error {
	first, err := Claimed(taskDir)
	if err != nil {
		return nil // a link to it stops counting when the directory is removed
	}
	lock, err := p.lock()
	if err != nil {
		return fmt.Errorf("release the task's range of ids: %w", err)
	}
	defer lock.Close()
	holder, errHolder := os.Stat(p.link(first))
	ours, errOurs := os.Stat(taskDir)
	if errHolder != nil || errOurs != nil || !os.SameFile(holder, ours) {
		return nil
	}
	return os.Remove(p.link(first))
}

func (p Pool) lock() (*os.File, error) {
	if err := os.MkdirAll(p.Claims, 0o755); err != nil {
		return nil, err
	}
	if err := os.Chmod(p.Claims, 0o700); err != nil { // whoever can open it can hold the lock
		return nil, err
	}
	dir, err := os.Open(p.Claims)
	if err != nil {
		return nil, err
	}
	if err := unix.Flock(int(dir.Fd()), unix.LOCK_EX); err != nil {
		return nil, errors.Join(err, dir.Close())
	}
	return dir, nil
}
