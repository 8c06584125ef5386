package supervisor

import (
	"os"
	"slices"
	"sort"
	"strings"
	"time"

	"github.com/dewarhq/dewar/internal/safefile"
	"github.com/dewarhq/dewar/sandbox"
	"github.com/dewarhq/dewar/shim/client"
	"github.com/dewarhq/dewar/shim/protocol"
	"github.com/dewarhq/dewar/supervisor/machine"
	"github.com/dewarhq/dewar/task"
	"github.com/dewarhq/dewar/task/logscan"
	"github.com/dewarhq/dewar/task/mask"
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

// failedOutput must be called before the run's exit is acknowledged, after which the shim drops its secrets. ok
// is false if the run had secrets and the shim has not kept them, so that its output cannot be masked.
func (l *launchedTask) failedOutput(id task.RunID, shimPid int) (o failedOutput, ok bool) {
	o = failedOutput{launch: l, id: id}
	if !hasSecrets(l.processes[id.Process]) {
		return o, true
	}
	values, err := client.ReadSecrets(l.dir, shimPid, id)
	o.secrets = mask.New(values)
	return o, err == nil && len(values) > 0
}

// tails returns an excerpt of the run's stderr, whose end the shim may have put in its status, and of its
// stdout.
func (o failedOutput) tails(run machine.Run, s protocol.Status) (stderr, stdout string) {
	known := logscan.Run{
		Secrets:        o.secrets,
		ExitedByItself: run.Stop == nil && run.Kill == "",
		DiedOfSignal:   s.Signal > 0,
		Probes:         logscan.ProbesOf(&o.launch.Task, o.id.Process),
	}
	if run.Stop != nil {
		known.StopSignal = time.Unix(0, run.Stop.At.Wall)
	}
	if o.launch.processes[o.id.Process].Stderr == task.StderrToStdout {
		return logscan.QuoteRun(known, o.readLog("stdout", s.Tail))[0].Stored(), ""
	}
	quotations := logscan.QuoteRun(known, o.readLog("stderr", s.Tail), o.readLog("stdout", ""))
	return quotations[0].Stored(), quotations[1].Stored()
}

// readLog returns the end of a log, which has more of a long stack trace than the tail in the status. If the log
// lacks that tail, it returns the tail.
func (o failedOutput) readLog(stream, tail string) logscan.Log {
	end := o.readLogEnd(stream)
	info := o.statLog(stream)
	if info == nil || !strings.HasSuffix(end, tail) {
		return logscan.Log{End: logscan.SplitLines(tail, time.Now()), IsCut: len(tail) == protocol.MaxTail}
	}
	lines := logscan.SplitLines(end, info.ModTime())
	o.dateLines(stream, lines, info.Size()-int64(len(end)))
	return logscan.Log{End: lines, IsCut: len(end) == searchedBytes}
}

// dateLines gives each line the time of the write that has completed it. offset is where the first line starts.
func (o failedOutput) dateLines(stream string, lines []logscan.Line, offset int64) {
	records := slices.Collect(slices.Chunk(o.readLastTimes(stream), protocol.TimesRecordSize))
	read := func(i int) (ms, offset int64) { return protocol.ReadTime([protocol.TimesRecordSize]byte(records[i])) }
	for i := range lines {
		offset += int64(len(lines[i].Text) + len("\n"))
		next := sort.Search(len(records), func(i int) bool {
			_, start := read(i)
			return start >= offset
		})
		lines[i].Undated = next == 0
		if len(records) > 0 {
			ms, _ := read(max(0, next-1))
			lines[i].At = time.UnixMilli(ms)
		}
	}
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

// readLastTimes returns the last whole records of a log's timestamps, or none if they cannot be read.
func (o failedOutput) readLastTimes(stream string) []byte {
	const recordSize, maxRecords = protocol.TimesRecordSize, 1024
	index, err := safefile.Open(string(o.launch.dir), o.launch.dir.Logs(o.id)+"/"+protocol.TimesName(stream))
	if err != nil {
		return nil
	}
	defer index.Close()
	info, err := index.Stat()
	if err != nil {
		return nil
	}
	records := make([]byte, maxRecords*recordSize)
	n, _ := index.ReadAt(records, max(0, info.Size()/recordSize-maxRecords)*recordSize) // usually short
	return records[:n-n%recordSize]
}
