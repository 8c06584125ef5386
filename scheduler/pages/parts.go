package pages

import (
	"fmt"
	"html/template"
	"net/url"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/dewarhq/dewar/internal/cli/show"
	"github.com/dewarhq/dewar/internal/web"
	"github.com/dewarhq/dewar/scheduler/core"
)

// mostRows is how many rows a list has.
const mostRows = 100

var top = web.Link{Text: "Jobs", To: "/"}

// address returns a path with a query of pairs, without those whose value is empty.
func address(path string, pairs ...string) string {
	query := url.Values{}
	for pair := range slices.Chunk(pairs, 2) {
		if pair[1] != "" {
			query.Set(pair[0], pair[1])
		}
	}
	return (&url.URL{Path: path, RawQuery: query.Encode()}).String()
}

func jobPath(key core.Key) string   { return "/jobs/" + string(key) }
func jobLink(key core.Key) web.Link { return web.Link{Text: string(key), To: jobPath(key)} }
func instancePath(key core.Key, instance int) string {
	return jobPath(key) + "/" + strconv.Itoa(instance)
}
func taskAddress(t *core.Task) string { return address(instancePath(t.Job, t.Instance), "task", t.ID) }
func hostAddress(host string) string  { return address("/cluster", "host", host) }

// when formats a time for a table.
func when(t time.Time) string {
	if t.IsZero() {
		return ""
	}
	return t.Local().Format("Jan 2 15:04:05")
}

// ago says how long ago a time is, so roughly that a page does not look as if it stood still.
func ago(t time.Time) string {
	switch d := time.Since(t); {
	case d < time.Minute:
		return ""
	case d < time.Hour:
		return fmt.Sprintf(" (%dm)", d/time.Minute)
	default:
		return " (" + show.Span(d) + ")"
	}
}

// plain returns what a user or a task has written without escape sequences, and not longer than a row
// can bear.
func plain(text string) string {
	const most = 600
	if len(text) > most {
		text = strings.ToValidUTF8(text[:most], "") + "…"
	}
	var b strings.Builder
	for _, s := range web.Spans(text) {
		b.WriteString(s.Text)
	}
	return b.String()
}

func count(n int, noun string) string {
	if n != 1 {
		noun += "s"
	}
	return fmt.Sprint(n, " ", noun)
}

// search is the words that a user has typed.
type search []string

func searchOf(text string) search { return strings.Fields(strings.ToLower(text)) }

// finds reports whether each word is in one of the texts.
func (s search) finds(texts ...string) bool {
	for _, word := range s {
		if !slices.ContainsFunc(texts, func(text string) bool { return strings.Contains(strings.ToLower(text), word) }) {
			return false
		}
	}
	return true
}

// keepFirst adds to a sorted list, of which only the first mostRows are kept.
func keepFirst[T any](list []T, one T, compare func(a, b T) int) []T {
	if len(list) == mostRows && compare(one, list[mostRows-1]) >= 0 {
		return list
	}
	at, _ := slices.BinarySearchFunc(list, one, compare)
	list = slices.Insert(list, at, one)
	return list[:min(len(list), mostRows)]
}

// concern says how much a status should worry people.
type concern int

const (
	fine concern = iota
	moving
	waiting
	failing
)

func concernOf(s core.Status) concern {
	switch s {
	case core.TaskFailed, core.TaskLost, core.TaskThrottled, core.TaskPartitioned:
		return failing
	case core.TaskPending:
		return waiting
	case core.TaskAssigned, core.TaskStarting, core.TaskKilling:
		return moving
	}
	return fine
}

// squares are the instances of a job. More is how many are left out.
type squares struct {
	Path string
	Each []square
	More int
}

type square struct {
	Instance int
	Status   string
}

// Links returns a link for each square. With a template the first page takes 31 ms instead of 14.
func (s squares) Links() template.HTML {
	var b strings.Builder
	path := template.HTMLEscapeString(address(s.Path))
	for _, one := range s.Each {
		fmt.Fprintf(&b, `<a class="is-%s" href="%s/%d" title="%[3]d: %[1]s" tabindex="-1"></a>`, template.HTMLEscapeString(one.Status), path, one.Instance)
	}
	return template.HTML(b.String())
}

// squaresOf returns a job's instances in their order: all, or the worst.
func squaresOf(s *core.State, j *core.Job, most int) squares {
	out, statuses := squares{Path: jobPath(j.Key)}, s.StatusesOf(j)
	for c := failing; c >= fine; c-- {
		for i := 0; i < j.Size && len(out.Each) < most; i++ {
			status := core.Status("idle")
			if i < len(statuses) && statuses[i] != "" {
				status = statuses[i]
			}
			if concernOf(status) == c {
				out.Each = append(out.Each, square{i, strings.ToLower(string(status))})
			}
		}
	}
	slices.SortFunc(out.Each, func(a, b square) int { return a.Instance - b.Instance })
	out.More = j.Size - len(out.Each)
	return out
}
