package wording

import (
	"fmt"
	"strings"
	"testing"
)

func TestRewordConvertsEveryLegacyMessage(t *testing.T) {
	for _, m := range texts {
		args := []any{"a", "b"}[:strings.Count(m.Legacy, "%v")]
		want := fmt.Sprintf(m.Current, args...)
		if got := Reword(fmt.Sprintf(m.Legacy, args...)); got != want || strings.Contains(got, "%!") {
			t.Errorf("Reword(%q) = %q, want %q", m.Legacy, got, want)
		}
		if got := Reword(want); got != want {
			t.Errorf("Reword(%q) = %q, want it unchanged", want, got)
		}
	}
}

func TestRewordNestedAndForeignText(t *testing.T) {
	for stored, want := range map[string]string{
		"it lives, and was to end: preempted: web-0 needs its room":      "still running after it was killed: preempted by web-0",
		"it has found no place within 1m (start_timeout): no agent fits": "not placed within 1m (start_timeout): no agent fits",
		"killed by ann: an instance has failed":                          "killed by ann: an instance has failed",
		"":                                                               "",
	} {
		if got := Reword(stored); got != want {
			t.Errorf("Reword(%q) = %q, want %q", stored, got, want)
		}
	}
}

func TestRewordEmbeddedCode(t *testing.T) {
	stored := fmt.Sprintf(StillRunning.Current, CodeNoAssignment.With())
	if got, want := Reword(stored), "still running after it was killed: "+codeTexts[CodeNoAssignment]; got != want {
		t.Errorf("got %q, want %q", got, want)
	}
}
