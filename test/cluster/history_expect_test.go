package cluster

import (
	"fmt"
	"regexp"
	"slices"
	"strings"
	"time"

	v1 "github.com/dewarhq/dewar/scheduler/api/v1"
)

// This file has the lines with which a saved history states its outcome. testdata/README.md describes them.

// failurePrefix starts a line that must fail.
const failurePrefix = "! "

// defaultAwaitTimeout covers the slowest reaction: a new master that gives up an agent. See lossTime.
const defaultAwaitTimeout = 20 * time.Minute

// expectations is the state of those lines.
type expectations struct {
	output    string // of the last command
	awaitFrom int    // index of the first entry of the log that the next await can match
	forbidden []forbiddenEvent
	spared    []*Task // the scheduler must not stop them
}

// forbiddenEvent is a never line.
type forbiddenEvent struct {
	pattern string
	from    int // index of the first entry of the log to which it applies
}

// describeTask returns the event for a change of a task, such as "a/0 revision 2 KILLING on host1: MESSAGE (ID)".
// A ready task is READY instead of RUNNING.
func describeTask(t v1.Task) string {
	status := t.Status
	if status == v1.TaskRunning && t.Ready != nil && *t.Ready {
		status = "READY"
	}
	text := fmt.Sprintf("%s/%d revision %d %s", jobName(t.Job), t.Instance, t.Revision, status)
	if t.Host != "" {
		text += " on " + t.Host
	}
	return fmt.Sprintf("%s (%s)", withMessage(text, t.Message), t.ID)
}

// describeChange returns the event for any other change, such as "update a ROLLING_BACK: MESSAGE" or "host1 drained".
func describeChange(c v1.Change) string {
	subject := c.About + " " + jobName(c.Job)
	if c.About == v1.AboutHost {
		subject = c.Host
	}
	return withMessage(subject+" "+c.Status, c.Message)
}

func withMessage(text, message string) string {
	if message == "" {
		return text
	}
	return text + ": " + message
}

func jobName(key string) string { return strings.TrimPrefix(key, jobKey("")) }

// patternToRegexp translates a pattern, in which * stands for any text within a line, and a space for
// one or more, as between the columns of a table.
func patternToRegexp(pattern string) string {
	return strings.NewReplacer(`\*`, ".*", " ", " +").Replace(regexp.QuoteMeta(pattern))
}

// findEvent returns the index of the first entry of the log, from some index on, that starts with a pattern
// after its time. It returns -1 if there is none.
func (h *history) findEvent(pattern string, from int) int {
	re := regexp.MustCompile(`^\S+ ` + patternToRegexp(pattern))
	h.mu.Lock()
	defer h.mu.Unlock()
	i := slices.IndexFunc(h.log[from:], re.MatchString)
	if i < 0 {
		return -1
	}
	return from + i
}

// parseAwait splits the arguments of an await line into its timeout and its pattern. It panics if
// they are invalid.
func parseAwait(args string) (timeout time.Duration, pattern string) {
	option, pattern, _ := strings.Cut(args, " ")
	value, ok := strings.CutPrefix(option, "within=")
	if !ok {
		return defaultAwaitTimeout, args
	}
	timeout, err := time.ParseDuration(value)
	if err != nil || pattern == "" {
		panic(fmt.Sprintf("invalid command %q: want a duration and an event; see testdata/README.md", "await "+args))
	}
	return timeout, pattern
}

// await lets time pass until an event has followed the last intervention and the last awaited event.
func (h *history) await(timeout time.Duration, pattern string) error {
	timedOut := make(chan struct{})
	defer time.AfterFunc(timeout, func() { close(timedOut) }).Stop()
	// Not every entry of the log ends advance, so the log is searched once more after the timeout.
	for inTime := true; ; inTime = h.advance(timedOut) {
		if i := h.findEvent(pattern, h.awaitFrom); i >= 0 {
			h.awaitFrom = i + 1
			return nil
		}
		if h.failure != "" || !inTime {
			return fmt.Errorf("no such event within %v", timeout)
		}
	}
}

// forbid makes checkForbidden fail if an event occurs from now on.
func (h *history) forbid(pattern string) {
	h.forbidden = append(h.forbidden, forbiddenEvent{pattern: pattern, from: len(h.Log())})
}

// checkForbidden checks the never lines at the end of a history.
func (h *history) checkForbidden() {
	for _, f := range h.forbidden {
		if i := h.findEvent(f.pattern, f.from); i >= 0 {
			h.failf("never %s: the log has %q", f.pattern, h.Log()[i])
		}
	}
}

// expectOutput returns an error unless the last command has printed a pattern.
func (h *history) expectOutput(pattern string) error {
	if !regexp.MustCompile(patternToRegexp(pattern)).MatchString(h.output) {
		return fmt.Errorf("the last command printed:\n%s", h.output)
	}
	return nil
}

// spare forbids the scheduler to stop the oldest or the newest running task of a job's first instance.
func (h *history) spare(key, which string) error {
	tasks := h.alive(key, 0)
	if len(tasks) == 0 {
		return fmt.Errorf("%s has no task", instanceKey(key, 0))
	}
	if which == "newest" {
		slices.Reverse(tasks)
	}
	h.spared = append(h.spared, tasks[0])
	return nil
}
