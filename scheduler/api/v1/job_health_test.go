package v1

import (
	"testing"
)

func TestInstanceNoteNamesCrashLoopOnce(t *testing.T) {
	const want = "crash loop: 2 consecutive early failures"
	if got := (&Instance{Health: &InstanceHealth{CrashLoop: true}, Task: &Task{Message: want}}).Note(); got != want {
		t.Errorf("got %q, want %q", got, want)
	}
}
