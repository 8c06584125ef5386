package test

import (
	"regexp"
	"strings"

	"github.com/dewarhq/dewar/test/support/needs"
)

// escapeSequence matches what a terminal does not print: colors, and movements of the cursor.
var escapeSequence = regexp.MustCompile(`\x1b\[[0-9;?]*[A-Za-z]|\r`)

// runOnTerminal runs the command of a transcript entry on a terminal, waits until its live view has
// shown each line of the entry, and detaches from it. The view redraws only the lines that change,
// so their order is not compared.
func (s *shell) runOnTerminal(entry string) {
	s.t.Helper()
	needs.Program(s.t, "script")
	m := transcriptEntry.FindStringSubmatch(entry)
	command, want := m[1], normalizeOutput(m[2])

	s.runLine("mkfifo keyboard && exec {keyboard}<>keyboard && : >screen")
	s.runLine("TERM=xterm script --quiet --flush --return --command 'stty cols 100 rows 24; " + command + "' /dev/null <keyboard >screen &")
	var screen string
	showsAllLines := func() bool {
		screen = normalizeOutput(escapeSequence.ReplaceAllString(s.do("cat screen"), ""))
		for line := range strings.Lines(want) {
			if !strings.Contains(screen, line) {
				return false
			}
		}
		return true
	}
	if !s.poll(retryTimeout, showsAllLines) {
		s.t.Fatalf("$ %s\nthe terminal has shown:\n%s\nwant:\n%s", command, screen, want)
	}
	s.runLine("printf d >&$keyboard && wait $!")
	s.runLine("exec {keyboard}>&- && rm keyboard screen")
}

// detachLiveViews adds --detach to the commands that a page runs on a terminal.
func detachLiveViews(page string) string {
	const start = "```console terminal\n$ dewar run "
	return strings.ReplaceAll(page, start, start+"--detach ")
}
