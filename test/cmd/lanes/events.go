package main

import (
	"bufio"
	"encoding/json"
	"fmt"
	"io"
	"regexp"
	"slices"
	"strings"

	"github.com/dewarhq/dewar/test/support/soak"
)

// leakedAction is an event that only guests send. Its output lists the pids of leaked programs.
const leakedAction = "leaked"

// event is one line of go test -json; see go doc test2json.
type event struct {
	Action  string
	Package string  `json:",omitempty"`
	Test    string  `json:",omitempty"`
	Output  string  `json:",omitempty"`
	Elapsed float64 `json:",omitempty"`
}

// crashPattern matches the report of a panic, a fatal error or a data race, also where a test
// has logged it from a child process.
var crashPattern = regexp.MustCompile(`panic: |fatal error: |DATA RACE|race detected during`)

// eventReader turns the events of one lane into results, and prints what go test would print
// without -v.
type eventReader struct {
	w       io.Writer
	results results
	output  map[testID][]string // of the tests and packages that are still running

	accept func(t testID, output string) bool // see lane.accept; may be nil
}

func newEventReader(lane string, w io.Writer) *eventReader {
	return &eventReader{w: w, results: newResults(lane), output: map[testID][]string{}}
}

// readAll reads events until EOF. It prints lines that are not events unchanged.
func (r *eventReader) readAll(in io.Reader) error {
	lines := bufio.NewReader(in)
	for {
		line, err := lines.ReadString('\n')
		var e event
		if json.Unmarshal([]byte(line), &e) == nil && e.Action != "" {
			r.handle(e)
		} else if line != "" {
			r.print(line)
		}
		if err == io.EOF {
			return nil
		}
		if err != nil {
			return fmt.Errorf("read the events of go test: %w", err)
		}
	}
}

func (r *eventReader) handle(e event) {
	t := testID{e.Package, e.Test}
	switch e.Action {
	case "build-output":
		r.print(e.Output)
	case leakedAction:
		r.results.Leaked = append(r.results.Leaked, strings.Fields(e.Output)...)
	case "output":
		if strings.HasPrefix(e.Output, soak.Prefix) {
			r.print(e.Output) // make soak also needs the records of tests that pass
		}
		r.output[t] = append(r.output[t], e.Output)
	case "pass", "fail", "skip":
		if e.Test == "" {
			r.finishPackage(t, outcome(e.Action))
			return
		}
		if e.Elapsed >= 1 {
			r.results.Seconds[t] = e.Elapsed
		}
		r.finishTest(t, outcome(e.Action))
	}
}

func (r *eventReader) finishTest(t testID, o outcome) {
	if o == failed && r.isAccepted(t) {
		o = accepted
	}
	r.results.Outcome[t] = o
	switch o {
	case accepted:
		printf(r.w, "--- ACCEPTED: %s\n", t)
	case skipped:
		r.results.SkipReason[t] = skipReason(r.output[t])
	case failed:
		r.printFailure(t.Package, failLineFirst(r.output[t]))
	}
	delete(r.output, t)
}

// isAccepted reports whether a test or package has failed only because of accepted differences.
func (r *eventReader) isAccepted(t testID) bool {
	output := strings.Join(r.output[t], "")
	if r.accept == nil || r.results.anyBelow(t, failed) || crashPattern.MatchString(output) {
		return false
	}
	return r.results.anyBelow(t, accepted) || r.accept(t, output)
}

// finishPackage prints the package's summary line. If the package failed, it also prints the
// output that belongs to no test, and that of the tests that never finished.
func (r *eventReader) finishPackage(pkg testID, o outcome) {
	lines := r.output[pkg]
	ranAllTests := slices.Contains(lines, "FAIL\n") // package testing prints this after the last test
	if o == failed && ranAllTests && r.isAccepted(pkg) {
		o = accepted
		printf(r.w, "ok  \t%s\t(with accepted differences)\n", pkg.Package)
	}
	delete(r.output, pkg)
	if o != failed {
		for _, line := range lines {
			if strings.HasPrefix(line, "ok ") || strings.HasPrefix(line, "? ") {
				r.print(line)
			}
		}
		return
	}
	r.results.FailedPackages = append(r.results.FailedPackages, pkg.Package)
	if !ranAllTests {
		r.results.Crashed[pkg.Package] = true
	}
	for t, output := range r.output {
		if t.Package == pkg.Package {
			r.results.Outcome[t] = failed
			r.printFailure(pkg.Package, output)
			delete(r.output, t)
		}
	}
	r.printFailure(pkg.Package, lines)
}

// printFailure prints the output of a failure, and records whether it shows a crash.
func (r *eventReader) printFailure(pkg string, lines []string) {
	for _, line := range lines {
		if crashPattern.MatchString(line) {
			r.results.Crashed[pkg] = true
		}
		if !isFraming(line) {
			r.print(line)
		}
	}
}

func (r *eventReader) print(line string) { printf(r.w, "%s", line) }

// isFraming reports whether go test prints a line only with -v.
func isFraming(line string) bool {
	for _, prefix := range []string{"=== RUN", "=== PAUSE", "=== CONT", "=== NAME", "PASS\n"} {
		if strings.HasPrefix(line, prefix) {
			return true
		}
	}
	return false
}

// failLineFirst moves a test's "--- FAIL" line before its output, as go test does without -v.
func failLineFirst(lines []string) []string {
	i := slices.IndexFunc(lines, func(line string) bool {
		return strings.HasPrefix(strings.TrimLeft(line, " "), "--- FAIL")
	})
	if i < 0 {
		return lines
	}
	return slices.Concat(lines[i:i+1], lines[:i], lines[i+1:])
}

// skipReason returns the last line of a skipped test's output, without its source position.
func skipReason(output []string) string {
	reason := "no reason given"
	for _, line := range output {
		line = strings.TrimSpace(line)
		if line == "" || isFraming(line+"\n") || strings.HasPrefix(line, "--- SKIP") {
			continue
		}
		reason = line
		if position, rest, ok := strings.Cut(line, ": "); ok && strings.Contains(position, ".go:") {
			reason = rest
		}
	}
	return reason
}
