//go:build linux

package userns

import (
	"encoding/json"
	"errors"
	"fmt"
	"hash/crc32"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strconv"

	"golang.org/x/sys/unix"

	"github.com/dewarhq/dewar/internal/safefile"
)

const idsName = "ids"

// Claim is the range of a task. It keeps the pool as it was, so that a change of /etc/subuid means
// nothing to a task that has begun.
type Claim struct {
	First int  `json:"first"`
	Pool  Pool `json:"pool"`
}

// Shared reports whether it is the range that all tasks may have.
func (c Claim) Shared() bool { return c.First == c.Pool.First }

// Claimed returns a task's range. The error is fs.ErrNotExist if it has none. In a directory that is not
// the caller's the file could name any ids, and is refused.
func Claimed(taskDir string) (Claim, error) { return DefaultPool.claimed(taskDir) }

func (p Pool) claimed(taskDir string) (Claim, error) {
	const most = 256
	path := filepath.Join(taskDir, idsName)
	data, owner, err := safefile.Read(taskDir, path, most)
	if err != nil {
		return Claim{}, fmt.Errorf("read the task's range of ids: %w", err)
	}
	if owner != os.Geteuid() {
		return Claim{}, fmt.Errorf("read the task's range of ids: %s belongs to uid %d, who could have changed it", taskDir, owner)
	}
	c := Claim{Pool: Pool{Claims: p.Claims}}
	if json.Unmarshal(data, &c) != nil || c.Pool.First < Size || c.Pool.Ranges < 4 || !c.Pool.overlaps(c.First, 1) {
		return Claim{}, fmt.Errorf("read the task's range of ids: %s is damaged; start the task anew", path)
	}
	return c, nil
}

// Share gives a task the range that all tasks may have.
func (p Pool) Share(taskDir string) (Claim, error) { return p.record(taskDir, p.First) }

func (p Pool) record(taskDir string, first int) (Claim, error) {
	c := Claim{first, p}
	data, err := json.Marshal(c)
	if err == nil {
		err = safefile.Replace(filepath.Join(taskDir, idsName), data, 0o644, true)
	}
	if err != nil {
		return Claim{}, fmt.Errorf("record the task's range of ids: %w", err)
	}
	return c, nil
}

// Claim gives a task that has no range one that no other task has. The search begins at a place that
// follows from the directory, so that a range is seldom used again soon.
func (p Pool) Claim(taskDir string) (Claim, error) {
	begin := int(crc32.ChecksumIEEE([]byte(taskDir)))
	wanted := make([]int, p.Tasks())
	for n := range wanted {
		wanted[n] = p.First + (1+(begin+n)%p.Tasks())*Size
	}
	c, err := p.takeOne(taskDir, wanted...)
	if errors.Is(err, errTaken) {
		err = fmt.Errorf("claim a range of ids: tasks have all %d; end some, or %s", p.Tasks(), movePool)
	}
	return c, err
}

// Renew makes sure that a task still has its range. It loses the link if another task begins while its
// directory is away, as on a disk that is mounted late after a boot.
func (c Claim) Renew(taskDir string) error {
	if c.Shared() || c.heldBy(taskDir) {
		return nil
	}
	_, err := c.Pool.takeOne(taskDir, c.First)
	if errors.Is(err, errTaken) {
		err = fmt.Errorf("claim the ids from %d again: another task has them by now (see %s); start this task anew", c.First, c.Pool.Claims)
	}
	return err
}

var errTaken = errors.New("other tasks have these ranges")

// takeOne gives a task the first of some ranges that is free.
func (p Pool) takeOne(taskDir string, wanted ...int) (Claim, error) {
	lock, err := p.lock()
	if err != nil {
		return Claim{}, fmt.Errorf("claim a range of ids: %w", err)
	}
	defer lock.Close()
	taken, err := p.sweep()
	if err != nil {
		return Claim{}, fmt.Errorf("claim a range of ids: %w", err)
	}
	for _, first := range wanted {
		// A range of an earlier pool may begin anywhere.
		if slices.ContainsFunc(taken, func(other int) bool { return max(first-other, other-first) < Size }) {
			continue
		}
		if err := errors.Join(os.Symlink(taskDir, p.link(first)), lock.Sync()); err != nil {
			return Claim{}, fmt.Errorf("claim a range of ids: %w", err)
		}
		return p.record(taskDir, first)
	}
	return Claim{}, errTaken
}

func (p Pool) link(first int) string { return filepath.Join(p.Claims, strconv.Itoa(first)) }

// sweep returns the ranges that tasks have, and removes the other links: a task whose container was
// destroyed has not released its range.
func (p Pool) sweep() (taken []int, err error) {
	links, err := os.ReadDir(p.Claims)
	for _, l := range links {
		switch first, errName := strconv.Atoi(l.Name()); {
		case errName != nil:
		case p.taken(first):
			taken = append(taken, first)
		default:
			err = errors.Join(err, os.RemoveAll(p.link(first)))
		}
	}
	return taken, err
}

// taken reports whether a task has a range, or may have it.
func (p Pool) taken(first int) bool {
	var has Claim
	holder, err := os.Readlink(p.link(first))
	if err == nil {
		has, err = p.claimed(holder)
	}
	return has.First == first || err != nil && !errors.Is(err, fs.ErrNotExist)
}

func (c Claim) heldBy(taskDir string) bool {
	holder, errHolder := os.Stat(c.Pool.link(c.First))
	ours, errOurs := os.Stat(taskDir)
	return errHolder == nil && errOurs == nil && os.SameFile(holder, ours)
}

// Release lets other tasks have the range of one that is over. It may be called again, and for a task
// without a range.
func (p Pool) Release(taskDir string) error {
	c, err := p.claimed(taskDir)
	if err != nil || c.Shared() {
		return nil // a link to it stops counting when the directory is removed
	}
	lock, err := p.lock()
	if err != nil {
		return fmt.Errorf("release the task's range of ids: %w", err)
	}
	defer lock.Close()
	if !c.heldBy(taskDir) {
		return nil
	}
	return os.Remove(p.link(c.First))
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
