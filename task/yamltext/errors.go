package yamltext

import (
	"errors"
	"regexp"
	"strings"

	"go.yaml.in/yaml/v4"
)

// SyntaxError is the first error in a text that is not valid YAML. Line and Col count from 1.
type SyntaxError struct {
	Line, Col int
	Message   string
}

func newSyntaxError(text string, err error) *SyntaxError {
	cause, ok := errors.AsType[*yaml.LoadError](err)
	if !ok {
		return &SyntaxError{Line: 1, Col: 1, Message: "invalid YAML: " + err.Error()}
	}
	mark := position(text, cause)
	e := &SyntaxError{Line: max(mark.Line, 1), Col: max(mark.Column, 1), Message: cause.Message}
	if cause.Message != ErrTooDeep.Error() {
		e.Message = "invalid YAML: " + explain(cause.Message, linesUpTo(text, e.Line))
	}
	return e
}

// position returns where the user should look for an error.
func position(text string, err *yaml.LoadError) yaml.Mark {
	if err.Stage == yaml.ReaderStage { // it knows only the offset
		before := text[:min(err.Mark.Index, len(text))]
		return yaml.Mark{Line: 1 + strings.Count(before, "\n")}
	}
	lastLine := 1 + strings.Count(strings.TrimRight(text, "\n"), "\n")
	atEnd := err.Mark.Line > lastLine || strings.Contains(err.Message, "end of stream")
	switch {
	case err.ContextMark.Line > lastLine:
		return yaml.Mark{Line: lastLine}
	case err.ContextMark.Line == 0:
		return err.Mark
	case atEnd, strings.Contains(err.Message, "could not find expected ':'"):
		return err.ContextMark // the start of the unfinished quote, bracket or key
	}
	return err.Mark
}

// linesUpTo returns the line with this number, preceded by the previous one and a line break.
func linesUpTo(text string, number int) string {
	const maxLength = 1000 // limits the work for the patterns of remedies
	var previous, current string
	for line := range strings.SplitSeq(text, "\n") {
		previous = current
		current = line[:min(len(line), maxLength)]
		number--
		if number == 0 {
			break
		}
	}
	return previous + "\n" + current
}

// explain returns the remedy for a message of the library, or else the message.
func explain(message, lines string) string {
	if strings.HasPrefix(message, "unknown anchor") {
		return message + ": define the anchor earlier, or quote a value that starts with *"
	}
	for _, r := range remedies {
		if strings.Contains(message, r.message) && regexp.MustCompile(r.lines).MatchString(lines) {
			return r.remedy
		}
	}
	return message
}

// remedies replace the library's messages for frequent mistakes. The first match applies. The
// patterns are compiled only for an error, because every supervisor links this package.
var remedies = []struct {
	message string // a part of the library's message
	lines   string // a pattern for the result of linesUpTo
	remedy  string
}{
	{"UTF-8", "", "this line is not valid UTF-8: save the file as UTF-8"},
	{"control characters", "", `this line contains a control character: remove it, or use an escape such as "\e" in double quotes`},
	{"end of stream", "", "this quote is never closed"},
	{"unknown escape", "", `unknown escape: use single quotes, or write \\ for a backslash`},
	{"Unicode character escape", "", `invalid Unicode escape: write the character itself, or use eight digits, such as "\U0001F600"`},
	{"", "[:-]\u00a0|(?m)^ *\u00a0", "this line or the previous one contains a no-break space: replace it with a regular space"},
	{"", `\n *\t`, "indent with spaces, not with tabs"},
	{"", "\n```", "remove the Markdown fences (```)"},
	{"", `\n%`, "directives (%) are not supported: remove the line"},
	{"", `\n.*schedule: +[*@]`, `quote a value that starts with * or @ (example: cron_schedule: "*/5 * * * *")`},
	{"alphabetic or numeric", "", "quote a value that starts with * or &; name an anchor with ASCII letters and digits"},
	{"cannot start any token", "", "quote a value that starts with this character"},
	{"comment or line break", "", "quote a value that starts with > or |"},
	{"comment without preceding", "", "put a space before the #"},
	{"tab character", "", "use spaces here, not a tab"},
	{"mapping values", `\n.*: .*:( |$)`, `quote a value that contains ": "`},
	{"mapping values", "", "unexpected key: check its indentation, and that the previous key is followed by a colon and a space"},
	{"sequence entries", "", `a list must start on a new line; quote a value that starts with "- "`},
	{"could not find expected ':'", "", `expected "key: value", with a space after the colon`},
	{"did not find expected", `\n.*\{\{`, "check the indentation, and quote a value that starts with {{ or has it inside brackets"},
	{"expected ',' or", "", "expected a comma or the closing bracket; inside brackets, quote a value that contains one of ,[]{}"},
	{"node content", "", "expected a value: remove an extra comma, or close the brackets"},
	{"expected key", `#.*\n`, "unexpected text: check the indentation, and move any comment out of a wrapped value"},
	{"expected key", "", "unexpected text: check the indentation and the quotes"},
	{"expected '-'", "", "unexpected text: check the indentation"},
}
