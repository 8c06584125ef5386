package release

import "testing"

func TestOfModule(t *testing.T) {
	for module, want := range map[string]string{
		"":                                   Number,
		"(devel)":                            Number,
		"v0.0.0-20260131101825-0123456789ab": Number + "+0123456",
		"v0.4.1-0.20260131101825-0123456789ab+dirty": Number + "+0123456-dirty",
		"v0.5.0-rc.1.0.20260131101825-0123456789ab":  Number + "+0123456",
		"v1.2.3-rc.1":  "v1.2.3-rc.1",
		"v1.2.3+dirty": "v1.2.3-dirty",
	} {
		if got := OfModule(module); got != want {
			t.Errorf("OfModule(%q) = %q, want %q", module, got, want)
		}
	}
}
