package core

import "testing"

func TestRewordEmbeddedCode(t *testing.T) {
	stored := (&State{Format: Format}).message(msgStillRunning, codeNoAssignment.with())
	if got, want := Reword(stored), "still running after it was killed: "+messageTexts[codeNoAssignment]; got != want {
		t.Errorf("got %q, want %q", got, want)
	}
}
