package test

import (
	"io"
	"strings"

	"github.com/charmbracelet/x/vt"

	"github.com/dewarhq/dewar/test/support/needs"
)

// renderScreen returns what a terminal with 100 columns and 24 lines shows after output.
func renderScreen(output string) string {
	terminal := vt.NewEmulator(100, 24)
	defer terminal.Close()
	go io.Copy(io.Discard, terminal) // its replies to queries
	terminal.WriteString(output)
	return terminal.String() + "\n"
}

// runOnTerminal runs the command of a transcript entry on a terminal, waits until its live view
// shows each line of the entry, and detaches from it.
func (s *shell) runOnTerminal(entry string) {
	s.t.Helper()
	needs.Program(s.t, "script")
	m := transcriptEntry.FindStringSubmatch(entry)
	command, want := m[1], normalizeOutput(m[2])

	s.runLine("mkfifo keyboard && exec {keyboard}<>keyboard && : >screen")
	s.runLine("TERM=xterm script --quiet --flush --return --command 'stty cols 100 rows 24; " + command + "' /dev/null <keyboard >screen &")
	var screen string
	showsAllLines := func() bool {
		screen = normalizeOutput(renderScreen(s.do("cat screen")))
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

// detachLiveViews runs in the background the commands that a page runs on a terminal. A reader
// detaches only when the view shows a ready task, so they wait for that too.
func detachLiveViews(page string) string {
	const start = "```console terminal\n$ dewar run "
	return strings.ReplaceAll(page, start, start+"--detach --wait ")
}
