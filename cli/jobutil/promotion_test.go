package jobutil

import (
	"testing"

	v1 "github.com/dewarhq/dewar/scheduler/api/v1"
)

func TestAwaitsPromotion(t *testing.T) {
	for name, c := range map[string]struct {
		afterCanaries *bool
		message       string
		want          bool
	}{
		"reworded":        {new(true), "any wording", true},
		"a user's reason": {new(false), "ask before dewar update promote", false},
	} {
		u := &v1.Update{Status: v1.UpdateForwardPaused, AfterCanaries: c.afterCanaries, Steps: []v1.UpdateStep{{Message: c.message}}}
		if got := AwaitsPromotion(u); got != c.want {
			t.Errorf("%s: got %v, want %v", name, got, c.want)
		}
	}
}
