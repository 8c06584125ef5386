package v1

import (
	"testing"
)

func TestExplainNamesCrashLoopOnce(t *testing.T) {
	const want = "crash loop: 2 consecutive early failures"
	if got := (&Instance{Health: &InstanceHealth{CrashLoop: true}, Task: &Task{Message: want}}).Explain(); got != want {
		t.Errorf("got %q, want %q", got, want)
	}
}
