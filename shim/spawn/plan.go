package spawn

import (
	"bytes"
	"syscall"

	"golang.org/x/sys/unix"

	"github.com/dewarhq/dewar/internal/sys"
	"github.com/dewarhq/dewar/shim/protocol"
)

// Plan is the list of system calls that a child makes between fork and exec, built from a
// run's spec. The shim has one plan and uses it for one run at a time: Load, Start,
// Release.
type Plan struct {
	arena        arena
	secretArena  arena         // holds secret values; erased after the fork
	secretValues [][]byte      // the secrets that were read so far; they alias secretArena
	givenSecrets [][]byte      // values to use instead of the secrets' files; see Fork
	secretFds    []int         // descriptors of the in-memory secret files that the run inherits
	keptFds      []int         // secretFds and the handshake socket, sorted
	spec         protocol.Spec // aliases the arena; Args holds only the first argument, and Env is empty
	argv         []uintptr
	envp         []uintptr
	path         string // PATH in the environment
	notifyIndex  int    // the index of $NOTIFY_SOCKET in envp
	ops          []op

	parentPid    int            // the forking process
	fileLimit    syscall.Rlimit // the inherited RLIMIT_NOFILE
	NoCloseRange bool           // the kernel lacks close_range
	name         [1]string
	clone        cloneArgs
	action       sigaction // the default action
	mask         uint64    // the empty signal set
	goAhead      [1]byte   // receives the go-ahead byte
	capHeader    [2]uint32 // struct __user_cap_header_struct: version 3, this thread
	noCaps       [6]uint32 // two struct __user_cap_data_struct
	zero         [1]byte   // "0", which moves the writing process when written to a cgroup
	cgroups      cgroupFiles
	cloneSupport int8            // CLONE_INTO_CGROUP support: 1 yes, -1 no, 0 not probed yet
	ready        [readySize]byte // the ready packet
}

// ChildIO holds the descriptors and the socket path that a run gets from the shim.
type ChildIO struct {
	Handshake      int // the child's end of the handshake
	Stdin          int
	Stdout, Stderr int
	Notify         string // path of its $NOTIFY_SOCKET, "" if it has none
}

// NewPlan returns a plan for children of parentPid, which get limit as their default
// RLIMIT_NOFILE.
func NewPlan(parentPid int, limit syscall.Rlimit) Plan {
	err := unix.CloseRange(1<<31-1, 1<<31-1, 0)
	return Plan{
		parentPid:    parentPid,
		fileLimit:    limit,
		NoCloseRange: err != nil,
		ready:        [readySize]byte{readyPacket, 0},
		capHeader:    [2]uint32{unix.LINUX_CAPABILITY_VERSION_3},
		zero:         [1]byte{'0'},
		cgroups:      cgroupFiles{dirFd: -1},
	}
}

// Load reads and validates the spec at a NUL-terminated path.
func (p *Plan) Load(path []byte) error {
	name := sys.CString(path)
	fd, err := sys.OpenatZ(unix.AT_FDCWD, path, syscall.O_RDONLY, 0)
	if err != nil {
		return sys.NewPathError("read", string(name), err)
	}
	defer sys.Close(fd)
	var info syscall.Stat_t
	err = syscall.Fstat(fd, &info)
	if err == nil {
		err = p.arena.reset(int(info.Size))
	}
	n := 0
	if err == nil {
		n, err = sys.ReadFull(fd, p.arena.alloc(int(info.Size)))
	}
	if err != nil {
		return sys.NewPathError("read", string(name), err)
	}
	err = p.decode(p.arena.buf[:n])
	if _, isSecretErr := err.(*sys.PathError); err != nil && !isSecretErr {
		return sys.NewPathError("load", string(name), err)
	}
	return err
}

// decode sets spec, argv and envp from an encoded spec. Errors that concern a secret have type
// *sys.PathError.
func (p *Plan) decode(text []byte) error {
	p.spec = p.emptySpec()
	p.path, p.notifyIndex = "", -1
	args, env := 0, 0
	err := p.spec.Parse(text, func(isEnv bool, value []byte) {
		switch {
		case isEnv:
			env++
			return
		case args == 0:
			p.name[0] = sys.UnsafeString(value)
			p.spec.Args = p.name[:]
		}
		args++
	})
	if err == nil {
		err = p.spec.Check()
	}
	if err != nil {
		return err
	}
	p.argv, p.envp = p.arena.allocWords(args), p.arena.allocWords(env+len(p.spec.Secrets)+len(p.spec.SecretFiles)+1)
	args, env = 0, 0
	hasPath := false
	// This cannot fail: the text was parsed above.
	_ = protocol.EachField(text, func(key, value []byte) error {
		switch string(key) {
		case "arg":
			p.argv[args] = stringAddr(sys.UnsafeString(value))
			args++
		case "env":
			p.envp[env] = stringAddr(sys.UnsafeString(value))
			if v, ok := bytes.CutPrefix(value, []byte("PATH=")); ok && !hasPath {
				p.path, hasPath = sys.UnsafeString(v), true
			}
			if _, ok := bytes.CutPrefix(value, []byte("NOTIFY_SOCKET=")); ok && p.notifyIndex < 0 {
				p.notifyIndex = env
			}
			env++
		}
		return nil
	})
	err = p.readSecrets(func(variable []byte) {
		p.envp[env] = stringAddr(sys.UnsafeString(variable))
		env++
	})
	if err != nil {
		return err
	}
	p.envp[env] = 0 // the last element is reserved for $NOTIFY_SOCKET
	if p.notifyIndex < 0 {
		p.notifyIndex = env
	}
	return nil
}

// Spec returns the loaded spec, which is valid until Release. Its Args hold only the first
// argument, and its Env is empty.
func (p *Plan) Spec() *protocol.Spec { return &p.spec }

// emptySpec returns an empty spec that reuses the memory of the previous one's lists.
func (p *Plan) emptySpec() protocol.Spec {
	s := &p.spec
	return protocol.Spec{
		Secrets:     s.Secrets[:0],
		SecretFiles: s.SecretFiles[:0],
		Groups:      s.Groups[:0],
		Joins:       s.Joins[:0],
		Rlimits:     s.Rlimits[:0],
		Capped:      s.Capped[:0],
		OOMBaseline: s.OOMBaseline[:0],
	}
}

// Release frees all resources that belong to the current run.
func (p *Plan) Release() {
	const maxRetainedOps = 256
	if cap(p.ops) > maxRetainedOps {
		p.ops = nil
	}
	p.ops = p.ops[:0]
	p.spec = p.emptySpec()
	p.name[0], p.path, p.argv, p.envp = "", "", nil, nil
	p.arena.release()
	p.secretArena.erase()
	p.secretValues = p.secretValues[:0]
	p.givenSecrets = nil
	for _, fd := range p.secretFds {
		sys.Close(fd)
	}
	p.secretFds = p.secretFds[:0]
}
