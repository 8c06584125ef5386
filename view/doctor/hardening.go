package doctor

import (
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"golang.org/x/sys/unix"

	"github.com/dewarhq/dewar/mesos/localctl"
	"github.com/dewarhq/dewar/sandbox/acl"
)

// checkHardening reports the mount options and modes that keep tasks from using their sandboxes.
// It returns only problems.
func checkHardening(root, agentDir string) []Fact {
	facts := slices.Concat(
		checkExec("tasks noexec", root, "specify another directory with --root or DEWAR_ROOT"),
		checkSearchable("tasks mode", root),
		checkACLs("tasks ACLs", root),
		checkExec("local noexec", localctl.TempRoot(), `give "dewar local" another directory with --dir or TMPDIR`))
	if exists(agentDir) {
		facts = slices.Concat(facts,
			checkExec("agent noexec", agentDir, "give the agent another work_dir"),
			checkSearchable("agent mode", filepath.Join(agentDir, "slaves")),
			checkACLs("agent ACLs", agentDir))
	}
	return facts
}

func checkExec(name, dir, alternative string) []Fact {
	var stat unix.Statfs_t
	if unix.Statfs(nearestExisting(dir), &stat) != nil || stat.Flags&unix.ST_NOEXEC == 0 {
		return nil
	}
	detail := dir + " is mounted with noexec: programs in sandboxes fail with status 126"
	return []Fact{warnFact(name, detail, "remount it with exec, or "+alternative)}
}

// checkACLs checks that root's tasks in a directory can be closed to the accounts that they do not name.
func checkACLs(name, dir string) []Fact {
	if os.Geteuid() != 0 || acl.Supported(dir) {
		return nil
	}
	detail := "the file system of " + dir + " has no POSIX ACLs: tasks with several users are rejected, and the others can open their data to all accounts"
	return []Fact{warnFact(name, detail, "enable them (ZFS: acltype=posix), or use another file system")}
}

// checkSearchable checks that root's tasks can reach a directory as any user.
func checkSearchable(name, dir string) []Fact {
	dir, err := filepath.EvalSymlinks(nearestExisting(dir))
	if err != nil || os.Geteuid() != 0 {
		return nil
	}
	var closed []string
	for ; dir != filepath.Dir(dir); dir = filepath.Dir(dir) {
		if info, err := os.Stat(dir); err == nil && info.Mode()&0o001 == 0 {
			closed = append(closed, dir)
		}
	}
	if len(closed) == 0 {
		return nil
	}
	list := strings.Join(closed, " ")
	detail := fmt.Sprintf("other users cannot search %s: their tasks cannot use HOME, TMPDIR or storage", list)
	return []Fact{warnFact(name, detail, "run chmod o+x "+list+"; a Mesos agent also requires umask 022")}
}
