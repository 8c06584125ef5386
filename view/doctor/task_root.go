package doctor

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"

	"golang.org/x/sys/unix"

	"github.com/dewarhq/dewar/sandbox/disk"
	"github.com/dewarhq/dewar/view/format"
)

// checkTaskRoot checks the task root directory, or its nearest existing ancestor.
func checkTaskRoot(root string) []Fact {
	path := nearestExisting(root)
	facts := []Fact{rootAccessFact(root, path, unix.Faccessat(unix.AT_FDCWD, path, unix.W_OK|unix.X_OK, unix.AT_EACCESS))}
	facts = append(facts, checkCapacity(path)...)
	return append(facts, quotaFact(disk.Detect(path)))
}

// checkAgentDisk checks the capacity and quotas of a Mesos agent's work directory, if it exists.
func checkAgentDisk(dir string) []Fact {
	if _, err := os.Stat(dir); err != nil {
		return nil
	}
	facts := checkCapacity(dir)
	for i := range facts {
		f := &facts[i]
		f.Name = "agent " + f.Name
		if f.Remedy != "" {
			f.Remedy = `run "dewar top --disk" to find the largest tasks in ` + dir
		}
	}
	quota := quotaFact(disk.Detect(dir))
	quota.Name = "agent " + quota.Name
	return append(facts, quota)
}

// nearestExisting returns path or its nearest existing ancestor.
func nearestExisting(path string) string {
	for {
		if _, err := os.Stat(path); !errors.Is(err, fs.ErrNotExist) || path == filepath.Dir(path) {
			return path
		}
		path = filepath.Dir(path)
	}
}

func checkCapacity(path string) []Fact {
	space, err := disk.ReadSpace(path)
	if err != nil {
		return []Fact{warnFact("free space", "cannot "+err.Error(), "")}
	}
	return []Fact{freeSpaceFact(space.Free, space.Total), freeInodesFact(space.FreeInodes, space.Inodes)}
}

func rootAccessFact(root, path string, err error) Fact {
	const name = "tasks"
	switch {
	case err != nil:
		return badFact(name, fmt.Sprintf("cannot create tasks in %s: %s: %v", root, path, err), "create the directory and chown it to the user who runs dewar, or specify another with --root or DEWAR_ROOT")
	case path != root:
		return okFact(name, root+" (created with the first task)")
	}
	return okFact(name, root)
}

const megabyte = 1 << 20

func freeSpaceFact(free, total int64) Fact {
	const name, minimum = "free space", 256 * megabyte
	detail := format.Size(free) + " of " + format.Size(total)
	if free < minimum {
		return warnFact(name, detail, `processes cannot start on a full disk; run "dewar top --disk" to find the largest tasks, or "dewar gc" to remove old ones`)
	}
	return okFact(name, detail)
}

// freeInodesFact checks the free inodes. File systems that create them on demand report 0 of
// 0.
func freeInodesFact(free, total int64) Fact {
	const name, minimum = "free inodes", 10000
	if total == 0 {
		return okFact(name, "allocated on demand")
	}
	detail := fmt.Sprintf("%d of %d", free, total)
	if free < minimum {
		return warnFact(name, detail, `run "dewar gc" to remove old tasks`)
	}
	return okFact(name, detail)
}

func quotaFact(support disk.Support, err error) Fact {
	const name = "disk quota"
	switch {
	case err != nil:
		return warnFact(name, err.Error(), "")
	case support.Project && support.Bypass:
		return okFact(name, "project quotas on "+support.Type+"; usage by root is counted but not limited")
	case support.Project:
		return okFact(name, "project quotas on "+support.Type)
	}
	return warnFact(name, "no project quotas: disk limits are enforced by periodic scans, with a delay of seconds", support.Reason)
}
