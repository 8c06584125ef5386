package cli

import (
	"strings"
	"syscall"
	"testing"

	"github.com/dewarhq/dewar/test/support/needs"
)

// A server may respond with a client error until it has loaded its application.
func TestProgressDoesNotQuoteServerThatStartsWithClientErrors(t *testing.T) {
	needs.Time(t)
	needs.Program(t, "perl")
	t.Parallel()
	deployments := make(map[string]*pipedProcess) // they wait at the same time
	for _, status := range []string{"404", "429"} {
		s := newShell(t)
		t.Cleanup(func() { s.runPiped("kill", "--now", "shop") })
		file := s.writeTaskFile(rejectingServer(status, "600", "password=hunter2"))
		deployments[status] = s.startPiped("run", "--detach", "--replace", "--wait", "--timeout", "2m", file)
	}
	for status, p := range deployments {
		p.waitForStderr("HTTP status " + status)
		p.signal(syscall.SIGKILL) // a quotation is written together with that line
		for p.lines.Scan() {
			if line := p.lines.Text(); strings.Contains(line, "hunter2") {
				t.Errorf("status %s: got %q, want no line of the server's log", status, line)
			}
		}
	}
}
