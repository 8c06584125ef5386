package proc

import (
	"bytes"
	"strconv"
	"syscall"

	"golang.org/x/sys/unix"

	"github.com/dewarhq/dewar/internal/sys"
)

// OpenFiles is the number of descriptors of a process, and its soft RLIMIT_NOFILE. The zero value
// means unknown.
type OpenFiles struct {
	Pid         int
	Open, Limit int64
}

// Exhausted reports whether the process is at its limit. It allows a small margin, because a
// server closes the connections that it fails to serve.
func (f OpenFiles) Exhausted() bool { return f.Limit > 0 && f.Limit-f.Open <= max(2, f.Limit/100) }

// Fuller returns whichever of f and other has used more of its limit.
func (f OpenFiles) Fuller(other OpenFiles) OpenFiles {
	if f.Limit == 0 || other.Open*f.Limit > f.Open*other.Limit {
		return other
	}
	return f
}

// ReadOpenFiles returns the zero value if the process has exited or may not be inspected.
func ReadOpenFiles(pid int) OpenFiles {
	var buf [2048]byte
	n, err := ReadEntry(pid, "limits", buf[:])
	if err != nil {
		return OpenFiles{}
	}
	_, row, _ := bytes.Cut(buf[:n], []byte("Max open files"))
	soft, _, _ := bytes.Cut(bytes.TrimLeft(row, " "), []byte(" "))
	limit, ok := sys.ParseDecimal(soft)
	open, err := countFds(pid, buf[:])
	if !ok || err != nil {
		return OpenFiles{}
	}
	return OpenFiles{Pid: pid, Open: open, Limit: int64(limit)}
}

func countFds(pid int, scratch []byte) (count int64, err error) {
	var st unix.Stat_t
	if unix.Stat("/proc/"+strconv.Itoa(pid)+"/fd", &st) == nil && st.Size > 0 { // since kernel 6.2
		return st.Size, nil
	}
	dir, err := sys.OpenatZ(unix.AT_FDCWD, Path(scratch, pid, "fd"), syscall.O_RDONLY|syscall.O_DIRECTORY, 0)
	if err != nil {
		return 0, err
	}
	defer sys.Close(dir)
	err = sys.ForEachDirEntry(dir, scratch, func(name []byte) {
		if name[0] != '.' {
			count++
		}
	})
	return count, err
}
