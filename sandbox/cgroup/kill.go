package cgroup

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"syscall"
	"time"

	"golang.org/x/sys/unix"
)

const (
	// again is the time after which SIGKILL is repeated if the group is not empty yet. A process
	// may have been moved in meanwhile, of which no event tells.
	again = time.Second
	// freezing is how long a v1 group may take to freeze before it is killed unfrozen. A process in
	// uninterruptible sleep never freezes.
	freezing = 500 * time.Millisecond
	// batch is the number of processes for which pidfds are open at a time.
	batch = 256
)

// Kill kills all processes in the group and below, whatever their state, and waits until they are
// gone. A nil error means that the group and those below were seen empty in every hierarchy. If ctx
// ends first, the error is a *StillRunningError. If ctx never ends, Kill may wait for ever.
//
// On v1 a process that is frozen by a group above does not die: thaw that group first.
func (g Group) Kill(ctx context.Context) error {
	s, err := newStopper(ctx)
	if err != nil {
		return err
	}
	err = g.kill(s)
	if closed := s.close(); err == nil {
		err = closed
	}
	if ended := ctx.Err(); ended != nil && errors.Is(err, ended) {
		return g.alive(errors.Join(ended, s.refused))
	}
	return err
}

func (g Group) kill(s *stopper) error {
	for {
		populated, err := g.Populated()
		if err != nil || !populated {
			return err
		}
		if dir := g.unified(); dir != "" && exists(dir) {
			err = s.killUnified(g, dir)
		}
		if err == nil {
			err = s.killListed(g.someOrphans, g.freezer())
		}
		if err != nil {
			return err
		}
	}
}

// killUnified empties a directory of the unified hierarchy. It writes cgroup.kill (since 5.14),
// which no fork escapes, and waits until the kernel reports that the group is empty.
func (s *stopper) killUnified(g Group, dir string) error {
	for {
		err := writeFile(dir+"/cgroup.kill", "1")
		if gone(err) && exists(dir) {
			err = s.killListed(func() ([]int, error) { return procs(nil, dir) }, freezer{file: dir + "/cgroup.freeze", on: "1", off: "0"})
		}
		if unsupported(err) {
			return s.killListed(func() ([]int, error) { return owners(dir) }, freezer{})
		}
		if err != nil && !gone(err) {
			return err
		}
		empty, err := s.await(dir, func(now state) bool { return !now.populated }, again)
		if err != nil || empty {
			return err
		}
	}
}

// owners returns the processes that have threads in a threaded group or below it. The kernel
// refuses to kill such a group, and lists its processes in its domain, a group above.
func owners(dir string) (all []int, err error) {
	err = walk(dir, func(at string) error {
		return unlessMissing(withFile(at+"/cgroup.threads", func(b []byte) {
			for _, thread := range pids(nil, b) {
				if pid := ownerOf(thread); pid > 0 {
					all = append(all, pid)
				}
			}
		}))
	})
	slices.Sort(all)
	return slices.Compact(all), err
}

// killListed kills the processes that list returns until it returns none. It freezes the group
// first, so that no process can fork, kills them one by one, and thaws the group. Once all listed
// processes have a pending SIGKILL, it does not freeze them again: on v1 a frozen process does not
// exit, and with little CPU time exiting takes long anyway.
func (s *stopper) killListed(list func() ([]int, error), f freezer) error {
	for {
		left, err := list()
		if err != nil || len(left) == 0 {
			return err
		}
		ice := f
		if !slices.ContainsFunc(left, func(pid int) bool { return !s.killed[pid] }) {
			ice = freezer{}
		}
		if err := s.killFrozen(list, ice); err != nil {
			return err
		}
		if left, err = list(); err != nil {
			return err
		}
		if err := s.exits(left); err != nil {
			return err
		}
	}
}

// killFrozen always thaws the group in the end.
func (s *stopper) killFrozen(list func() ([]int, error), f freezer) error {
	frozen, err := f.freeze(s, freezing)
	if err == nil || errors.Is(err, s.ctx.Err()) {
		err = s.killEach(list, frozen)
	}
	return errors.Join(err, f.thaw())
}

func (s *stopper) killEach(list func() ([]int, error), frozen bool) error {
	if frozen { // a frozen process does not exit, so its pid cannot be reused
		left, err := list()
		if err != nil {
			return err
		}
		for _, pid := range left {
			s.note(pid, kill(pid, syscall.SIGKILL))
		}
		return nil
	}
	return signalEach(list, syscall.SIGKILL, s.note)
}

// note records that a process was sent SIGKILL, and keeps the first error.
func (s *stopper) note(pid int, err error) {
	s.killed[pid] = err == nil
	if err != nil && s.refused == nil {
		s.refused = fmt.Errorf("send KILL to %d: %w", pid, err)
	}
}

// exits waits until the first processes of a list have exited, but at most until SIGKILL is to be
// repeated. It uses pidfds (since 5.3); on older kernels it waits for a moment.
func (s *stopper) exits(left []int) error {
	fds := make([]unix.PollFd, 0, batch)
	for _, pid := range left[:min(len(left), batch)] {
		if fd, err := unix.PidfdOpen(pid, 0); err == nil {
			fds = append(fds, unix.PollFd{Fd: int32(fd), Events: unix.POLLIN})
		}
	}
	err := s.allExit(fds)
	for _, one := range fds {
		if closed := unix.Close(int(one.Fd)); err == nil {
			err = closed
		}
	}
	return err
}

func (s *stopper) allExit(fds []unix.PollFd) error {
	start := time.Now()
	waiting := append([]unix.PollFd(nil), fds...)
	for len(waiting) > 0 && time.Since(start) < again {
		if err := s.wait(waiting, again-time.Since(start)); err != nil {
			return err
		}
		still := waiting[:0]
		for _, one := range waiting {
			if one.Revents == 0 {
				still = append(still, one)
			}
		}
		waiting = still
	}
	// A process is still listed for a moment after it has exited. Before 5.3 there are no pidfds,
	// and this is the only wait.
	return s.wait(nil, time.Millisecond)
}

// Signal sends sig once to each process in the group and below. A process that has ended meanwhile
// is no error. Processes of another pid namespace are left out.
func (g Group) Signal(sig syscall.Signal) error {
	var all []error
	err := signalEach(g.Procs, sig, func(pid int, err error) {
		if err != nil {
			all = append(all, fmt.Errorf("send %s to %d (%s): %w", unix.SignalName(sig), pid, command(pid), err))
		}
	})
	return errors.Join(append(all, err)...)
}

// signalEach sends sig once to each listed process, and calls told with the result. A pid may be
// reused between listing and signalling. Therefore signalEach first opens a pidfd and then lists
// the processes again: a process that is still listed, and still takes the signal, was in the
// group.
func signalEach(list func() ([]int, error), sig syscall.Signal, told func(pid int, err error)) error {
	left, err := list()
	if err != nil {
		return err
	}
	for len(left) > 0 {
		some := left[:min(len(left), batch)]
		left = left[len(some):]
		if err := signalSome(some, list, sig, told); err != nil {
			return err
		}
	}
	return nil
}

func signalSome(some []int, list func() ([]int, error), sig syscall.Signal, told func(pid int, err error)) (err error) {
	held := make(map[int]int, len(some))
	defer func() {
		for _, fd := range held {
			if closed := unix.Close(fd); err == nil {
				err = closed
			}
		}
	}()
	for _, pid := range some {
		if pid <= 0 {
			continue
		}
		fd, err := unix.PidfdOpen(pid, 0)
		switch {
		case err == nil:
			held[pid] = fd
		case errors.Is(err, syscall.ENOSYS): // before 5.3
			told(pid, kill(pid, sig))
		case !errors.Is(err, syscall.ESRCH) && !errors.Is(err, syscall.EINVAL): // EINVAL: the number is a thread's
			told(pid, err)
		}
	}
	if len(held) == 0 {
		return nil
	}
	listed, err := list()
	if err != nil {
		return err
	}
	for _, pid := range listed {
		if fd, ok := held[pid]; ok {
			told(pid, unlessGone(unix.PidfdSendSignal(fd, sig, nil, 0)))
		}
	}
	return nil
}

// kill ignores pids that stand for more than one process, 0 and below.
func kill(pid int, sig syscall.Signal) error {
	if pid <= 0 {
		return nil
	}
	return unlessGone(unix.Kill(pid, sig))
}

func unlessGone(err error) error {
	if errors.Is(err, syscall.ESRCH) {
		return nil
	}
	return err
}
