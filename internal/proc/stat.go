package proc

import (
	"bytes"
	"errors"

	"github.com/dewarhq/dewar/internal/sys"
)

// Stat holds selected fields of /proc/<pid>/stat.
type Stat struct {
	Pid     int
	State   byte // 'R', 'S', 'D', 'T' (stopped), 'Z' (zombie), 'X' (dead) …
	Ppid    int
	Pgid    int
	Sid     int
	Exiting bool // the process, or at least its main thread, is exiting
	Threads int
	Start   uint64 // clock ticks since boot

	HasTerminal bool // a controlling terminal
}

// NanosecondsPerTick is the unit of Stat.Start on all supported architectures.
const NanosecondsPerTick = 10_000_000

// pfExiting is the kernel's PF_EXITING bit in the flags field.
const pfExiting = 4

// ParseStat parses the content of /proc/<pid>/stat. The command's name may contain any
// characters, and ends at the last parenthesis.
func ParseStat(b []byte) (Stat, error) {
	var s Stat
	open, end := bytes.IndexByte(b, ' '), bytes.LastIndexByte(b, ')')
	if open <= 0 || end < open || end+2 >= len(b) {
		return s, errors.New("malformed /proc/<pid>/stat")
	}
	pid, ok := sys.ParseDecimal(b[:open])
	rest := b[end+2:]
	s.Pid, s.State = int(pid), rest[0]
	// Fields are numbered as in proc(5), where the state is field 3.
	for field := 3; ok && field <= 22; field++ {
		next := bytes.IndexByte(rest, ' ')
		if next < 0 {
			return s, errors.New("/proc/<pid>/stat is truncated")
		}
		var n uint64
		switch field {
		case 4, 5, 6, 9, 20, 22:
			n, ok = sys.ParseDecimal(rest[:next])
		}
		switch field {
		case 4:
			s.Ppid = int(n)
		case 5:
			s.Pgid = int(n)
		case 6:
			s.Sid = int(n)
		case 7:
			s.HasTerminal = rest[0] != '0'
		case 9:
			s.Exiting = n&pfExiting != 0
		case 20:
			s.Threads = int(n)
		case 22:
			s.Start = n
		}
		rest = rest[next+1:]
	}
	if !ok {
		return s, errors.New("invalid number in /proc/<pid>/stat")
	}
	return s, nil
}

// ReadStat reads /proc/<pid>/stat. The error is ENOENT or ESRCH if the process is gone.
func ReadStat(pid int) (Stat, error) {
	var buf [512]byte
	n, err := ReadEntry(pid, "stat", buf[:])
	if err != nil {
		return Stat{}, err
	}
	return ParseStat(buf[:n])
}

// Alive reports whether the process with the given pid and start time exists and is not a
// zombie.
func Alive(pid int, start uint64) bool {
	s, err := ReadStat(pid)
	return err == nil && s.Start == start && !s.Dead()
}

// Dead reports whether the process has exited. A process in which only the main thread has
// exited looks like a zombie but is still alive.
func (s *Stat) Dead() bool { return s.State == 'X' || s.State == 'Z' && s.Threads <= 1 }
