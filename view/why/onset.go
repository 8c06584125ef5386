package why

import (
	"fmt"
	"regexp"
	"strings"
	"time"

	"github.com/dewarhq/dewar/internal/text"
	"github.com/dewarhq/dewar/supervisor/machine"
	"github.com/dewarhq/dewar/task"
	"github.com/dewarhq/dewar/taskdir"
	"github.com/dewarhq/dewar/view/format"
)

const (
	onsetMargin = 15 * time.Second // searched on each side of the beginning of a failure
	startupTime = 10 * time.Second // assumed for a run that has passed no check

	maxOnsetLines     = 3 // shown per stream
	maxOnsetDetails   = 8 // shown per task
	maxOnsetReadLines = 2000
	maxOnsetFiles     = 5 // of a rotated log
)

var errorWordRE = regexp.MustCompile(`(?i)err(or)?\b|fatal|panic|crit|alert|warn|fail|exce(ption|ed)|denied|refused|cannot|invalid|timed? ?out`)

// onset is the period in which a failure began.
type onset struct {
	from    time.Time
	at      time.Time // when the failure was detected
	working time.Time // when startup was over; after at if it never was
}

func newOnset(run *machine.Run, at machine.Instant, checks []machine.CheckState) *onset {
	var detection int64 // since the last probe that passed
	for i := range checks {
		if r, n := checks[i].Results, len(checks[i].Results); n > 1 {
			interval := r[n-1].At.Wall - r[n-2].At.Wall
			detection = max(detection, int64(checks[i].Judged.Failures)*interval+r[n-1].Latency)
		}
	}
	o := &onset{
		from:    time.Unix(0, at.Wall-detection).Add(-onsetMargin),
		at:      time.Unix(0, at.Wall),
		working: time.Unix(0, run.Forked.Wall).Add(startupTime),
	}
	if run.Healthy.Wall != 0 {
		o.working = time.Unix(0, run.Healthy.Wall)
	}
	return o
}

// explainOnset adds the new kinds of lines that the processes of v, the failing task or a peer,
// wrote when the failure began. A cause is often logged once, and then buried under its symptoms.
func (x *explainer) explainOnset(v *taskdir.View) {
	if x.onset == nil {
		return
	}
	before := len(x.Details)
	for i := range v.State.Processes {
		p := &v.State.Processes[i]
		source := p.Name
		if v != x.view {
			source += " in task " + v.ID
		}
		for _, l := range x.readOnset(v, p) {
			if len(x.Details) < before+maxOnsetDetails {
				age := format.Duration(time.Unix(0, x.now.Wall).Sub(l.At))
				x.addDetail("onset", fmt.Sprintf("%s: %s  [%s ago]", source, printableLine(l.Text), age))
			}
		}
	}
	if len(x.Details) > before {
		x.addDetail(labelLogs, fmt.Sprintf("dewar logs %s --events --since %s --until %s", text.ShellQuote(v.ID),
			x.onset.from.Format(time.RFC3339), x.onset.at.Add(onsetMargin+time.Second).Format(time.RFC3339)))
	}
}

// readOnset returns the notable lines of the last run of a process that began before the failure.
func (x *explainer) readOnset(v *taskdir.View, p *machine.ProcessState) (notable []taskdir.Line) {
	id := task.RunID{Process: p.Name, Run: -1}
	for i := range p.History {
		if run := &p.History[i]; run.Forked.Wall <= x.onset.at.UnixNano() {
			id.Run = run.Run
		}
	}
	if id.Run < 0 {
		return nil
	}
	for _, stream := range []taskdir.Stream{taskdir.Stderr, taskdir.Stdout} {
		notable = append(notable, x.onset.selectLines(x.readLogAt(v.Dir, id, stream, x.onset.from), x.shown)...)
	}
	return notable
}

// selectLines returns the first errors of the period whose kind is neither shown nor in the lines
// before it. Without errors, it returns other new lines, except during startup.
func (o *onset) selectLines(lines []taskdir.Line, shown map[string]bool) []taskdir.Line {
	var failures, others []taskdir.Line
	seen := map[string]bool{"": true}
	for _, l := range lines {
		kind := lineKind(l.Text)
		duringStartup := l.At.Before(o.working)
		switch {
		case seen[kind] || shown[kind] || l.Undated:
		case l.At.Before(o.from) || l.At.Sub(o.at) > onsetMargin:
		case duringStartup && o.working.Before(o.at): // the task worked afterward
			continue
		case errorWordRE.MatchString(l.Text):
			failures = append(failures, l)
		case !duringStartup && l.At.Before(o.at):
			others = append(others, l)
		}
		seen[kind] = true
	}
	if len(failures) == 0 {
		failures = others
	}
	return failures[:min(len(failures), maxOnsetLines)]
}

// lineKind returns a text that is equal for lines that differ only in times, counters and IDs.
func lineKind(line string) string {
	return strings.Map(func(r rune) rune {
		if r <= '9' || ('a' <= r && r <= 'f') {
			return -1
		}
		return r
	}, line)
}

// readLogAt returns the lines of a log around a time. An unreadable log counts as empty.
func (x *explainer) readLogAt(dir task.Dir, id task.RunID, stream taskdir.Stream, at time.Time) (lines []taskdir.Line) {
	var inode uint64
	for range maxOnsetFiles {
		f, _ := x.openLog(dir, id, stream, inode)
		if f == nil {
			break
		}
		offset, _ := f.Since(at)
		part, _ := f.Around(offset, maxReadLines, maxOnsetReadLines)
		f.Close()
		lines = append(part, lines...)
		inode = f.Older
		if offset > 0 || inode == 0 {
			break
		}
	}
	return lines
}
