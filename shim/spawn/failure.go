package spawn

import (
	"strconv"
	"syscall"

	"github.com/dewarhq/dewar/shim/protocol"
)

// A failure is sent as 8 bytes: E, NUL, the index of the op (16 bits) and the errno (32 bits),
// in native byte order, which is little endian on all supported architectures. An index past
// the last op means that the command was not found. EINTR is never sent, because the call is
// retried. An errno of 0 means that an opExpectResult returned an unexpected result.
const (
	failureSize = 8
	maxOps      = 1<<16 - 1
)

// ParseFailure decodes a handshake packet. ok is false if the packet does not report a failure.
func ParseFailure(p []byte) (index int, errno int, ok bool) {
	if len(p) != failureSize || p[0] != failurePacket || p[1] != 0 {
		return 0, 0, false
	}
	index = int(p[2]) | int(p[3])<<8
	errno = int(p[4]) | int(p[5])<<8 | int(p[6])<<16 | int(p[7])<<24
	return index, errno, true
}

// describeFailure returns the error message for the op at index. An index past the last op
// means that the command was not found.
func (p *Plan) describeFailure(index, errno int) string {
	s, err := &p.spec, syscall.Errno(errno)
	if index >= len(p.ops) {
		return describeExecError(s.Args[0], "", syscall.ENOENT, false)
	}
	o, action := &p.ops[index], ""
	switch o.stage {
	case stageSession:
		action = "create a session"
	case stageFiles:
		action = "set up file descriptors"
	case stageParent:
		return "the shim has exited"
	case stageCwd:
		action = "enter the working directory " + s.Cwd
	case stageCgroup:
		action = protocol.OpJoinCgroup + " " + p.cgroups.nameOf(int(o.args[0]))
	case stageNice:
		action = "set the nice value to " + strconv.Itoa(p.spec.Nice)
	case stageCaps:
		action = "drop capabilities"
	case stageLimit:
		action = "set the " + resourceName(int(o.args[1])) + " limit"
	case stageCredentials:
		action = "switch to user " + s.User + " (uid " + strconv.Itoa(s.UID) + ", gid " + strconv.Itoa(s.GID) + ")"
	case stageUmask:
		action = "set the umask"
	case stageNoNewPrivs:
		action = "set no_new_privs"
	case stageDeathSignal:
		action = "set the parent-death signal"
	case stageSignals:
		action = "reset signal handlers"
	case stageReady:
		action = "notify the shim"
	case stageCommand:
		path := p.arena.stringAt(o.args[o.pathArgIndex()])
		return describeExecError(s.Args[0], path, err, o.mode == opAbsent)
	}
	return action + ": " + err.Error()
}

// ExplainFailure returns the error message for a failure that the child of an earlier Start has
// reported. It rebuilds that child's plan from the spec at a NUL-terminated path, to identify
// the system call.
func (p *Plan) ExplainFailure(specPath []byte, cio *ChildIO, index, errno int) string {
	defer p.Release()
	defer p.cgroups.reset()
	err := p.Load(specPath)
	if err == nil {
		p.stubCgroups()
		err = p.buildOps(cio)
	}
	if err != nil {
		return protocol.TruncateMessage("setting up the process after the fork failed: " + syscall.Errno(errno).Error() + "; cannot identify the failed step: " + err.Error())
	}
	return protocol.TruncateMessage(p.describeFailure(index, errno))
}
