// Command newgroups runs a command in new cgroups and removes them afterward:
//
//	go run ./test/cmd/newgroups [-view v1|v2] -- go test ./...
//
// Tests create cgroups below the current one, which on v1 may belong to a service of the host.
// newgroups therefore creates a cgroup at the top of each hierarchy, and fails if the command
// leaves a process or cgroup in it. Without root, it only executes the command.
//
// A host with only v2 is different: a cgroup that contains processes, such as a login's, cannot
// give controllers to its children. There, newgroups provides the tests with one that can, also for
// an ordinary user who has a delegated cgroup. It has those controllers that the top cgroup already
// passes on, because newgroups changes no existing cgroup.
//
// With -view, on a hybrid host, the command runs in a mount namespace in which the other cgroup
// version is unmounted. This tests at native speed what would otherwise need a guest. The v2
// hierarchy of such a host has no controllers, and so no limits.
package main

import (
	"errors"
	"flag"
	"fmt"
	"io/fs"
	"os"
	"os/exec"
	"os/signal"
	"path/filepath"
	"strconv"
	"strings"
	"syscall"
	"time"

	"github.com/moby/sys/mountinfo"
	"golang.org/x/sys/unix"

	"github.com/dewarhq/dewar/sandbox/cgroup"
	"github.com/dewarhq/dewar/test/support/wait"
)

const (
	// childArg is the first argument of the child process that joins the cgroups.
	childArg = "inside"
	// hideEnv tells the child which file system type to unmount.
	hideEnv = "DEWAR_OWN_HIDES"
	// removeTimeout is how long a cgroup may stay busy after its last process has exited.
	removeTimeout = 10 * time.Second
)

// hiddenFSType maps each view to the file system type that it hides.
var hiddenFSType = map[string]string{"": "", "v1": "cgroup2", "v2": "cgroup"}

func main() {
	view := flag.String("view", "", "show only this cgroup version to the command: v1 or v2")
	flag.Usage = func() { fmt.Fprintln(os.Stderr, "usage: newgroups [-view v1|v2] -- COMMAND...") }
	flag.Parse()
	hidden, known := hiddenFSType[*view]
	if flag.NArg() == 0 || !known {
		flag.Usage()
		os.Exit(2)
	}
	if hidden != "" {
		os.Setenv(hideEnv, hidden)
	}
	code, err := run(flag.Args())
	if err != nil {
		fmt.Fprintln(os.Stderr, "newgroups:", err)
		os.Exit(1)
	}
	os.Exit(code)
}

func run(args []string) (code int, err error) {
	if args[0] == childArg {
		return 0, joinAndExec(filepath.SplitList(os.Getenv("DEWAR_OWN_GROUPS")), args[1:])
	}
	host, err := cgroup.Detect()
	if err != nil {
		return 0, err
	}
	usesV1 := os.Geteuid() == 0 && (host.Mode == cgroup.V1 || host.Mode == cgroup.Hybrid)
	if !usesV1 && os.Getenv(hideEnv) != "" {
		return 0, errors.New("-view requires root and a host with hybrid cgroups")
	}
	if !usesV1 && host.Mode != cgroup.V2 {
		return 0, execCommand(args)
	}
	dirs := cgroupDirs(host)
	defer func() {
		if host.Mode == cgroup.V2 {
			err = errors.Join(err, removeUnified(dirs[0]))
		} else {
			err = errors.Join(err, removeCgroups(dirs))
		}
	}()
	for _, dir := range dirs {
		if err := os.Mkdir(dir, 0o755); err != nil {
			return 0, err
		}
	}
	cmd := exec.Command("/proc/self/exe", append([]string{childArg}, args...)...)
	cmd.Env = append(os.Environ(), "DEWAR_OWN_GROUPS="+strings.Join(dirs, string(filepath.ListSeparator)))
	cmd.Stdin, cmd.Stdout, cmd.Stderr = os.Stdin, os.Stdout, os.Stderr
	if os.Getenv(hideEnv) != "" {
		cmd.SysProcAttr = &syscall.SysProcAttr{Unshareflags: syscall.CLONE_NEWNS} // with private mounts
	}
	signal.Ignore(syscall.SIGINT) // the child also receives it, and exits
	err = cmd.Run()
	if exit, ok := errors.AsType[*exec.ExitError](err); ok {
		return max(1, exit.ExitCode()), nil
	}
	return 0, err
}

// cgroupDirs returns the directories of the cgroups to create: one in each hierarchy, as near to its
// root as the user may move a process.
func cgroupDirs(host cgroup.Host) []string {
	seen := map[string]bool{}
	var dirs []string
	for _, own := range host.Own {
		top := own
		for isWritable(filepath.Join(filepath.Dir(top), "cgroup.procs")) {
			top = filepath.Dir(top)
		}
		dir := filepath.Join(top, "dewar-tests-"+strconv.Itoa(os.Getpid()))
		if !seen[dir] {
			dirs = append(dirs, dir)
		}
		seen[dir] = true
	}
	return dirs
}

func isWritable(path string) bool { return unix.Access(path, unix.W_OK) == nil }

// joinAndExec joins the cgroups and executes the command. A new cpuset cgroup accepts no
// process until it has CPUs and memory nodes.
func joinAndExec(dirs, args []string) error {
	for _, dir := range dirs {
		for _, name := range []string{"cpuset.cpus", "cpuset.mems"} {
			if !isWritable(filepath.Join(dir, name)) {
				continue // on v2, the parent can have the controller without passing it on
			}
			if text, err := os.ReadFile(filepath.Join(filepath.Dir(dir), name)); err == nil {
				if err := os.WriteFile(filepath.Join(dir, name), text, 0o644); err != nil {
					return err
				}
			}
		}
		if err := os.WriteFile(filepath.Join(dir, "cgroup.procs"), []byte("0"), 0o644); err != nil {
			return err
		}
	}
	if err := vacateOwnCgroup(); err != nil {
		return err
	}
	if hidden := os.Getenv(hideEnv); hidden != "" {
		os.Unsetenv(hideEnv)
		if err := unmountAll(hidden); err != nil {
			return err
		}
	}
	return execCommand(args)
}

// unmountAll unmounts all file systems of a type in this mount namespace.
func unmountAll(fstype string) error {
	mounts, err := mountinfo.GetMounts(mountinfo.FSTypeFilter(fstype))
	if err != nil {
		return err
	}
	for _, m := range mounts {
		err := syscall.Unmount(m.Mountpoint, syscall.MNT_DETACH)
		if err != nil && err != syscall.ENOENT && err != syscall.EINVAL { // unmounted concurrently, for example by another test with isolation
			return fmt.Errorf("unmount %s: %w", m.Mountpoint, err)
		}
	}
	return nil
}

func execCommand(args []string) error {
	path, err := exec.LookPath(args[0])
	if err != nil {
		return err
	}
	return syscall.Exec(path, args, os.Environ())
}

// removeCgroups removes the cgroups. It fails if the command has left anything in them.
func removeCgroups(dirs []string) error {
	var errs []error
	deadline := time.Now().Add(removeTimeout)
	for _, dir := range dirs {
		var err error
		wait.Poll(time.Until(deadline), func() bool {
			err = syscall.Rmdir(dir)
			return err != syscall.EBUSY
		})
		if err != nil {
			errs = append(errs, fmt.Errorf("remove cgroup %s (children: %v, processes: %q): %w", dir, describeChildren(dir), describeProcesses(dir), err))
		}
	}
	return errors.Join(errs...)
}

// describeChildren lists the cgroups below dir with their creation times, which help to find
// the test that leaked them.
func describeChildren(dir string) (groups []string) {
	_ = fs.WalkDir(os.DirFS(dir), ".", func(name string, entry fs.DirEntry, err error) error {
		if err != nil || !entry.IsDir() || name == "." {
			return nil
		}
		if info, err := entry.Info(); err == nil {
			groups = append(groups, name+info.ModTime().Format(" (15:04:05)"))
		}
		return nil
	})
	return groups
}

// describeProcesses lists the processes in a cgroup with their working directories, which
// usually contain the name of the test that leaked them.
func describeProcesses(dir string) (processes []string) {
	pids, _ := os.ReadFile(filepath.Join(dir, "cgroup.procs")) // the caller already has an error to report
	for pid := range strings.FieldsSeq(string(pids)) {
		cmdline, err := os.ReadFile("/proc/" + pid + "/cmdline")
		if err != nil {
			continue // it has exited
		}
		cwd, _ := os.Readlink("/proc/" + pid + "/cwd")
		processes = append(processes, fmt.Sprintf("%s: %.200s in %s", pid, strings.ReplaceAll(string(cmdline), "\x00", " "), cwd))
	}
	return processes
}
