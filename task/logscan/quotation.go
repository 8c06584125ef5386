package logscan

import (
	"cmp"
	"slices"
	"strings"
	"time"

	"github.com/dewarhq/dewar/internal/text"
	"github.com/dewarhq/dewar/task/mask"
)

// FinalOutputWindow is how long before a run's last output a line may have been written to count
// as an explanation of its failure.
const FinalOutputWindow = time.Second

// Run is what a host knows about the run that it quotes.
type Run struct {
	Secrets        mask.Secrets
	ExitedByItself bool
	DiedOfSignal   bool      // so its last line need not be about its exit
	StopSignal     time.Time // zero if it was sent none
	Probes         []Probe
}

// Log is a run's output on one stream, as it was written.
type Log struct {
	End   []Line
	IsCut bool   // End may begin within a secret or a URL
	Start []Line // optional; searched for the first error
}

// Quotation is the output of a run on one stream, without its secrets. Its methods select the lines for each
// kind of report. All but Stored and TailWithURLs also hide the credentials of URLs.
type Quotation struct {
	run        Run
	lastOutput time.Time // of the run, on either stream
	start      []Line
	end        []Line // the last one is not blank
	relevant   []Line // end, without the requests of probes that have passed
}

// QuoteRun returns a Quotation for each log of a run. The journal, and thus every one-line cause, gets its lines
// from here, and so do all reports, pages and notifications.
func QuoteRun(run Run, logs ...Log) []Quotation {
	quotations := make([]Quotation, len(logs))
	var lastOutput time.Time
	for i, log := range logs {
		q := Quotation{run: run, start: maskLines(log.Start, run.Secrets, false), end: maskLines(log.End, run.Secrets, log.IsCut)}
		q.relevant = q.end
		if run.ExitedByItself && run.DiedOfSignal { // otherwise a line about a probe may be the cause
			q.relevant = withoutProbes(q.end, run.Probes)
		}
		if q.lastWrite().After(lastOutput) {
			lastOutput = q.lastWrite()
		}
		quotations[i] = q
	}
	for i := range quotations {
		quotations[i].lastOutput = lastOutput
	}
	return quotations
}

// maskLines returns consecutive lines without secrets, which may span several, and without trailing blank ones.
func maskLines(lines []Line, secrets mask.Secrets, isCut bool) []Line {
	var b strings.Builder
	for _, l := range lines {
		b.WriteString(l.Text + "\n")
	}
	var masked string
	if isCut {
		masked = text.RedactFirstWord(secrets.MaskTail(b.String()))
	} else {
		masked = secrets.Mask(b.String())
	}
	lines = slices.Clone(lines)
	for i, line := range strings.Split(masked, "\n")[:len(lines)] {
		lines[i].Text = strings.TrimRight(line, "\r")
	}
	return withoutTrailingBlanks(lines)
}

func withoutTrailingBlanks(lines []Line) []Line {
	for len(lines) > 0 && lines[len(lines)-1].isBlank() {
		lines = lines[:len(lines)-1]
	}
	return lines
}

// IsEmpty reports whether the stream has no output.
func (q *Quotation) IsEmpty() bool { return len(q.end) == 0 }

// LastOutput returns when the run has last written to either stream.
func (q *Quotation) LastOutput() time.Time { return q.lastOutput }

func (q *Quotation) lastWrite() time.Time {
	if q.IsEmpty() {
		return time.Time{}
	}
	return q.end[len(q.end)-1].At
}

// Lines returns all lines at the end of the stream, for searches.
func (q *Quotation) Lines() []Line { return redactLines(q.end) }

// Last returns about n last lines for people: each message once, and none of the shutdown after a stop signal.
func (q *Quotation) Last(n int) []Line {
	return FoldRepeats(redactLines(excerptOf(q.withoutShutdown(), n)), Line.Key)
}

// EndsAtStop reports whether Last omits a shutdown.
func (q *Quotation) EndsAtStop() bool { return len(q.withoutShutdown()) < len(q.relevant) }

// Tail returns about n last lines for scripts, including any shutdown.
func (q *Quotation) Tail(n int) []Line {
	return FoldRepeats(redactLines(excerptOf(q.end, n)), Line.UndecodedKey)
}

// TailWithURLs is like Tail, but keeps repeats and the credentials of URLs.
func (q *Quotation) TailWithURLs(n int) (texts []string) {
	for _, l := range excerptOf(q.end, n) {
		texts = append(texts, l.Undecoded())
	}
	return texts
}

// Errors returns the lines of errors that the last lines may lack. For a run that has exited by itself, last is
// the ClosingError of a stream that has its final output. For any other, they are FirstAndLastErrors.
func (q *Quotation) Errors() (first, last []Line) {
	if !q.run.ExitedByItself {
		return q.FirstAndLastErrors()
	}
	if !q.hasFinalOutput() {
		return nil, nil
	}
	return nil, q.ClosingError()
}

// ClosingError returns the error before the shutdown with which the stream ends, or nil.
func (q *Quotation) ClosingError() []Line {
	e, ok := q.finalError()
	if !ok {
		return nil
	}
	return redactLines(pickLines(q.relevant, e.First, e.Last))
}

// FirstAndLastErrors returns the first and the last error before any stop signal.
func (q *Quotation) FirstAndLastErrors() (first, last []Line) {
	for _, lines := range [][]Line{q.beforeStop(q.start), q.beforeStop(q.end)} {
		if found := FindErrors(textsOf(lines)); len(found) > 0 && first == nil {
			first = pickLines(lines, found[0]...)
		}
	}
	return redactLines(first), redactLines(q.errorBeforeStop())
}

// hasFinalOutput reports whether the stream has not fallen silent long before the other one.
func (q *Quotation) hasFinalOutput() bool {
	return q.lastOutput.Sub(q.lastWrite()) <= FinalOutputWindow
}

// finalError finds the error at the end of q.relevant.
func (q *Quotation) finalError() (e finalError, ok bool) {
	return findFinalError(textsOf(q.relevant), countOld(q.relevant, q.lastWrite()))
}

func (q *Quotation) errorBeforeStop() []Line {
	lines := q.beforeStop(q.end)
	return pickLines(lines, lastError(textsOf(lines))...)
}

func (q *Quotation) beforeStop(lines []Line) []Line {
	for i, l := range lines {
		if !q.run.StopSignal.IsZero() && !l.Undated && l.At.After(q.run.StopSignal) {
			return lines[:i]
		}
	}
	return lines
}

// withoutShutdown returns the relevant lines before the stop signal. If there are none, it returns the others,
// because a program may flush its buffered output only when it exits.
func (q *Quotation) withoutShutdown() []Line {
	n := len(withoutTrailingBlanks(q.beforeStop(q.relevant)))
	return q.relevant[:cmp.Or(n, len(q.relevant))]
}

// countOld returns the number of lines that precede the FinalOutputWindow of a write.
func countOld(lines []Line, write time.Time) (n int) {
	for n < len(lines) && write.Sub(lines[n].At) > FinalOutputWindow {
		n++
	}
	return n
}

// excerptOf returns the lines of selectExcerpt, with an Omission in place of a gap.
func excerptOf(lines []Line, n int) (selected []Line) {
	if len(lines) == 0 {
		return nil
	}
	end := lines[len(lines)-1].At
	for _, i := range selectExcerpt(textsOf(lines), n, countOld(lines, end)) {
		if i < 0 {
			selected = append(selected, Line{Text: Omission, At: end})
		} else {
			selected = append(selected, lines[i])
		}
	}
	return selected
}

// pickLines returns the lines with the given indexes, without their indentation.
func pickLines(lines []Line, indexes ...int) (picked []Line) {
	for _, i := range indexes {
		l := lines[i]
		l.Text = strings.TrimSpace(l.plain())
		picked = append(picked, l)
	}
	return picked
}
