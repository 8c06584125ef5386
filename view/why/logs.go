package why

import (
	"math"
	"strings"
	"time"

	"github.com/dewarhq/dewar/shim/client"
	"github.com/dewarhq/dewar/shim/protocol"
	"github.com/dewarhq/dewar/supervisor/machine"
	"github.com/dewarhq/dewar/task"
	"github.com/dewarhq/dewar/task/logscan"
	"github.com/dewarhq/dewar/task/mask"
	"github.com/dewarhq/dewar/taskdir"
	"github.com/dewarhq/dewar/view/taskview"
)

// This file has all reading of logs. Their lines leave it only through logscan.QuoteRun.

// readOutput quotes the logs of a run. It falls back to the lines that were stored with its exit.
func (x *explainer) readOutput(process string, run *machine.Run) output {
	o := output{id: task.RunID{Process: process, Run: run.Run}, run: run, end: time.Unix(0, run.Ended.Wall)}
	if run.Live() {
		o.end = time.Unix(0, x.now.Wall)
	}
	known := x.describeRun(process, run)
	mayQuoteLogs := x.mayQuoteLogs(o.id, run)
	var stderr, stdout logscan.Log
	if mayQuoteLogs {
		needsStart := !known.ExitedByItself && run.Healthy == (machine.Instant{})
		stderr = x.readLog(o.id, taskdir.Stderr, needsStart)
		stdout = x.readLog(o.id, taskdir.Stdout, needsStart)
	}
	status, err := client.ReadStatus(x.view.Dir, o.id)
	if err == nil && x.inspectHost {
		o.dropped = status.Dropped
	}
	switch {
	case len(stderr.End)+len(stdout.End) == 0 && run.Tail+run.StdoutTail != "":
		stderr.End = logscan.SplitLines(run.Tail, o.end)
		stdout.End = logscan.SplitLines(run.StdoutTail, o.end)
	case o.dropped > 0 && mayQuoteLogs && !endsWith(status.Tail, stderr.End): // the shim keeps the end of stderr in memory
		stderr.End = logscan.SplitLines(status.Tail, o.end)
		stderr.IsCut = len(status.Tail) == protocol.MaxTail
	}
	names := []taskdir.Stream{taskdir.Stderr, taskdir.Stdout}
	for i, q := range logscan.QuoteRun(known, stderr, stdout) {
		o.last = q.LastOutput()
		if !q.IsEmpty() {
			o.streams = append(o.streams, stream{name: names[i], Quotation: &q})
		}
	}
	return o
}

// readLines returns the last lines of one log of a run.
func (x *explainer) readLines(process string, run *machine.Run, stream taskdir.Stream) []logscan.Line {
	id := task.RunID{Process: process, Run: run.Run}
	if !x.mayQuoteLogs(id, run) {
		return nil
	}
	return logscan.QuoteRun(x.describeRun(process, run), x.readLog(id, stream, false))[0].Lines()
}

// endsWith reports whether stored output ends with the last line of a log.
func endsWith(stored string, log []logscan.Line) bool {
	return stored == "" || (len(log) > 0 && strings.HasSuffix(strings.TrimSpace(stored), strings.TrimSpace(log[len(log)-1].Text)))
}

// describeRun returns what the quotation of a run depends on. It reads the secrets of each process once.
func (x *explainer) describeRun(process string, run *machine.Run) logscan.Run {
	if x.secrets == nil {
		x.secrets = make(map[string]mask.Secrets)
	}
	if _, ok := x.secrets[process]; !ok {
		x.secrets[process] = x.view.SecretsToMask(process)
	}
	known := logscan.Run{
		Secrets:        x.secrets[process],
		ExitedByItself: run.Stop == nil && run.Kill == "" && !run.Live(),
		DiedOfSignal:   run.Signal != 0,
	}
	if run.Stop != nil {
		known.StopSignal = time.Unix(0, run.Stop.At.Wall)
	}
	if x.view.Launch != nil {
		known.Probes = logscan.ProbesOf(&x.view.Launch.Task, process)
	}
	return known
}

// mayQuoteLogs reports whether a run's logs may be quoted. If its secrets are no longer known, only the lines that
// the supervisor has masked and stored may leave the host.
func (x *explainer) mayQuoteLogs(id task.RunID, run *machine.Run) bool {
	def := taskview.Definition(x.view, id.Process)
	if !x.requiresSecrets || len(def.Secrets)+len(def.SecretFiles) == 0 {
		return true
	}
	return client.KnowsSecrets(x.view.Dir, x.view.Shim, id, time.Unix(0, run.Forked.Wall))
}

// readLog returns the last lines of a log and, with needsStart, its first ones unless those are the same. An
// unreadable log counts as empty; dewar logs reports the error.
func (x *explainer) readLog(id task.RunID, stream taskdir.Stream, needsStart bool) logscan.Log {
	lines, _, older := x.readLogFile(id, stream, 0)
	isWhole := older == 0
	if older != 0 {
		earlier, size, _ := x.readLogFile(id, stream, older)
		if n := len(earlier) - 1; n >= 0 && len(lines) > 0 && earlier[n].Offset+int64(len(earlier[n].Text)) == size {
			earlier[n].Text += lines[0].Text // rotation has split the line
			earlier[n].Ending = lines[0].Ending
			lines = lines[1:]
		}
		lines = append(earlier, lines...)
	}
	log := logscan.Log{End: convertLines(lines), IsCut: len(lines) > 0 && lines[0].Offset > 0}
	if needsStart && (log.IsCut || !isWhole) {
		log.Start = convertLines(x.readLogStart(id, stream))
	}
	return log
}

func convertLines(lines []taskdir.Line) (converted []logscan.Line) {
	for _, l := range lines {
		text := l.Text + strings.TrimSuffix(l.Ending, "\n") // a secret may contain the carriage return
		converted = append(converted, logscan.Line{Text: text, At: l.At, Undated: l.Undated, Inode: l.Inode, Offset: l.Offset})
	}
	return converted
}

// readLogFile returns the last lines and the size of one file of a log; inode 0 is the newest. If
// the lines are the whole file, older is the inode of the file before it, if any.
func (x *explainer) readLogFile(id task.RunID, stream taskdir.Stream, inode uint64) (lines []taskdir.Line, size int64, older uint64) {
	f, err := taskdir.OpenLogFile(x.view.Dir, id, stream, inode)
	if err != nil {
		return nil, 0, 0
	}
	defer f.Close()
	info, err := f.Stat()
	if err != nil || !x.mayRead(info) {
		return nil, 0, 0
	}
	lines, _ = f.Around(math.MaxInt64, maxReadLines-1, 0)
	if len(lines) == 0 || lines[0].Offset == 0 {
		older = f.Older
	}
	return lines, info.Size(), older
}

// readLogStart returns the first lines of the oldest file of a log.
func (x *explainer) readLogStart(id task.RunID, stream taskdir.Stream) []taskdir.Line {
	const maxFiles = 100 // the task can modify its logs meanwhile
	f, err := taskdir.OpenLogFile(x.view.Dir, id, stream, 0)
	for n := 0; err == nil && f.Older != 0 && n < maxFiles; n++ {
		f.Close()
		f, err = taskdir.OpenLogFile(x.view.Dir, id, stream, f.Older)
	}
	if err != nil {
		return nil
	}
	defer f.Close()
	if info, err := f.Stat(); err != nil || !x.mayRead(info) {
		return nil
	}
	lines, _ := f.Around(0, 0, maxReadLines-1)
	return lines
}
