package spawn

import (
	"errors"
	"slices"
	"strconv"
	"syscall"
	"unsafe"

	"golang.org/x/sys/unix"

	"github.com/dewarhq/dewar/internal/proc"
	"github.com/dewarhq/dewar/internal/sys"
)

// addLimits adds the calls that set resource limits, the nice value and the CPU affinity.
func (p *Plan) addLimits() error {
	s := &p.spec
	if len(s.Rlimits) == 0 {
		p.add(opRequired, stageLimit, syscall.SYS_PRLIMIT64, 0, unix.RLIMIT_NOFILE, uintptr(unsafe.Pointer(&p.fileLimit)), 0)
	}
	for _, limit := range s.Rlimits {
		var err error
		if slices.Contains(s.Capped, limit.Resource) {
			err = p.addDefaultLimit(limit.Resource, uintptr(limit.Soft), uintptr(limit.Hard))
		} else {
			err = p.addLimit(opRequired, limit.Resource, uintptr(limit.Soft), uintptr(limit.Hard))
		}
		if err != nil {
			return err
		}
	}
	mode := opOptional
	if s.NiceExplicit {
		mode = opRequired
	}
	p.add(mode, stageNice, syscall.SYS_SETPRIORITY, 0, 0, uintptr(s.Nice))
	if s.AllCPUs {
		return p.addAffinityReset()
	}
	return nil
}

// addAffinityReset adds the call that allows all CPUs of the run's cpuset. Since Linux 6.2, joining a cpuset
// no longer replaces an inherited affinity, such as systemd's CPUAffinity, but intersects with it. The call
// may fail, because a seccomp filter must not prevent the start.
func (p *Plan) addAffinityReset() error {
	const maskSize = 8192 / 8 // in bytes, for the most CPUs that Linux supports
	mask := p.arena.allocWords(maskSize / int(wordSize))
	if mask == nil {
		return errArenaFull
	}
	for i := range mask {
		mask[i] = ^uintptr(0)
	}
	p.add(opOptional, stageCgroup, unix.SYS_SCHED_SETAFFINITY, 0, maskSize, uintptr(unsafe.Pointer(&mask[0])))
	return nil
}

// addLimit adds the call that sets one resource limit.
func (p *Plan) addLimit(mode opMode, resource int, soft, hard uintptr) error {
	limit := p.arena.allocWords(2) // a struct rlimit
	if limit == nil {
		return errArenaFull
	}
	limit[0] = soft
	limit[1] = hard
	p.add(mode, stageLimit, syscall.SYS_PRLIMIT64, 0, uintptr(resource), uintptr(unsafe.Pointer(&limit[0])), 0)
	return nil
}

// addDefaultLimit adds the calls that set a limit, or lower it to the shim's own hard limit if
// that cannot be raised. Only trying shows whether it can: root in a user namespace has
// CAP_SYS_RESOURCE, but the kernel requires that capability in the initial namespace.
func (p *Plan) addDefaultLimit(resource int, soft, hard uintptr) error {
	current := p.fileLimit
	if resource != unix.RLIMIT_NOFILE { // the shim has raised its own RLIMIT_NOFILE; fileLimit is the original
		if err := syscall.Getrlimit(resource, &current); err != nil {
			return errors.New("get the " + resourceName(resource) + " limit: " + err.Error())
		}
	}
	ceiling := uintptr(current.Max)
	err := p.addLimit(opRequired, resource, min(soft, ceiling), min(hard, ceiling))
	if err != nil || hard <= ceiling {
		return err
	}
	return p.addLimit(opOptional, resource, soft, hard)
}

// resourceName returns the name of a resource of getrlimit(2) for an error message.
func resourceName(resource int) string {
	names := [...]string{"cpu", "fsize", "data", "stack", "core", "rss", "nproc", "nofile", "memlock", "as",
		"locks", "sigpending", "msgqueue", "nice", "rtprio", "rttime"}
	if resource < 0 || resource >= len(names) {
		return "resource " + strconv.Itoa(resource)
	}
	return names[resource]
}

// addDropCaps adds the calls that drop the remaining capabilities of a non-root process,
// including inheritable ones that it could regain by executing a file. Changing credentials has
// already dropped the others. Kernels before 4.3 have no ambient set, so that call is allowed
// to fail.
func (p *Plan) addDropCaps() {
	p.add(opOptional, stageCaps, syscall.SYS_PRCTL, unix.PR_CAP_AMBIENT, unix.PR_CAP_AMBIENT_CLEAR_ALL, 0, 0, 0)
	p.add(opRequired, stageCaps, syscall.SYS_CAPSET, uintptr(unsafe.Pointer(&p.capHeader)), uintptr(unsafe.Pointer(&p.noCaps)))
}

// WriteOOMAdj sets a child's oom_score_adj. The child does not share memory with the shim, so
// the shim's value is unaffected. A spec with neither limits nor an adjustment comes from an
// older supervisor.
func (p *Plan) WriteOOMAdj(pid int) error {
	spec := &p.spec
	if len(spec.Rlimits) == 0 && spec.OOMAdj == 0 && !spec.OOMAdjExplicit {
		return nil
	}
	var scratch [64]byte
	var number [8]byte
	fd, err := sys.OpenatZ(unix.AT_FDCWD, proc.Path(scratch[:], pid, "oom_score_adj"), syscall.O_WRONLY, 0)
	if err == nil {
		err = sys.WriteFull(fd, strconv.AppendInt(number[:0], int64(spec.OOMAdj), 10))
		sys.Close(fd)
	}
	if err != nil && spec.OOMAdjExplicit {
		return errors.New("set oom_score_adj to " + strconv.Itoa(spec.OOMAdj) + ": " + err.Error())
	}
	return nil
}
