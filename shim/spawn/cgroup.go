package spawn

import (
	"syscall"
	"unsafe"

	"golang.org/x/sys/unix"

	"github.com/dewarhq/dewar/internal/sys"
	"github.com/dewarhq/dewar/shim/protocol"
)

// cgroupFiles holds the open descriptors of the cgroups in which a run starts.
type cgroupFiles struct {
	dirFd   int   // directory of the v2 cgroup to clone into, or -1
	joinFds []int // files to write to join the other cgroups, in spec order
	names   []string
}

// openCgroups opens the cgroups that the spec names. Kernels before 5.7 cannot clone into a v2
// cgroup, so there the child joins it like a v1 cgroup.
func (p *Plan) openCgroups() (err error) {
	if group := p.spec.Group; group != "" {
		if p.lacksCloneIntoCgroup() {
			err = p.openJoinFile(group, "/cgroup.procs")
		} else {
			p.cgroups.dirFd, err = p.openCgroupFile(group, "", unix.O_PATH|syscall.O_DIRECTORY)
		}
	}
	for i := 0; i < len(p.spec.Joins) && err == nil; i++ {
		err = p.openJoinFile(lockFreeJoin(p.spec.Joins[i]))
	}
	return err
}

// lockFreeJoin returns the file through which a single-threaded child can join a v1 cgroup
// without blocking, given the path of its cgroup.procs. Since Linux 5.5, a thread that writes
// "0" to tasks moves itself without a lock. Writing to cgroup.procs blocks all forks on the
// host and, unless that has happened very recently, first waits for every CPU to notice (8 to
// 12 ms).
func lockFreeJoin(procs string) (dir, file string) {
	const name = "/cgroup.procs"
	if i := len(procs) - len(name); i > 0 && procs[i:] == name {
		return procs[:i], "/tasks"
	}
	return procs, ""
}

func (p *Plan) openJoinFile(dir, file string) error {
	fd, err := p.openCgroupFile(dir, file, syscall.O_WRONLY)
	if err == nil {
		p.cgroups.joinFds = append(p.cgroups.joinFds, fd)
		p.cgroups.names = append(p.cgroups.names, dir)
	}
	return err
}

func (p *Plan) openCgroupFile(dir, file string, flags int) (int, error) {
	path := p.arena.join(dir, file)
	if path == nil {
		return -1, errArenaFull
	}
	fd, err := sys.OpenatZ(unix.AT_FDCWD, path, flags, 0)
	if err != nil {
		return -1, sys.NewPathError(protocol.OpOpenCgroup, string(sys.CString(path)), err)
	}
	return fd, nil
}

func (p *Plan) closeCgroups() {
	c := &p.cgroups
	sys.Close(c.dirFd)
	for _, fd := range c.joinFds {
		sys.Close(fd)
	}
	c.reset()
}

func (c *cgroupFiles) reset() { c.dirFd, c.joinFds, c.names = -1, c.joinFds[:0], c.names[:0] }

// stubCgroups replaces openCgroups when the list is rebuilt only to describe a failure. It
// opens nothing; the list differs only in its descriptor numbers.
func (p *Plan) stubCgroups() {
	c := &p.cgroups
	if p.spec.Group != "" && p.lacksCloneIntoCgroup() {
		c.names = append(c.names, p.spec.Group)
	}
	for _, procs := range p.spec.Joins {
		dir, _ := lockFreeJoin(procs)
		c.names = append(c.names, dir)
	}
	for i := range c.names {
		c.joinFds = append(c.joinFds, -1-i)
	}
}

// nameOf returns the path of the cgroup that fd belongs to.
func (c *cgroupFiles) nameOf(fd int) string {
	for i, x := range c.joinFds {
		if x == fd {
			return c.names[i]
		}
	}
	return ""
}

// addCgroupJoins adds the calls with which the child joins its cgroups. They precede the wait
// for the go-ahead byte, so that no user code runs outside the cgroups.
func (p *Plan) addCgroupJoins() {
	for _, fd := range p.cgroups.joinFds {
		p.add(opRequired, stageCgroup, syscall.SYS_WRITE, uintptr(fd), uintptr(unsafe.Pointer(&p.zero)), 1)
	}
}

// lacksCloneIntoCgroup reports whether the kernel lacks CLONE_INTO_CGROUP. It probes once with
// an invalid cgroup descriptor: a kernel with support returns EBADF, an older one E2BIG or
// EINVAL, and one without clone3 ENOSYS. Without CLONE_VM it would first copy the page tables.
func (p *Plan) lacksCloneIntoCgroup() bool {
	if p.cloneSupport == 0 {
		p.cloneSupport = 1
		args := cloneArgs{flags: unix.CLONE_INTO_CGROUP | unix.CLONE_VM, exitSignal: uint64(syscall.SIGCHLD), cgroup: 1<<31 - 1}
		if _, _, err := syscall.Syscall(unix.SYS_CLONE3, uintptr(unsafe.Pointer(&args)), unsafe.Sizeof(args), 0); err != syscall.EBADF {
			p.cloneSupport = -1
		}
	}
	return p.cloneSupport < 0
}
