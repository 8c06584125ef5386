package supervisor

import (
	"os"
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
// its status, and of its stdout if stderr is empty or old. Unreadable output counts as empty.
func (l *launchedTask) outputTails(id task.RunID, s protocol.Status) (stderr, stdout string) {
	switch {
	case s.Tail != "":
		stderr = lastLines(s.Tail)
	case l.processes[id.Process].Stderr == task.StderrToStdout:
		return l.logTail(id, "stdout"), ""
	default:
		stderr = l.logTail(id, "stderr")
	}
	if stderr != "" && (s.Dropped > 0 || !l.stderrIsOld(id)) { // an incomplete log does not show its age
		return stderr, ""
	}
	return stderr, l.logTail(id, "stdout")
}

// stderrIsOld reports whether a run kept writing to stdout after its last write to stderr.
func (l *launchedTask) stderrIsOld(id task.RunID) bool {
	stderr := l.lastWrite(id, "stderr")
	return !stderr.IsZero() && l.lastWrite(id, "stdout").Sub(stderr) > machine.FinalOutputWindow
}

// lastWrite returns the modification time of a log file, or the zero time if it cannot be read.
func (l *launchedTask) lastWrite(id task.RunID, stream string) time.Time {
	f, err := safefile.Open(string(l.dir), l.dir.Logs(id)+"/"+stream)
	if err != nil {
		return time.Time{}
	}
	defer f.Close()
	info, err := f.Stat()
	if err != nil {
		return time.Time{}
	}
	return info.ModTime()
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
	return lastLines(string(end))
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
