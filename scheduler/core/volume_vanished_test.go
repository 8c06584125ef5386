package core

import "testing"

func TestFindVanished(t *testing.T) {
	const problem = "/volumes/v1 is missing"
	for name, c := range map[string]struct {
		reported      *VolumeVanished
		message, want string
	}{
		"label":          {&VolumeVanished{Volume: "v1", Problem: problem}, "Any wording.", problem},
		"another volume": {&VolumeVanished{Volume: "v2", Problem: problem}, "Any wording.", ""},
		"version 0.5":    {nil, "Volume v1 has vanished: " + problem + ".", problem},
	} {
		if got := findVanished(&Volume{ID: "v1"}, c.reported, c.message); got != c.want {
			t.Errorf("%s: got %q, want %q", name, got, c.want)
		}
	}
}
