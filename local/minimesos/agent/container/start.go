package container

import (
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"syscall"

	"github.com/dewarhq/dewar/internal/proc"
	"github.com/dewarhq/dewar/local/minimesos/cgroupmgr"
	"github.com/dewarhq/dewar/sandbox"
)

// Spec describes the first process of a container.
type Spec struct {
	Dir    string   // working directory; contains the files stdout and stderr
	Path   string   // executable; without a slash it is looked up in the agent's PATH
	Args   []string // including the program's name
	Env    []string
	User   string          // "" means the agent's user; only root can choose another one
	Cgroup cgroupmgr.Group // cgroup to create for the container; zero means none
	Limits cgroupmgr.Limits
	InLeaf bool // start in the child LeafName of Cgroup, which must be in the unified hierarchy

	PIDNamespace bool // start in new PID and mount namespaces, which requires root
}

// initScript is the first process of a PID namespace. Like Mesos' helper, it mounts /proc, reaps
// orphans, and exits with the executor. The last command keeps the shell from replacing itself.
const initScript = `mount -t proc proc /proc && "$0" "$@"; exit $?`

// LeafName is the name of the cgroup that holds a container's processes if Spec.InLeaf is set.
const LeafName = "leaf"

// Process identifies the first process of a container.
type Process struct {
	Pid    int             `json:"pid"`
	Start  uint64          `json:"start"` // start time as in /proc/<pid>/stat; with it, Pid is unique until the next boot
	Cgroup cgroupmgr.Group `json:"groups"`
}

// ExecError reports that the container was set up but its command could not be executed.
type ExecError struct{ Err error }

func (e *ExecError) Error() string { return "execute the container's command: " + e.Err.Error() }
func (e *ExecError) Unwrap() error { return e.Err }

// Start starts a container. Its first process is the leader of a new session.
func Start(s Spec) (Process, error) {
	p := Process{Cgroup: s.Cgroup}
	path, err := exec.LookPath(s.Path)
	if err != nil {
		return p, &ExecError{err}
	}
	attr := &syscall.ProcAttr{Dir: s.Dir, Env: s.Env, Sys: &syscall.SysProcAttr{Setsid: true}}
	if attr.Sys.Credential, err = Credential(s.User); err != nil {
		return p, err
	}
	files, err := openStdio(s.Dir, attr.Sys.Credential)
	if err != nil {
		return p, err
	}
	defer func() {
		for _, f := range files {
			f.Close()
		}
	}()
	for _, f := range files {
		attr.Files = append(attr.Files, f.Fd())
	}
	if err := s.Cgroup.Create(s.Limits); err != nil {
		return p, err
	}
	unified := s.Cgroup.Unified
	if s.InLeaf {
		leaf := s.Cgroup.Child(LeafName)
		if err := leaf.Create(cgroupmgr.Limits{}); err != nil {
			return p, err
		}
		unified = leaf.Unified
	}
	args := s.Args
	if s.PIDNamespace {
		attr.Sys.Cloneflags = syscall.CLONE_NEWPID
		attr.Sys.Unshareflags = syscall.CLONE_NEWNS // with private mounts
		args = append([]string{"sh", "-c", initScript, path}, args[1:]...)
		path = "/bin/sh"
	}
	if err := p.start(unified, path, args, attr); err != nil {
		return p, err
	}
	stat, err := proc.ReadStat(p.Pid) // cannot fail: the process has not been reaped yet
	if err != nil {
		return p, fmt.Errorf("read the status of executor process %d: %w", p.Pid, err)
	}
	p.Start = stat.Start
	return p, nil
}

// Credential returns the IDs of a user, or nil if no change is necessary. An agent that does
// not run as root starts everything as its own user, like a Mesos agent with --no-switch_user.
func Credential(name string) (*syscall.Credential, error) {
	if name == "" || os.Geteuid() != 0 {
		return nil, nil
	}
	// Groups are resolved only for a switch, because a directory that hangs would block the agent.
	if u, err := sandbox.LookupUser(name); err != nil || u.UID == os.Geteuid() {
		return nil, err
	}
	u, err := sandbox.ResolveUser(name, nil)
	if err != nil {
		return nil, err
	}
	c := &syscall.Credential{Uid: uint32(u.UID), Gid: uint32(u.GID)}
	for _, g := range u.Groups {
		c.Groups = append(c.Groups, uint32(g))
	}
	return c, nil
}

// openStdio opens the files for stdin, stdout and stderr. If owner is not nil, it becomes the
// owner of the directory and the output files.
func openStdio(dir string, owner *syscall.Credential) (files []*os.File, err error) {
	defer func() {
		if err != nil {
			for _, f := range files {
				f.Close()
			}
		}
	}()
	null, err := os.Open(os.DevNull)
	if err != nil {
		return nil, err
	}
	files = append(files, null)
	for _, name := range []string{"stdout", "stderr"} {
		f, err := os.OpenFile(filepath.Join(dir, name), os.O_CREATE|os.O_WRONLY|os.O_APPEND, 0o644)
		if err != nil {
			return files, err
		}
		files = append(files, f)
		if owner == nil {
			continue
		}
		if err := f.Chown(int(owner.Uid), int(owner.Gid)); err != nil {
			return files, err
		}
	}
	if owner != nil {
		err = os.Chown(dir, int(owner.Uid), int(owner.Gid))
	}
	return files, err
}
