package supervisor

import (
	"os"
	"slices"
	"strings"
	"time"

	"github.com/dewarhq/dewar/internal/logscan"
	"github.com/dewarhq/dewar/internal/mask"
	"github.com/dewarhq/dewar/internal/safefile"
	"github.com/dewarhq/dewar/internal/text"
	"github.com/dewarhq/dewar/sandbox"
	"github.com/dewarhq/dewar/shim/client"
	"github.com/dewarhq/dewar/shim/protocol"
	"github.com/dewarhq/dewar/supervisor/machine"
	"github.com/dewarhq/dewar/task"
)

// searchedBytes is how much of the end of a log is searched for the cause of a failure.
const searchedBytes = 64 << 10

// failedOutput reads the output of a failed run, for the record of its exit. Statuses, notifications, Mesos
// and the scheduler all quote that record, so secrets are masked here. Unreadable output counts as empty.
type failedOutput struct {
	launch  *launchedTask
	id      task.RunID
	secrets mask.Secrets
}

// failedOutput must be called before the run's exit is acknowledged, after which the shim drops its secrets.
func (l *launchedTask) failedOutput(id task.RunID, shimPid int) failedOutput {
	o := failedOutput{launch: l, id: id}
	if p := l.processes[id.Process]; len(p.Secrets)+len(p.SecretFiles) > 0 {
		o.secrets = mask.New(client.KnownSecrets(l.dir, shimPid, id))
	}
	return o
}

// tails returns an excerpt of the run's stderr, whose end the shim may have put in its status, and of its
// stdout.
func (o failedOutput) tails(run machine.Run, s protocol.Status) (stderr, stdout string) {
	if o.launch.processes[o.id.Process].Stderr != task.StderrToStdout {
		return o.excerpt(run, "stderr", s), o.excerpt(run, "stdout", protocol.Status{})
	}
	return o.excerpt(run, "stdout", s), ""
}

// excerpt returns the lines of one stream that explain the failure. It prefers the log file, which has
// more of a long stack trace than the status.
func (o failedOutput) excerpt(run machine.Run, stream string, s protocol.Status) string {
	log := o.readLogEnd(stream)
	end := s.Tail
	if strings.HasSuffix(log, end) {
		end = log
	}
	oldLines := 0
	isFinal := func(at, lastWrite time.Time) bool { return lastWrite.Sub(at) <= logscan.FinalOutputWindow }
	if size, ok := o.sizeFrom(stream, isFinal); ok && s.Dropped == 0 && size < int64(len(end)) {
		oldLines = strings.Count(end[:len(end)-int(size)], "\n")
	}
	output := o.clean(end)
	switch {
	case run.Stop != nil: // its last lines usually show only its shutdown
		return prependError(o.errorBefore(stream, log, time.Unix(0, run.Stop.At.Wall)), lastLines(output, oldLines))
	case run.Kill == "" && o.hasFinalOutput(stream):
		return linesUpToError(output, oldLines)
	}
	return lastLines(output, oldLines)
}

// clean returns the end of a log without secrets, escape sequences and the earlier updates of a progress bar.
// It keeps the number of lines.
func (o failedOutput) clean(end string) string {
	if len(end) == protocol.MaxTail || len(end) == searchedBytes { // it may begin within a secret or a URL
		end = text.RedactFirstWord(o.secrets.MaskTail(end))
	} else {
		end = o.secrets.Mask(end)
	}
	lines := strings.Split(text.StripEscapes(end), "\n")
	for i, line := range lines {
		lines[i] = logscan.LastUpdate(line)
	}
	return strings.Join(lines, "\n")
}

// errorBefore returns the last error in the end of a log that the run has written before its stop signal, or "".
func (o failedOutput) errorBefore(stream, log string, stop time.Time) string {
	size, _ := o.sizeFrom(stream, func(at, _ time.Time) bool { return at.After(stop) })
	afterStop := min(max(size, 0), int64(len(log)))
	before := strings.TrimSuffix(log[:len(log)-int(afterStop)], "\n")
	if before == "" {
		return ""
	}
	lines := strings.Split(o.clean(log), "\n") // a secret may continue after the signal
	lines = lines[:strings.Count(before, "\n")+1]
	i := logscan.LastError(lines)
	if i < 0 {
		return ""
	}
	return strings.TrimSpace(lines[i])
}

// hasFinalOutput reports whether a stream has not fallen silent long before the other one.
func (o failedOutput) hasFinalOutput(stream string) bool {
	own := o.statLog(stream)
	return own == nil || !slices.ContainsFunc([]string{"stdout", "stderr"}, func(name string) bool {
		other := o.statLog(name)
		return other != nil && other.ModTime().Sub(own.ModTime()) > logscan.FinalOutputWindow
	})
}

// statLog describes a log file. It returns nil if the file cannot be read.
func (o failedOutput) statLog(stream string) os.FileInfo {
	f, err := safefile.Open(string(o.launch.dir), o.launch.dir.Logs(o.id)+"/"+stream)
	if err != nil {
		return nil
	}
	defer f.Close()
	info, _ := f.Stat() // nil on error
	return info
}

// readLogEnd returns the end of a log, or "" if it cannot be read.
func (o failedOutput) readLogEnd(stream string) string {
	uid := os.Geteuid()
	if u, err := o.launch.user(o.launch.processes[o.id.Process]); err == nil {
		uid = u.UID
	}
	log, err := sandbox.ReadLogTail(o.launch.dir, o.id, stream, uid, searchedBytes)
	if err != nil {
		return ""
	}
	return string(log)
}

// sizeFrom returns the number of bytes in a log from the first write whose time matches. ok is false
// unless the log's timestamps show an earlier write.
func (o failedOutput) sizeFrom(stream string, matches func(at, lastWrite time.Time) bool) (size int64, ok bool) {
	const recordSize, maxRecords = protocol.TimesRecordSize, 1024
	log := o.statLog(stream)
	if log == nil {
		return 0, false
	}
	index, err := safefile.Open(string(o.launch.dir), o.launch.dir.Logs(o.id)+"/"+protocol.TimesName(stream))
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
