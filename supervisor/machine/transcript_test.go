package machine

import (
	"fmt"
	"reflect"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"

	"github.com/dewarhq/dewar/test/transcript"
)

// Each file of testdata contains a task, the events (see stage_test.go for the commands),
// and everything that the machine answered.
func TestTranscripts(t *testing.T) {
	transcript.Run(t, 20, func(_ *testing.T, text string) string { return transcript.Blocks(text, newStage().block) })
}

// block returns the answers to some commands, and the state after them.
func (s *stage) block(commands []string) string {
	var out strings.Builder
	for _, c := range commands {
		out.WriteString(s.command(c))
	}
	if s.m != nil {
		out.WriteString(s.quiet())
		s.recoversTheSame()
	}
	return out.String()
}

// quiet says what the machine waits for.
func (s *stage) quiet() string {
	if s.m.terminal() {
		return "over\n"
	}
	boot, ok := s.m.Deadline()
	if !ok {
		return "waits for events\n"
	}
	return fmt.Sprintf("deadline %s\n", s.clock(boot))
}

// recoversTheSame panics unless a recovery at this point gives the same state as the live
// machine has. A panic ends the test with the transcript's name.
func (s *stage) recoversTheSame() {
	again := New(s.task)
	again.SetFull(s.m.full)
	for _, payload := range s.journal {
		if err := again.Replay(payload); err != nil {
			panic(fmt.Sprintf("recover: %v", err))
		}
	}
	if a, b := s.m.State(), again.State(); !reflect.DeepEqual(a, b) {
		panic("a recovery comes to another state:\n" + cmp.Diff(a, b))
	}
}
