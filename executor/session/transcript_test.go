package session

import (
	"strings"
	"testing"

	"github.com/dewarhq/dewar/test/support/transcript"
)

// Each file of testdata has the events of a session (commands: fixture_test.go), and everything that
// results from them.
func TestTranscripts(t *testing.T) {
	transcript.Run(t, 30, func(_ *testing.T, text string) string {
		g := newFixture()
		return transcript.Blocks(text, func(commands []string) string {
			var out strings.Builder
			for _, c := range commands {
				out.WriteString(g.command(c))
			}
			return out.String() + g.describeWait()
		})
	})
}

// describeWait returns what the session is waiting for.
func (f *fixture) describeWait() string {
	if at := f.s.Deadline(); at != 0 {
		return "at " + formatTime(f.at.Boot) + ", deadline " + formatTime(at) + "\n"
	}
	return "at " + formatTime(f.at.Boot) + ", waits for events\n"
}
