package supervisor

import (
	"os"
	"slices"
	"strings"
	"time"
	"unicode/utf8"

	"github.com/dewarhq/dewar/internal/safefile"
	"github.com/dewarhq/dewar/sandbox"
	"github.com/dewarhq/dewar/shim/protocol"
	"github.com/dewarhq/dewar/supervisor/machine"
	"github.com/dewarhq/dewar/task"
)

// Limits on the output of a failed run that is stored in the journal.
const (
	tailLines = 5
	tailBytes = 2 << 10
)

// outputTails returns the last lines of a failed run's stderr, which the shim may have put in
// its status, and of its stdout. Unreadable output counts as empty.
func (l *launchedTask) outputTails(id task.RunID, s protocol.Status) (stderr, stdout string) {
	switch {
	case s.Tail != "":
		stderr = s.Tail
		if s.Dropped == 0 {
			stderr = l.dropOldError(id, "stderr", stderr)
		}
		stderr = lastLines(stderr)
	case l.processes[id.Process].Stderr == task.StderrToStdout:
		stderr = l.logTail(id, "stdout")
	default:
		stderr = l.logTail(id, "stderr")
	}
	if l.processes[id.Process].Stderr == task.StderrToStdout {
		return stderr, ""
	}
	return stderr, l.logTail(id, "stdout")
}

// statLog describes a log file. It returns nil if the file cannot be read.
func (l *launchedTask) statLog(id task.RunID, stream string) os.FileInfo {
	f, err := safefile.Open(string(l.dir), l.dir.Logs(id)+"/"+stream)
	if err != nil {
		return nil
	}
	defer f.Close()
	info, _ := f.Stat() // nil on error
	return info
}

// logTail returns the last lines of one of a run's log files, or "" if it cannot be read.
func (l *launchedTask) logTail(id task.RunID, stream string) string {
	uid := os.Geteuid()
	if u, err := l.user(l.processes[id.Process]); err == nil {
		uid = u.UID
	}
	end, err := sandbox.ReadLogTail(l.dir, id, stream, uid, 2*tailBytes)
	if err != nil {
		return ""
	}
	return lastLines(l.dropOldError(id, stream, string(end)))
}

// dropOldError reduces the end of a log to its final lines if those look like a stack trace without
// its error, so that an error from long before is not taken for theirs.
func (l *launchedTask) dropOldError(id task.RunID, stream, end string) string {
	size, ok := l.finalSize(id, stream)
	if !ok || size >= int64(len(end)) {
		return end
	}
	old := end[:len(end)-int(size)]
	final := end[strings.LastIndexByte(old, '\n')+1:]
	if strings.TrimSpace(final) == "" || machine.ErrorLine(strings.Split(final, "\n")) >= 0 {
		return end
	}
	return final
}

// finalSize returns the number of bytes that were written to a log within FinalOutputWindow of its
// last write. ok is false unless its timestamps show an earlier write.
func (l *launchedTask) finalSize(id task.RunID, stream string) (size int64, ok bool) {
	const recordSize, maxRecords = protocol.TimesRecordSize, 1024
	log := l.statLog(id, stream)
	if log == nil {
		return 0, false
	}
	index, err := safefile.Open(string(l.dir), l.dir.Logs(id)+"/"+protocol.TimesName(stream))
	if err != nil {
		return 0, false
	}
	defer index.Close()
	info, err := index.Stat()
	if err != nil {
		return 0, false
	}
	records := make([]byte, maxRecords*recordSize)
	n, _ := index.ReadAt(records, max(0, info.Size()/recordSize-maxRecords)*recordSize) // usually short
	for record := range slices.Chunk(records[:n-n%recordSize], recordSize) {
		ms, offset := protocol.ReadTime([recordSize]byte(record))
		if log.ModTime().Sub(time.UnixMilli(ms)) <= machine.FinalOutputWindow {
			return log.Size() - offset, ok && offset <= log.Size()
		}
		ok = true
	}
	return 0, false
}

// lastLines returns the last lines of text, or of the error at its end, as at most tailBytes of
// valid UTF-8 without a trailing newline. Control characters other than tabs are replaced with
// spaces to make the result safe for terminals.
func lastLines(text string) string {
	text = strings.Join(machine.LastLines(text, tailLines), "\n")
	if len(text) > tailBytes {
		text = text[len(text)-tailBytes:]
		for len(text) > 0 && !utf8.RuneStart(text[0]) {
			text = text[1:]
		}
	}
	text = strings.ToValidUTF8(text, "\ufffd")
	text = strings.Map(func(r rune) rune {
		if r < ' ' && r != '\n' && r != '\t' || r == 0x7f {
			return ' '
		}
		return r
	}, text)
	for len(text) > tailBytes { // U+FFFD may be longer than what it replaces
		_, size := utf8.DecodeRuneInString(text)
		text = text[size:]
	}
	return text
}
