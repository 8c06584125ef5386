package taskdir

import (
	"bytes"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"

	"github.com/dewarhq/dewar/internal/safefile"
	"github.com/dewarhq/dewar/task"
)

// Stream names an output stream of a process.
type Stream string

const (
	Stdout Stream = "stdout"
	Stderr Stream = "stderr"
	Event  Stream = "event" // not a log; see LinesOptions.Events
)

// OpenLog opens the newest file of a run's log. It does not follow symlinks or block on special
// files that the user may have placed there. The error matches fs.ErrNotExist if there is no
// log.
func OpenLog(dir task.Dir, id task.RunID, s Stream) (*os.File, error) {
	f, err := safefile.Open(string(dir), dir.Logs(id)+"/"+string(s))
	if err != nil {
		return nil, fmt.Errorf("open the log of %s: %w", id, err)
	}
	return f, nil
}

// ReadLogTail returns up to limit bytes from the end of a run's log, or nil if there is no log.
func ReadLogTail(dir task.Dir, id task.RunID, s Stream, limit int64) ([]byte, error) {
	f, err := OpenLog(dir, id, s)
	if errors.Is(err, fs.ErrNotExist) {
		return nil, nil
	}
	if err != nil {
		return nil, err
	}
	defer f.Close()
	end, err := safefile.End(f, limit)
	if err != nil {
		return nil, fmt.Errorf("read the log: %w", err)
	}
	return end, nil
}

// LastLine returns the last non-blank line of a run's log without its terminator, or "" if
// there is none.
func LastLine(dir task.Dir, id task.RunID, s Stream) (string, error) {
	end, err := ReadLogTail(dir, id, s, 4096)
	end = bytes.TrimRight(end, "\r\n \t")
	return string(end[bytes.LastIndexByte(end, '\n')+1:]), err
}

// lastLinesOffset returns the offset of the last n lines of a file, and how many of them it lacks.
func lastLinesOffset(f *os.File, n int) (offset int64, missing int, err error) {
	info, err := f.Stat()
	if err != nil {
		return 0, 0, fmt.Errorf("read the log: %w", err)
	}
	end := info.Size()
	if n == 0 || end == 0 {
		return end, n, nil
	}
	buf := make([]byte, 64<<10)
	for offset := end; offset > 0; {
		part := buf[:min(int64(len(buf)), offset)]
		offset -= int64(len(part))
		if _, err := f.ReadAt(part, offset); err != nil && err != io.EOF {
			return 0, 0, fmt.Errorf("read the log: %w", err)
		}
		for i := len(part) - 1; i >= 0; i-- {
			// A newline at the end of the file does not start another line.
			if part[i] == '\n' && offset+int64(i) != end-1 {
				n--
				if n == 0 {
					return offset + int64(i) + 1, 0, nil
				}
			}
		}
	}
	return 0, n - 1, nil
}
