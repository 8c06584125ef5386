package machine

import (
	_ "embed"
	"testing"

	"github.com/dewarhq/dewar/test/support/transcript"
)

//go:embed testdata/README.md
var readme string

var language = transcript.NewLanguage(readme)

// testdata/README.md describes the transcripts and their commands.
func TestTranscripts(t *testing.T) {
	transcript.Run(t, 1, func(t *testing.T, text string) string {
		c := newCluster()
		return transcript.Blocks(text, func(commands []string) string {
			for _, command := range commands {
				c.do(command)
				if problem := c.checkInvariants(); problem != "" {
					t.Errorf("after %q: %s", command, problem)
				}
			}
			return c.takeOutput()
		})
	})
}
