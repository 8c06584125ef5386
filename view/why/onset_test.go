package why

import (
	"slices"
	"testing"
	"time"

	"github.com/dewarhq/dewar/taskdir"
)

func TestOnsetSelectsNewLines(t *testing.T) {
	for _, c := range []struct {
		name    string
		working int64
		log     map[int64]string // by second
		want    []string
	}{
		{"habitual error", 5, map[int64]string{10: "error in 3fa9", 50: "error in 77c0", 51: "pool failed"}, []string{"pool failed"}},
		{"errors hide other lines", 5, map[int64]string{50: "reloading", 51: "invalid key", 52: "invalid key"}, []string{"invalid key"}},
		{"no error", 5, map[int64]string{50: "reloading", 61: "retrying", 90: "late error"}, []string{"reloading"}},
		{"survived at startup", 45, map[int64]string{41: "warning: no swap"}, nil},
		{"never worked", 70, map[int64]string{41: "starting", 42: "invalid key"}, []string{"invalid key"}},
		{"already shown", 5, map[int64]string{50: "timeout 1"}, nil},
	} {
		var lines []taskdir.Line
		for second := range int64(100) {
			lines = append(lines, taskdir.Line{At: time.Unix(second, 0), Text: c.log[second]})
		}
		o := onset{from: time.Unix(40, 0), at: time.Unix(60, 0), working: time.Unix(c.working, 0)}
		var got []string
		for _, l := range o.selectLines(lines, map[string]bool{lineKind("timeout 9"): true}) {
			got = append(got, l.Text)
		}
		if !slices.Equal(got, c.want) {
			t.Errorf("%s: got %q, want %q", c.name, got, c.want)
		}
	}
}
