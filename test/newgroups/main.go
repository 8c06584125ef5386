// Command newgroups runs a command in new control groups and removes them afterwards:
//
//	go run ./test/newgroups [-view v1|v2] -- go test ./...
//
// Tests create control groups below the one that they run in. On v1 that may be the
// group of one of the machine's services, which must not be changed. So the command
// gets a new group at the top of each hierarchy that has controllers. On v2, where a
// new group would not protect anything, and without root, the command is executed
// without one.
//
// With -view, on a hybrid machine, the command sees only one kind of control groups,
// and so tests at the machine's speed what would otherwise need a guest. It runs in a
// separate mount namespace, from which the other kind is unmounted. The v2 of such a
// machine has no controllers, and so no limits.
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

	"github.com/dewarhq/dewar/sandbox/cgroup"
)

// With inside as the first argument this program is the child that enters the control
// groups. The variable tells it what to hide.
const (
	inside  = "inside"
	hideEnv = "DEWAR_OWN_HIDES"
)

// hides maps each view to the type of file system that it hides.
var hides = map[string]string{"": "", "v1": "cgroup2", "v2": "cgroup"}

func main() {
	view := flag.String("view", "", "show the command only these control groups: v1 or v2")
	flag.Usage = func() { fmt.Fprintln(os.Stderr, "usage: newgroups [-view v1|v2] -- COMMAND…") }
	flag.Parse()
	if hidden, known := hides[*view]; flag.NArg() == 0 || !known {
		flag.Usage()
		os.Exit(2)
	} else if hidden != "" {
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
	if dirs := filepath.SplitList(os.Getenv("DEWAR_OWN_GROUPS")); args[0] == inside {
		return 0, stepInside(dirs, args[1:])
	}
	dirs, err := groups()
	if err != nil {
		return 0, err
	}
	if len(dirs) == 0 {
		if os.Getenv(hideEnv) != "" {
			return 0, errors.New("there is no choice of views here: that takes root and a hybrid machine")
		}
		return 0, execute(args)
	}
	defer func() { err = errors.Join(err, remove(dirs)) }()
	for _, dir := range dirs {
		if err := os.Mkdir(dir, 0o755); err != nil {
			return 0, err
		}
	}
	cmd := exec.Command("/proc/self/exe", append([]string{inside}, args...)...)
	cmd.Env = append(os.Environ(), "DEWAR_OWN_GROUPS="+list(dirs))
	cmd.Stdin, cmd.Stdout, cmd.Stderr = os.Stdin, os.Stdout, os.Stderr
	if os.Getenv(hideEnv) != "" {
		cmd.SysProcAttr = &syscall.SysProcAttr{Unshareflags: syscall.CLONE_NEWNS} // with private mounts
	}
	signal.Ignore(syscall.SIGINT) // the child receives it, too, and ends
	err = cmd.Run()
	if exit := (*exec.ExitError)(nil); errors.As(err, &exit) {
		return max(1, exit.ExitCode()), nil
	}
	return 0, err
}

// groups returns the directories of the control groups to create.
func groups() ([]string, error) {
	host, err := cgroup.Look()
	if err != nil || os.Geteuid() != 0 || host.Mode != cgroup.V1 && host.Mode != cgroup.Hybrid {
		return nil, err
	}
	seen := map[string]bool{}
	var dirs []string
	for _, own := range host.Own {
		top := own
		for exists(filepath.Join(filepath.Dir(top), "cgroup.procs")) {
			top = filepath.Dir(top)
		}
		dir := filepath.Join(top, "dewar-tests-"+strconv.Itoa(os.Getpid()))
		if !seen[dir] {
			dirs = append(dirs, dir)
		}
		seen[dir] = true
	}
	return dirs, nil
}

func exists(path string) bool {
	_, err := os.Lstat(path)
	return err == nil
}

func list(dirs []string) string {
	text := ""
	for i, dir := range dirs {
		if i > 0 {
			text += string(filepath.ListSeparator)
		}
		text += dir
	}
	return text
}

// stepInside joins the control groups and executes the command. New groups of cpuset
// accept no process until they have CPUs.
func stepInside(dirs, args []string) error {
	for _, dir := range dirs {
		for _, name := range []string{"cpuset.cpus", "cpuset.mems"} {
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
	if hidden := os.Getenv(hideEnv); hidden != "" {
		os.Unsetenv(hideEnv)
		if err := hide(hidden); err != nil {
			return err
		}
	}
	return execute(args)
}

// hide unmounts all file systems of a type in this mount namespace.
func hide(fstype string) error {
	mounts, err := os.ReadFile("/proc/self/mountinfo")
	if err != nil {
		return err
	}
	for line := range strings.Lines(string(mounts)) {
		where, what, _ := strings.Cut(line, " - ")
		if strings.HasPrefix(what, fstype+" ") {
			at := strings.Fields(where)[4]
			err := syscall.Unmount(at, syscall.MNT_DETACH)
			if err != nil && err != syscall.ENOENT && err != syscall.EINVAL { // unmounted meanwhile, for example by another test with isolation
				return fmt.Errorf("unmount %s: %w", at, err)
			}
		}
	}
	return nil
}

func execute(args []string) error {
	path, err := exec.LookPath(args[0])
	if err != nil {
		return err
	}
	return syscall.Exec(path, args, os.Environ())
}

// remove removes the control groups. The kernel may need a moment after the last
// process has ended. It is an error if the command has left something inside.
func remove(dirs []string) error {
	var errs []error
	for _, dir := range dirs {
		err := syscall.Rmdir(dir)
		for end := time.Now().Add(10 * time.Second); err == syscall.EBUSY && time.Now().Before(end); err = syscall.Rmdir(dir) {
			time.Sleep(20 * time.Millisecond)
		}
		if err != nil {
			errs = append(errs, fmt.Errorf("remove the group %s, in which there is still %v: %w", dir, below(dir), err))
		}
	}
	return errors.Join(errs...)
}

// below returns all groups below dir, each with the time at which it was made. That and the
// names of a task's processes lead to the test that has left them.
func below(dir string) (groups []string) {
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
