package wording

import (
	"fmt"
	"testing"
)

func TestRewordKeepsProse(t *testing.T) {
	for _, stored := range []string{InstanceFailed.Legacy, InstanceFailed.Current, "killed by ann: too old", ""} {
		if got := Reword(stored); got != stored {
			t.Errorf("Reword(%q) = %q, want it unchanged", stored, got)
		}
	}
}

func TestRewordEmbeddedCode(t *testing.T) {
	stored := fmt.Sprintf(StillRunning.Current, CodeNoAssignment.With())
	if got, want := Reword(stored), "still running after it was killed: "+codeTexts[CodeNoAssignment]; got != want {
		t.Errorf("got %q, want %q", got, want)
	}
}
