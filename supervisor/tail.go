package supervisor

import (
	"os"
	"slices"
	"strings"
	"time"

	"github.com/dewarhq/dewar/internal/logscan"
	"github.com/dewarhq/dewar/internal/safefile"
	"github.com/dewarhq/dewar/internal/text"
	"github.com/dewarhq/dewar/sandbox"
	"github.com/dewarhq/dewar/shim/protocol"
	"github.com/dewarhq/dewar/supervisor/machine"
	"github.com/dewarhq/dewar/task"
)

// Limits on the output of a failed run that is stored in the journal.
const (
	tailLines = 5
	tailBytes = 2 << 10

	searchedBytes = 64 << 10 // at the end of a log
)

// outputTails returns an excerpt of a failed run's stderr, whose end the shim may have put in its
// status, and of its stdout. Unreadable output counts as empty.
func (l *launchedTask) outputTails(id task.RunID, s protocol.Status) (stderr, stdout string) {
	if l.processes[id.Process].Stderr != task.StderrToStdout {
		return l.excerpt(id, "stderr", s), l.excerpt(id, "stdout", protocol.Status{})
	}
	if s.Tail != "" {
		return l.excerpt(id, "stderr", s), ""
	}
	return l.excerpt(id, "stdout", s), ""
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

// excerpt returns the lines of one stream that explain a failure. It prefers the log file, which has
// more of a long stack trace than the status.
func (l *launchedTask) excerpt(id task.RunID, stream string, s protocol.Status) string {
	end := s.Tail
	if log := l.readLogEnd(id, stream); strings.HasSuffix(log, end) {
		end = log
	}
	oldLines := 0
	isFinal := func(at, lastWrite time.Time) bool { return lastWrite.Sub(at) <= logscan.FinalOutputWindow }
	if size, ok := l.sizeFrom(id, stream, isFinal); ok && s.Dropped == 0 && size < int64(len(end)) {
		oldLines = strings.Count(end[:len(end)-int(size)], "\n")
	}
	if len(end) == protocol.MaxTail || len(end) == searchedBytes { // it may begin within a URL
		end = text.RedactFirstWord(end)
	}
	return lastLines(text.StripEscapes(end), oldLines)
}

// readLogEnd returns the end of a log, or "" if it cannot be read.
func (l *launchedTask) readLogEnd(id task.RunID, stream string) string {
	uid := os.Geteuid()
	if u, err := l.user(l.processes[id.Process]); err == nil {
		uid = u.UID
	}
	log, err := sandbox.ReadLogTail(l.dir, id, stream, uid, searchedBytes)
	if err != nil {
		return ""
	}
	return string(log)
}

// addErrorsBeforeStop extends the excerpts of a run that has had its stop signal, because they
// usually show only its shutdown. stop may be nil.
func (l *launchedTask) addErrorsBeforeStop(e *machine.Ended, stop *machine.StopState) {
	if stop == nil {
		return
	}
	at := time.Unix(0, stop.At.Wall)
	stdout := l.errorBefore(e.RunID, "stdout", at)
	if l.processes[e.Process].Stderr == task.StderrToStdout {
		e.Tail = prependError(stdout, e.Tail)
		return
	}
	e.Tail = prependError(l.errorBefore(e.RunID, "stderr", at), e.Tail)
	e.StdoutTail = prependError(stdout, e.StdoutTail)
}

// errorBefore returns the last error that a run has logged before its stop signal, or "".
func (l *launchedTask) errorBefore(id task.RunID, stream string, stop time.Time) string {
	log := l.readLogEnd(id, stream)
	size, _ := l.sizeFrom(id, stream, func(at, _ time.Time) bool { return at.After(stop) })
	afterStop := min(max(size, 0), int64(len(log)))
	lines := strings.Split(log[:len(log)-int(afterStop)], "\n")
	i := logscan.LastError(lines)
	if i < 0 {
		return ""
	}
	return strings.TrimSpace(text.StripEscapes(lines[i]))
}

// prependError puts a message above an excerpt, as that of a stack trace would be. It leaves an excerpt
// unchanged that has such a message already, or ends with this one.
func prependError(message, excerpt string) string {
	const maxMessageBytes = 400
	message, _ = logscan.ShortenJSON(text.RedactURLs(message), maxMessageBytes)
	message = lastLines(text.TruncateMiddle(message, maxMessageBytes), 0)
	head := message + "\n" + logscan.Omission + "\n"
	isRedundant := strings.HasSuffix(excerpt, message) || strings.Contains(excerpt, logscan.Omission)
	if excerpt == "" || isRedundant {
		return excerpt
	}
	if extended := head + fitJSON(excerpt, tailBytes-len(head)); len(extended) <= tailBytes {
		return extended
	}
	return excerpt
}

// fitJSON shortens the JSON log lines of an excerpt that exceeds limit bytes. Unlike a cut, that leaves
// them valid.
func fitJSON(excerpt string, limit int) string {
	if len(excerpt) <= limit {
		return excerpt
	}
	lines := strings.Split(excerpt, "\n")
	for i, line := range lines {
		lines[i], _ = logscan.ShortenJSON(line, limit/len(lines)-len("\n"))
	}
	return strings.Join(lines, "\n")
}

// sizeFrom returns the number of bytes in a log from the first write whose time matches. ok is false
// unless the log's timestamps show an earlier write.
func (l *launchedTask) sizeFrom(id task.RunID, stream string, matches func(at, lastWrite time.Time) bool) (size int64, ok bool) {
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
		if matches(time.UnixMilli(ms), log.ModTime()) {
			return log.Size() - offset, ok && offset <= log.Size()
		}
		ok = true
	}
	return 0, false
}

// lastLines returns the logscan.Excerpt of output, whose first oldLines were written well before its end,
// as at most tailBytes of valid UTF-8 without a trailing newline. Control characters other than tabs are
// replaced with spaces to make the result safe for terminals.
func lastLines(output string, oldLines int) string {
	lines := strings.Split(strings.TrimRight(output, " \t\r\n"), "\n")
	if oldLines < len(lines) && logscan.ErrorLine(lines[oldLines:]) < 0 { // an old error does not belong to the final trace
		lines = lines[oldLines:]
		oldLines = 0
	}
	var selected []string
	indexes := logscan.Excerpt(lines, tailLines, func(i int) bool { return i >= oldLines })
	for _, i := range indexes {
		if i < 0 {
			selected = append(selected, logscan.Omission)
		} else {
			selected = append(selected, lines[i])
		}
	}
	startsWithError := indexes[len(indexes)-1] < len(lines)-1
	if startsWithError && logscan.ErrorLine(selected) > 0 { // the line at the cut would be taken for the error
		selected = append(selected, "\t"+logscan.Omission)
	}
	excerpt := strings.ToValidUTF8(strings.Join(selected, "\n"), "\ufffd")
	excerpt = strings.Map(func(r rune) rune {
		isControl := r < ' ' || r == 0x7f
		if isControl && r != '\n' && r != '\t' {
			return ' '
		}
		return r
	}, excerpt)
	return text.Tail(fitJSON(excerpt, tailBytes), tailBytes)
}
