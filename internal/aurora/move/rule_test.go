package move

import (
	"strings"
	"testing"
	"time"

	"github.com/dewarhq/dewar/task"
)

func TestHindrance(t *testing.T) {
	now := time.Now()
	lives := func(letters string) map[int]life { // pending, fresh, watched, old
		all := map[int]life{}
		for i, l := range letters {
			all[i] = map[rune]life{'p': {"", "PENDING", now}, 'f': {"", "RUNNING", now}, 'w': {"", "RUNNING", now.Add(-time.Minute)}, 'o': {"", "RUNNING", now.Add(-time.Hour)}}[l]
		}
		return all
	}
	r := rule{task.DefaultUpdateConfig(), task.SLAPolicy{Count: 2, Duration: task.Duration(time.Hour)}, 3}
	for _, c := range [][3]string{
		{"op-", "-oo", "not run"}, {"of-", "-oo", "watched"}, {"ow-", "-oo", ""}, {"ww-", "-oo", "would be 1"},
		{"wwo", "-oo", "would be 1"}, {"wo-", "-op", ""}, {"ww-", "-po", ""},
	} {
		if got := r.hindrance(1, lives(c[0]), lives(c[1]), now); !strings.Contains(got, c[2]) || c[2] == "" && got != "" {
			t.Errorf("%q: %q", c, got)
		}
	}
}
