package leader

import (
	"testing"

	"github.com/dewarhq/dewar/scheduler/fsm"
)

func TestFindVanished(t *testing.T) {
	const problem = "/volumes/v1 is missing"
	for name, c := range map[string]struct {
		reported      *fsm.VolumeVanished
		message, want string
	}{
		"label":          {&fsm.VolumeVanished{Volume: "v1", Problem: problem}, "Any wording.", problem},
		"another volume": {&fsm.VolumeVanished{Volume: "v2", Problem: problem}, "Any wording.", ""},
	} {
		if got := findVanished(&fsm.Volume{ID: "v1"}, c.reported, c.message); got != c.want {
			t.Errorf("%s: got %q, want %q", name, got, c.want)
		}
	}
}
