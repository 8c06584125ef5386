package leader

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
	transcript.Run(t, 1, func(_ *testing.T, text string) string { return newHarness().transcribe(text) })
}

// transcribe returns the transcript with the current results.
func (h *harness) transcribe(text string) string {
	var out strings.Builder
	for line := range strings.Lines(text) {
		line = strings.TrimSuffix(line, "\n")
		if strings.HasPrefix(line, "\t") {
			continue
		}
		out.WriteString(line + "\n")
		if line != "" && line[0] != '#' {
			h.command(line)
			for output := range strings.Lines(h.out.String()) {
				out.WriteString("\t" + output)
			}
			h.out.Reset()
		}
	}
	return out.String()
}
