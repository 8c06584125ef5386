package observer

import (
	"bufio"
	"context"
	"errors"
	"fmt"
	"io"
	"regexp"
	"regexp/syntax"
	"slices"
	"unicode"

	"github.com/dewarhq/dewar/task"
)

// Filter is what a user has chosen of a task's logs on a page.
type Filter struct {
	Process string `json:"process,omitempty"` // "": all
	Stream  string `json:"stream,omitempty"`  // "": both
	Grep    string `json:"grep,omitempty"`    // a regular expression, whatever the case
}

// Options checks the filter for a task with these processes, and returns it for Lines.
func (f Filter) Options(processes []string) (o LinesOptions, err error) {
	if f.Process != "" {
		if !slices.Contains(processes, f.Process) {
			return o, errors.New("the task has no process " + task.Quote(f.Process))
		}
		o.Processes = []string{f.Process}
	}
	if s := Stream(f.Stream); s == Stdout || s == Stderr {
		o.Streams = []Stream{s}
	} else if s != "" {
		return o, fmt.Errorf("invalid stream %s: use stdout or stderr", task.Quote(f.Stream))
	}
	if f.Grep != "" {
		match, err := regexp.Compile("(?i)" + f.Grep)
		if err != nil {
			return o, err
		}
		o.Hint, o.Match = hint(f.Grep), func(l Line) bool { return match.MatchString(l.Text) }
	}
	return o, nil
}

// WriteLines writes what Lines reports, each line with its time, run and stream.
func WriteLines(ctx context.Context, to io.Writer, dir task.Dir, o LinesOptions) error {
	w := bufio.NewWriterSize(to, 64<<10)
	err := Lines(ctx, dir, o, func(l Line) error {
		_, err := fmt.Fprintln(w, l.At.UTC().Format("2006-01-02T15:04:05.000Z"), l.RunID, l.Stream, l.Text)
		return err
	})
	if err != nil {
		return err
	}
	return w.Flush()
}

// hint returns the longest ASCII text that everything has which a regular expression matches; "" if
// none is known.
func hint(expression string) (longest string) {
	parsed, err := syntax.Parse(expression, syntax.Perl)
	if err != nil {
		return ""
	}
	parts := []*syntax.Regexp{parsed}
	if parsed.Op == syntax.OpConcat {
		parts = parsed.Sub
	}
	for _, p := range parts {
		if p.Op == syntax.OpLiteral && len(p.Rune) > len(longest) && slices.Max(p.Rune) <= unicode.MaxASCII {
			longest = string(p.Rune)
		}
	}
	return longest
}
