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

// addLimits adds the calls that set resource limits and the nice value.
func (p *Plan) addLimits() error {
	s := &p.spec
	if len(s.Rlimits) == 0 {
		p.add(opRequired, stageLimit, syscall.SYS_PRLIMIT64, 0, unix.RLIMIT_NOFILE, uintptr(unsafe.Pointer(&p.fileLimit)), 0)
	}
	for i := 0; i+2 < len(s.Rlimits); i += 3 {
		resource, soft, hard := s.Rlimits[i], s.Rlimits[i+1], s.Rlimits[i+2]
		limit := p.arena.allocWords(2) // a struct rlimit
		if limit == nil {
			return errArenaFull
		}
		limit[0], limit[1] = uintptr(soft), uintptr(hard)
		if slices.Contains(s.Capped, resource) && !canRaiseLimits() {
			if err := p.clampLimit(resource, limit); err != nil {
				return err
			}
		}
		p.add(opRequired, stageLimit, syscall.SYS_PRLIMIT64, 0, uintptr(resource), uintptr(unsafe.Pointer(&limit[0])), 0)
	}
	mode := opOptional
	if s.NiceExplicit {
		mode = opRequired
	}
	p.add(mode, stageNice, syscall.SYS_SETPRIORITY, 0, 0, uintptr(s.Nice))
	return nil
}

// canRaiseLimits reports whether the process has CAP_SYS_RESOURCE, which root in a container
// may lack.
func canRaiseLimits() bool {
	head, sets := unix.CapUserHeader{Version: unix.LINUX_CAPABILITY_VERSION_3}, [2]unix.CapUserData{}
	err := unix.Capget(&head, &sets[0])
	return err == nil && sets[0].Effective&(1<<unix.CAP_SYS_RESOURCE) != 0
}

// clampLimit lowers a soft and a hard limit to the shim's own hard limit.
func (p *Plan) clampLimit(resource int, limit []uintptr) error {
	current := p.fileLimit
	if resource != unix.RLIMIT_NOFILE { // the shim has raised its own RLIMIT_NOFILE; fileLimit is the original
		if err := syscall.Getrlimit(resource, &current); err != nil {
			return errors.New("get the " + resourceName(resource) + " limit: " + err.Error())
		}
	}
	for i := range limit {
		limit[i] = min(limit[i], uintptr(current.Max))
	}
	return nil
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
