package logscan

import (
	"slices"
	"strings"
)

// This file has all that the package knows about particular runtimes. In a pattern, * stands for any
// text. Regular expressions would cost memory in every supervisor.

// errorPatterns match lines that name an error, in addition to those that begin with its class.
var errorPatterns = []string{
	"panic: *", "fatal error: *", // Go
	"Caused by: *", "Exception in thread *", // Java
}

// crashFormat describes what a runtime prints when a program dies, if that does not end with the message.
//
// The search for a message starts only at a closing line at the very end of the output, and takes the
// nearest marker. An error that an earlier worker has logged is thus not taken for a later crash.
type crashFormat struct {
	closing []string // the last lines of a crash
	marker  string   // a line above those
	offset  int      // of the message from the marker

	// isDistinct is set if a marker means an error even without the closing lines, as when a server
	// survives the crash of a thread.
	isDistinct bool
}

var (
	rustClosing = []string{"note: run with `RUST_BACKTRACE=*", "note: Some details are omitted, run with `RUST_BACKTRACE=*"}
	perlClosing = []string{"\t* called at * line *", "BEGIN failed--compilation aborted*", "Compilation failed in require*", "Execution of * aborted due to compilation errors."}

	// When a release fails to boot, Erlang's virtual machine repeats the error as a term, on either stream.
	erlangClosing = []string{
		"Kernel pid terminated *", `{"Kernel pid terminated",*`, "{exit,terminating,*",
		"Runtime terminating during boot *", "init terminating in do_boot *", `{"init terminating in do_boot",*`,
		crashDumpNotice,
	}
)

const (
	elixirMarker    = "** (*) *"
	crashDumpNotice = "Crash dump is being written to: *"
)

var crashFormats = []crashFormat{
	// .NET, with and without an inner exception.
	{closing: []string{"   at *", "   --- End of *"}, marker: " ---> *"},
	{closing: []string{"   at *", "   --- End of *"}, marker: "Unhandled exception. *", isDistinct: true},
	// C++.
	{closing: []string{"  what():  *"}, marker: "terminate called after throwing *", offset: 1},
	// Elixir, in a script and in a release.
	{closing: []string{"    *.ex:*: *", "    *.exs:*: *", "    *.erl:*: *"}, marker: elixirMarker, isDistinct: true},
	{closing: erlangClosing, marker: elixirMarker},
	// Lua.
	{closing: []string{"\t[C]: in ?"}, marker: "stack traceback:", offset: -1},
	// Perl.
	{closing: perlClosing, marker: "*"},
	// PHP.
	{closing: []string{"  thrown in * on line *"}, marker: "*Fatal error: *Uncaught *"},
	// Ruby.
	{closing: []string{"\tfrom *:in *", "\t ... * levels...", "Did you mean?  *"}, marker: "*:in *: * (*)"},
	// Rust, since and before 1.73.
	{closing: rustClosing, marker: "thread '* panicked at *:", offset: 1, isDistinct: true},
	{closing: rustClosing, marker: "thread '*' panicked at '*", isDistinct: true},
	// Tcl.
	{closing: []string{`    (file "*" line *)`}, marker: "    while executing", offset: -1},
}

// tracebackHeading precedes a trace of Python, whose error follows the frames and can have any name.
const tracebackHeading = "Traceback (most recent call last):"

// summaryPatterns match an error that only refers to the exception before it.
var summaryPatterns = []string{
	"* due to previous errors", // Tomcat
}

// isErrorLine reports whether a line names an error, as in "ValueError: …" (Python, Java, Node.js),
// "Error [ERR_MODULE_NOT_FOUND]: …" (Node.js) and "… (KeyError)" (Ruby).
func isErrorLine(line string) bool {
	if matchesAny(errorPatterns, line) {
		return true
	}
	class, _, _ := strings.Cut(line, ":")
	class, _, _ = strings.Cut(class, " [ERR_")
	isClass := strings.HasSuffix(class, "Error") || strings.HasSuffix(class, "Exception")
	if isClass && !strings.Contains(class, " ") {
		return true
	}
	return strings.HasSuffix(line, "Error)") && !strings.HasPrefix(line, " ")
}

// isTraceLine reports whether a line can follow an error line in a stack trace.
func isTraceLine(line string) bool {
	return strings.ContainsRune(" \t}", rune(line[0])) || strings.HasPrefix(line, "Node.js v") || strings.HasPrefix(line, "exit status ")
}

// crash is the position of a crashFormat in a list of lines.
type crash struct{ marker, message int }

// findCrash finds the crash with which the output ends. Of several possible markers, the nearest applies.
func findCrash(lines []string) (found crash, ok bool) {
	for len(lines) > 0 && strings.TrimSpace(lines[len(lines)-1]) == "" {
		lines = lines[:len(lines)-1]
	}
	for _, format := range crashFormats {
		marker := format.findMarker(lines)
		message := marker + format.offset
		if marker < 0 || message < 0 || strings.TrimSpace(lines[message]) == "" {
			continue
		}
		if !ok || marker > found.marker {
			found = crash{marker: marker, message: message}
			ok = true
		}
	}
	return found, ok
}

// findMarker returns the index of the marker above the closing lines at the end, or -1.
func (f crashFormat) findMarker(lines []string) int {
	end := len(lines)
	for end > 0 && (lines[end-1] == "" || matchesAny(f.closing, lines[end-1])) {
		end--
	}
	if end == len(lines) {
		return -1
	}
	for i, line := range slices.Backward(lines[:end]) {
		if matchesAny(f.closing, line) { // the end of an earlier crash
			break
		}
		if line != Omission && matches(f.marker, line) {
			return i
		}
	}
	return -1
}

// isClosingLine reports whether a line, which has lost its indentation, can end a crash.
func isClosingLine(line string) bool {
	for _, format := range crashFormats {
		for _, pattern := range format.closing {
			if matches(strings.TrimSpace(pattern), line) {
				return true
			}
		}
	}
	return false
}

// distinctMarker reports whether a line is a marker that means an error anywhere in a log, and returns the
// offset of its message.
func distinctMarker(line string) (offset int, ok bool) {
	for _, format := range crashFormats {
		if format.isDistinct && matches(format.marker, line) {
			return format.offset, true
		}
	}
	return 0, false
}

func matchesAny(patterns []string, line string) bool {
	return slices.ContainsFunc(patterns, func(pattern string) bool { return matches(pattern, line) })
}

// matches reports whether a whole line matches a pattern. Two asterisks at its start are literal, and the
// line may indent them.
func matches(pattern, line string) bool {
	if rest, ok := strings.CutPrefix(pattern, "**"); ok {
		line, ok = strings.CutPrefix(strings.TrimLeft(line, " "), "**")
		return ok && matches(rest, line)
	}
	prefix, pattern, hasWildcard := strings.Cut(pattern, "*")
	if !hasWildcard {
		return line == prefix
	}
	line, ok := strings.CutPrefix(line, prefix)
	for ok {
		var part string
		if part, pattern, hasWildcard = strings.Cut(pattern, "*"); !hasWildcard {
			return strings.HasSuffix(line, part)
		}
		_, line, ok = strings.Cut(line, part)
	}
	return false
}
