package session

import (
	_ "embed"
	"strings"
	"testing"

	"github.com/dewarhq/dewar/test/support/transcript"
)

//go:embed testdata/README.md
var readme string

var language = transcript.NewLanguage(readme)

// testdata/README.md describes the transcripts and their commands.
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
