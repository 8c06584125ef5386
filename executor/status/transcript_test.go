package status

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
	transcript.Run(t, 10, func(_ *testing.T, text string) string {
		s := &simulator{}
		return transcript.Blocks(text, func(commands []string) string {
			var out strings.Builder
			for _, c := range commands {
				out.WriteString(s.command(c))
			}
			return out.String()
		})
	})
}
