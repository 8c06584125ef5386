package web

import (
	"fmt"
	"math"
	"net/http"
	"os"
	"regexp"
	"strings"

	"github.com/dewarhq/dewar/internal/text"
	"github.com/dewarhq/dewar/supervisor/machine"
	"github.com/dewarhq/dewar/task"
	"github.com/dewarhq/dewar/taskdir"
	"github.com/dewarhq/dewar/view/web"
	"github.com/dewarhq/dewar/view/why"
)

// explanation gives the reasons for a state, with supporting log excerpts.
type explanation struct {
	Causes []sentence
	Logs   []excerpt
	Broken bool
}

// sentence is a text that may end with a link.
type sentence struct {
	Text string
	Link web.Link
}

// linkEvidence turns the directory of evidence, with which text ends, into a link to its page. e may be zero.
func (u taskURL) linkEvidence(text string, e why.Evidence) sentence {
	if e == (why.Evidence{}) {
		return sentence{Text: text}
	}
	dir := e.Run.EvidenceDir(e.For)
	return sentence{strings.TrimSuffix(text, dir), web.Link{Text: dir, To: u.Run(e.Run) + "#evidence-" + e.For}}
}

// Describe returns the text of an event, with a link to any evidence that it has saved.
func (u taskURL) Describe(e event) sentence {
	r, ok := e.record.(machine.EvidenceCollected)
	if !ok || r.Failure != "" {
		return sentence{Text: e.Text}
	}
	return u.linkEvidence(e.Text, why.Evidence{Run: r.RunID, For: r.For})
}

// excerpt is a range of log lines. Each links to its position in the log, unless its Inode is
// 0.
type excerpt struct {
	Title string
	*textPage
}

// explain returns the reasons for the state of a task or process.
func explain(r *http.Request, v *taskdir.View, process string, broken bool) explanation {
	// The observer may have access to host details that the user must not see.
	inspectHost := requestUID(r) == 0 || requestUID(r) == os.Geteuid()
	result := why.ExplainWithAccess(v, process, inspectHost, mayRead(r))
	e := explanation{Broken: broken}
	base := urlOf(v.Dir)
	e.Causes = append(e.Causes, sentence{Text: sanitize(result.Cause)})
	for _, d := range result.DisplayDetails() {
		if !d.FromLogs() { // the page has excerpts with links instead
			e.Causes = append(e.Causes, base.linkEvidence(sanitize(d.Label+": "+d.Text), d.Evidence))
		}
	}
	for _, quoted := range result.Excerpts {
		if len(quoted.Lines) > 0 {
			e.Logs = append(e.Logs, quoteExcerpt(v.Dir, quoted))
		}
	}
	return e
}

// quoteExcerpt returns the lines that an explanation quotes.
func quoteExcerpt(dir task.Dir, quoted why.Excerpt) excerpt {
	e := newExcerpt(dir, quoted.RunID, quoted.Stream)
	if quoted.EndsAtStop {
		e.Title += " before its stop signal"
	}
	for _, l := range quoted.Lines {
		if l.Inode == 0 { // it was stored with the run's exit
			l.Text = sanitize(l.Text)
		}
		e.Lines = append(e.Lines, truncateLine(l))
	}
	return e
}

func newExcerpt(dir task.Dir, id task.RunID, stream taskdir.Stream) excerpt {
	return excerpt{fmt.Sprintf("%s of %s", stream, id), &textPage{At: urlOf(dir).Log(id, stream)}}
}

// logTail returns the last lines of a log, or none if the log is missing or the user may not
// read it.
func logTail(r *http.Request, dir task.Dir, id task.RunID, stream taskdir.Stream, n int) excerpt {
	end := newExcerpt(dir, id, stream)
	f, err := taskdir.OpenLogFile(dir, id, stream, 0)
	if err != nil {
		return end
	}
	defer f.Close()
	if info, err := f.Stat(); err == nil && mayRead(r)(info) {
		lines, _ := f.Around(math.MaxInt64, n-1, 0) // the log's own page shows the error
		for _, l := range lines {
			end.Lines = append(end.Lines, truncateLine(l))
		}
	}
	return end
}

// colorResidue matches the remains of a color escape sequence in a message that quotes a log,
// where the escape character was replaced by a dot or a space.
var colorResidue = regexp.MustCompile(`·\[[0-9;:]*m|·\(B|([ "])\[(?:[01];)?(?:[01]|[39][0-9])m`)

// sanitize removes color residue and bidirectional control characters from a message.
func sanitize(message string) string {
	return text.Printable(colorResidue.ReplaceAllString(message, "$1"))
}
