package why

import (
	"math"
	"slices"
	"strings"
	"time"

	"github.com/dewarhq/dewar/internal/logscan"
	"github.com/dewarhq/dewar/internal/mask"
	"github.com/dewarhq/dewar/internal/text"
	"github.com/dewarhq/dewar/task"
	"github.com/dewarhq/dewar/taskdir"
)

// This file has all reading of logs. Lines leave it with their secrets masked.

// readLog returns the last lines of a log, without the values of secrets. An unreadable log counts as empty;
// dewar logs reports the error.
func (x *explainer) readLog(id task.RunID, stream taskdir.Stream) []taskdir.Line {
	lines, _, older := x.readLogFile(id, stream, 0)
	if older != 0 {
		earlier, size, _ := x.readLogFile(id, stream, older)
		if n := len(earlier) - 1; n >= 0 && len(lines) > 0 && earlier[n].Offset+int64(len(earlier[n].Text)) == size {
			earlier[n].Text += lines[0].Text // rotation has split the line
			earlier[n].Ending = lines[0].Ending
			lines = lines[1:]
		}
		lines = append(earlier, lines...)
	}
	return withoutTrailingBlanks(x.maskLines(id.Process, lines))
}

func withoutTrailingBlanks(lines []taskdir.Line) []taskdir.Line {
	for len(lines) > 0 && strings.TrimSpace(text.StripEscapes(lines[len(lines)-1].Text)) == "" {
		lines = lines[:len(lines)-1]
	}
	return lines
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

func storedLines(stream taskdir.Stream, stored string, at time.Time) (lines []taskdir.Line) {
	for line := range strings.Lines(strings.TrimRight(stored, " \t\r\n")) {
		lines = append(lines, taskdir.Line{Stream: stream, At: at, Text: strings.TrimSuffix(line, "\n")})
	}
	return lines
}

// readLogStart is like readLog for the first lines of the oldest file of a log.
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
	return x.maskLines(id.Process, lines)
}

// secretsOf returns the values to mask in the output of a process. It reads them once.
func (x *explainer) secretsOf(process string) mask.Secrets {
	if x.secrets == nil {
		x.secrets = make(map[string]mask.Secrets)
	}
	if _, ok := x.secrets[process]; !ok {
		x.secrets[process] = x.view.SecretsToMask(process)
	}
	return x.secrets[process]
}

// maskLines masks the secrets of a process in consecutive lines of its output, in place. A value may span
// several lines, and begin before the first.
func (x *explainer) maskLines(process string, lines []taskdir.Line) []taskdir.Line {
	if len(lines) == 0 || x.secretsOf(process).IsEmpty() {
		return lines
	}
	var b strings.Builder
	for _, l := range lines {
		b.WriteString(l.Text + strings.TrimSuffix(l.Ending, "\n") + "\n")
	}
	maskText := x.secretsOf(process).Mask
	if lines[0].Offset > 0 {
		maskText = x.secretsOf(process).MaskTail
	}
	masked := strings.Split(maskText(b.String()), "\n")
	for i := range lines {
		lines[i].Text = strings.TrimRight(masked[i], "\r")
	}
	return lines
}

// redactLines returns a copy of lines with their URLs redacted. A line that has none to redact keeps its colors.
func redactLines(lines []taskdir.Line) []taskdir.Line {
	lines = slices.Clone(lines)
	for i, l := range lines {
		plain := text.StripEscapes(l.Text)
		if redacted := logscan.Redact(plain); redacted != plain {
			lines[i].Text = redacted
		}
	}
	return lines
}
