package pages

import (
	"fmt"
	"math"
	"net/http"
	"os"
	"regexp"
	"slices"
	"strings"

	"github.com/dewarhq/dewar/internal/cli/show"
	"github.com/dewarhq/dewar/internal/cli/why"
	"github.com/dewarhq/dewar/internal/web"
	"github.com/dewarhq/dewar/observer"
	"github.com/dewarhq/dewar/task"
)

// explanation says why something is in its state, with the lines of the logs that show it.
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

// evidencePath matches what task.RunID.EvidenceDir returns, at the end of a text.
var evidencePath = regexp.MustCompile(`\bruns/([\w.-]+)/(\d+)/evidence/([\w.-]+)$`)

// Linked returns a sentence in which the path of evidence leads to its page.
func (p place) Linked(text string) sentence {
	m := evidencePath.FindStringSubmatch(text)
	if m == nil {
		return sentence{Text: text}
	}
	return sentence{strings.TrimSuffix(text, m[0]), web.Link{Text: m[0], To: p.Process(m[1]) + "/" + m[2] + "#evidence-" + m[3]}}
}

// excerpt is some lines of a log. Each leads to its place there, unless its Inode is 0.
type excerpt struct {
	Title string
	*textPage
}

// explain says why a task or a process is in its state.
func explain(r *http.Request, v *observer.View, process string, broken bool) explanation {
	// The observer may see more of the machine than another user may.
	look := uid(r) == 0 || uid(r) == os.Geteuid()
	answer := why.For(v, process, look, mayRead(r))
	e := explanation{Broken: broken}
	for _, cause := range slices.Concat(answer.Trouble, answer.Causes) {
		e.Causes = append(e.Causes, placeOf(v.Dir).Linked(plain(cause)))
	}
	for _, t := range answer.Tails {
		end := logEnd(r, v.Dir, task.RunID{Process: t.Process, Run: t.Run}, t.Stream, usualLines)
		end.Lines = locate(t.Lines, end.Lines)
		e.Logs = append(e.Logs, end)
	}
	return e
}

// logEnd returns the last lines of a log; none if there is no log that the user may read.
func logEnd(r *http.Request, dir task.Dir, id task.RunID, stream observer.Stream, most int) excerpt {
	end := excerpt{fmt.Sprintf("%s of %s", stream, id), &textPage{At: placeOf(dir).Log(id, stream)}}
	f, err := observer.OpenLogFile(dir, id, stream, 0)
	if err != nil {
		return end
	}
	defer f.Close()
	if info, err := f.Stat(); err == nil && mayRead(r)(info) {
		lines, _ := f.Around(math.MaxInt64, most-1, 0) // the page of the log has the error
		for _, l := range lines {
			end.Lines = append(end.Lines, shorter(l))
		}
	}
	return end
}

// locate returns the last lines of a log that dewar why prints as these texts. If the log no longer has
// them, they are lines without a place.
func locate(texts []string, log []observer.Line) (lines []observer.Line) {
	same := func(text string, l observer.Line) bool {
		return strings.TrimSpace(text) == strings.TrimSpace(show.Printable(l.Text))
	}
	for at := len(log) - len(texts); at >= 0; at-- {
		if some := log[at : at+len(texts)]; slices.EqualFunc(texts, some, same) {
			return some
		}
	}
	for _, text := range texts {
		lines = append(lines, observer.Line{Text: plain(text)})
	}
	return lines
}

// colourRest matches what is left of a colour's escape sequence in a sentence that quotes a log. The
// escape character has become a dot or a blank there.
var colourRest = regexp.MustCompile(`·\[[0-9;:]*m|·\(B|([ "])\[(?:[01];)?(?:[01]|[39][0-9])m`)

// plain returns a sentence without the rests of colours, and without characters that reorder it.
func plain(sentence string) string {
	return web.Printable(colourRest.ReplaceAllString(sentence, "$1"))
}
