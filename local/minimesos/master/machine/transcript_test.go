package machine

import (
	"testing"

	"github.com/dewarhq/dewar/test/support/transcript"
)

// Each file of testdata contains commands for a master (see cluster_test.go) and all
// resulting messages.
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
