package web

import (
	"fmt"
	"net/url"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/dewarhq/dewar/internal/text"
	"github.com/dewarhq/dewar/scheduler/fsm"
	"github.com/dewarhq/dewar/scheduler/wording"
	"github.com/dewarhq/dewar/view/format"
	"github.com/dewarhq/dewar/view/jobs"
	"github.com/dewarhq/dewar/view/web"
)

// maxRows is the maximum number of rows in a list.
const maxRows = 100

var homeLink = web.Link{Text: "Jobs", To: "/"}

// buildURL returns path with a query built from name-value pairs, omitting empty values.
func buildURL(path string, pairs ...string) string {
	query := url.Values{}
	for pair := range slices.Chunk(pairs, 2) {
		if pair[1] != "" {
			query.Set(pair[0], pair[1])
		}
	}
	return (&url.URL{Path: path, RawQuery: query.Encode()}).String()
}

func jobPath(key fsm.Key) string   { return "/jobs/" + string(key) }
func jobLink(key fsm.Key) web.Link { return web.Link{Text: string(key), To: jobPath(key)} }
func instancePath(key fsm.Key, instance int) string {
	return jobPath(key) + "/" + strconv.Itoa(instance)
}
func taskURL(t *fsm.Task) string { return buildURL(instancePath(t.Job, t.Instance), "task", t.ID) }
func hostURL(host string) string { return buildURL("/cluster", "host", host) }

// formatTime formats a time for a table.
func formatTime(t time.Time) string {
	if t.IsZero() {
		return ""
	}
	return t.Local().Format("Jan 2 15:04:05")
}

// formatAge formats the time since t, coarsely enough that a page does not look stale between
// reloads.
func formatAge(t time.Time) string {
	switch d := time.Since(t); {
	case d < time.Minute:
		return ""
	case d < time.Hour:
		return fmt.Sprintf(" (%dm)", d/time.Minute)
	default:
		return " (" + format.Duration(d) + ")"
	}
}

// sanitize removes escape sequences and URL credentials from text that a user or task wrote,
// and truncates it to fit a row.
func sanitize(s string) string {
	const maxBytes = 600
	var b strings.Builder
	for _, span := range web.Spans(text.Truncate(text.RedactURLs(s), maxBytes)) {
		b.WriteString(span.Text)
	}
	return b.String()
}

// storedMessage is like jobs.Message, for a message that is read from the state and not from package
// service. The result is not sanitized.
func storedMessage(stored string) string { return jobs.Message(wording.Reword(stored)) }

// storedStepMessage is storedMessage for a step of an update.
func storedStepMessage(s fsm.UpdateStep) string {
	return jobs.StepMessage(s.By, wording.Reword(s.Message))
}

// searchTerms is a search query, split into lowercase words.
type searchTerms []string

func parseSearch(text string) searchTerms { return strings.Fields(strings.ToLower(text)) }

// matches reports whether every term occurs in at least one of the texts.
func (s searchTerms) matches(texts ...string) bool {
	for _, word := range s {
		if !slices.ContainsFunc(texts, func(text string) bool { return strings.Contains(strings.ToLower(text), word) }) {
			return false
		}
	}
	return true
}

// insertBounded inserts item into a sorted list and keeps only the first maxRows elements.
func insertBounded[T any](list []T, item T, compare func(a, b T) int) []T {
	if len(list) == maxRows && compare(item, list[maxRows-1]) >= 0 {
		return list
	}
	i, _ := slices.BinarySearchFunc(list, item, compare)
	list = slices.Insert(list, i, item)
	return list[:min(len(list), maxRows)]
}
