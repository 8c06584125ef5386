package spawn

import (
	"errors"
	"slices"
	"syscall"
	"unsafe"

	"golang.org/x/sys/unix"

	"github.com/dewarhq/dewar/internal/proc"
	"github.com/dewarhq/dewar/internal/sys"
)

// buildOps builds the ops in this order: session and cgroups; descriptors; wait for the
// go-ahead byte; working directory, limits, credentials, umask, no_new_privs; the parent-death
// signal, which a credential change clears, and a check that the parent is still alive;
// signals; the ready packet; the command. A working directory that the task specifies is entered
// after the credential change. Before the go-ahead byte, the child does only what affects itself
// alone.
func (p *Plan) buildOps(cio *ChildIO) error {
	p.ops = p.ops[:0]
	if cio.Notify != "" {
		b := p.arena.join("NOTIFY_SOCKET=", cio.Notify)
		if b == nil {
			return errArenaFull
		}
		p.envp[p.notifyIndex] = stringAddr(sys.UnsafeString(b))
	}
	p.add(opRequired, stageSession, syscall.SYS_SETSID)
	p.addCgroupJoins()
	if err := p.addDescriptors(cio); err != nil {
		return err
	}
	p.addExpecting(1, stageParent, syscall.SYS_READ, uintptr(cio.Handshake), uintptr(unsafe.Pointer(&p.goAhead)), 1)
	addChdir := func() { p.add(opRequired, stageCwd, syscall.SYS_CHDIR, stringAddr(p.spec.Cwd)) }
	if !p.spec.CwdExplicit { // the user may have no access to a directory above the sandbox
		addChdir()
	}
	if err := p.addLimits(); err != nil {
		return err
	}
	if err := p.addCredentials(); err != nil {
		return err
	}
	if p.spec.CwdExplicit {
		addChdir()
	}
	p.add(opRequired, stageDeathSignal, syscall.SYS_PRCTL, unix.PR_SET_PDEATHSIG, uintptr(syscall.SIGKILL), 0, 0, 0)
	p.addExpecting(uintptr(p.parentPid), stageParent, syscall.SYS_GETPPID)
	// Reset the handlers before unblocking signals, or a Go signal handler could run.
	p.addCountdown(64, 1, stageSignals, syscall.SYS_RT_SIGACTION, uintptr(unsafe.Pointer(&p.action)), 0, 8)
	p.add(opRequired, stageSignals, syscall.SYS_RT_SIGPROCMASK, unix.SIG_SETMASK, uintptr(unsafe.Pointer(&p.mask)), 0, 8)
	p.addExpecting(readySize, stageReady, syscall.SYS_WRITE, uintptr(cio.Handshake), uintptr(unsafe.Pointer(&p.ready)), readySize)
	return p.addCommand()
}

func (p *Plan) add(mode opMode, stage opStage, nr uint32, args ...uintptr) {
	o := op{nr: nr, mode: mode, stage: stage}
	copy(o.args[:], args)
	p.ops = append(p.ops, o)
}

func (p *Plan) addExpecting(result uintptr, stage opStage, nr uint32, args ...uintptr) {
	p.add(opExpectResult, stage, nr, args...)
	p.ops[len(p.ops)-1].want = result
}

// addCountdown adds a call that is repeated with its first argument counting down from start to
// end.
func (p *Plan) addCountdown(start, end uintptr, stage opStage, nr uint32, args ...uintptr) {
	o := op{nr: nr, mode: opCountDown, stage: stage, want: end}
	o.args[0] = start
	copy(o.args[1:], args)
	p.ops = append(p.ops, o)
}

// addDescriptors adds the calls that set up descriptors 0 to 2 and close all others except the
// handshake socket and the secret files. They come early, because the child would otherwise
// hold copies of the shim's descriptors while it waits, including the shim's end of the
// handshake.
func (p *Plan) addDescriptors(cio *ChildIO) error {
	for i, fd := range [...]int{cio.Stdin, cio.Stdout, cio.Stderr} {
		p.add(opRequired, stageFiles, syscall.SYS_DUP3, uintptr(fd), uintptr(i), 0)
	}
	highest := uintptr(1<<31 - 1)
	if p.NoCloseRange {
		fd, err := proc.HighestFd()
		if err != nil {
			return errors.New("list the descriptors: " + err.Error())
		}
		highest = uintptr(max(fd, cio.Handshake+1))
	}
	p.keptFds = append(append(p.keptFds[:0], p.secretFds...), cio.Handshake)
	slices.Sort(p.keptFds)
	first := uintptr(3)
	for _, fd := range p.keptFds {
		p.addCloseRange(first, uintptr(fd)-1)
		first = uintptr(fd) + 1
	}
	p.addCloseRange(first, highest)
	for _, fd := range p.secretFds {
		p.add(opRequired, stageFiles, syscall.SYS_FCNTL, uintptr(fd), syscall.F_SETFD, 0)
	}
	return nil
}

// addCloseRange always adds exactly one op, because ExplainFailure looks up an op by
// index in a list built with different descriptors.
func (p *Plan) addCloseRange(first, last uintptr) {
	switch {
	case first > last:
		p.add(opOptional, stageFiles, syscall.SYS_GETPID)
	case p.NoCloseRange:
		p.addCountdown(last, first, stageFiles, syscall.SYS_CLOSE)
	default:
		p.add(opRequired, stageFiles, unix.SYS_CLOSE_RANGE, first, last, 0)
	}
}

// addCredentials adds the calls that set the run's keyring, user, groups, umask and no_new_privs. An
// unprivileged user cannot change credentials and keeps the current groups.
func (p *Plan) addCredentials() error {
	s := &p.spec
	if s.NewKeyring { // as proc.JoinNewKeyring does
		p.add(opOptional, stageCredentials, syscall.SYS_KEYCTL, unix.KEYCTL_JOIN_SESSION_KEYRING, 0)
	}
	if syscall.Geteuid() == 0 || s.UID != syscall.Getuid() || s.GID != syscall.Getgid() {
		const size = 4
		b := p.arena.allocWords((len(s.Groups)*size + size) / int(wordSize))
		if b == nil {
			return errArenaFull
		}
		groups := unsafe.Slice((*uint32)(unsafe.Pointer(unsafe.SliceData(b))), len(s.Groups))
		for i, g := range s.Groups {
			groups[i] = uint32(g)
		}
		g, u := uintptr(s.GID), uintptr(s.UID)
		p.add(opRequired, stageCredentials, syscall.SYS_SETGROUPS, uintptr(len(groups)), uintptr(unsafe.Pointer(unsafe.SliceData(groups))))
		p.add(opRequired, stageCredentials, syscall.SYS_SETRESGID, g, g, g)
		p.add(opRequired, stageCredentials, syscall.SYS_SETRESUID, u, u, u)
	}
	if s.UID != 0 {
		p.addDropCaps()
	}
	p.add(opOptional, stageUmask, syscall.SYS_UMASK, uintptr(s.Umask))
	if s.NoNewPrivs {
		p.add(opRequired, stageNoNewPrivs, syscall.SYS_PRCTL, unix.PR_SET_NO_NEW_PRIVS, 1, 0, 0, 0)
	}
	return nil
}
