package machine

import (
	_ "embed"
	"fmt"
	"reflect"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"

	"github.com/dewarhq/dewar/test/support/transcript"
)

//go:embed testdata/README.md
var readme string

var language = transcript.NewLanguage(readme)

// testdata/README.md describes the transcripts and their commands.
func TestTranscripts(t *testing.T) {
	transcript.Run(t, 20, func(_ *testing.T, text string) string { return transcript.Blocks(text, newSimulator().block) })
}

// block returns the output of some commands, and the state after them.
func (s *simulator) block(commands []string) string {
	var out strings.Builder
	for _, c := range commands {
		out.WriteString(s.command(c))
	}
	if s.m != nil {
		out.WriteString(s.describeWait())
		s.assertRecovers()
	}
	return out.String()
}

// describeWait describes what the machine waits for.
func (s *simulator) describeWait() string {
	if s.m.terminal() {
		return "over\n"
	}
	boot, ok := s.m.Deadline()
	if !ok {
		return "waits for events\n"
	}
	return fmt.Sprintf("deadline %s\n", s.formatTime(boot))
}

// assertRecovers panics unless a recovery at this point gives the same state as the live
// machine has. A panic ends the test with the transcript's name.
func (s *simulator) assertRecovers() {
	again := s.newMachine()
	again.SetDiskFull(s.m.diskFull)
	for _, payload := range s.journal {
		if err := again.Replay(payload); err != nil {
			panic(fmt.Sprintf("recover: %v", err))
		}
	}
	if a, b := s.m.State(), again.State(); !reflect.DeepEqual(a, b) {
		panic("recovery restores a different state:\n" + cmp.Diff(a, b))
	}
}
