package why

import (
	"fmt"
	"slices"
	"testing"
	"time"

	"github.com/dewarhq/dewar/taskdir"
)

func TestCountRecurrences(t *testing.T) {
	now := time.Unix(1e9, 0)
	var lines []taskdir.Line
	write := func(count int, age time.Duration, format string) {
		for i := range count {
			lines = append(lines, taskdir.Line{At: now.Add(-age), Text: fmt.Sprintf(format, i)})
		}
	}
	write(20, time.Hour, "old %d")
	write(9, time.Minute, "request %d: refused")
	write(20, time.Minute, "\tat Main.run:%d")
	write(3, time.Second, "request %d: no favicon")
	write(2, 0, "rare %d")
	var got []string
	for _, r := range countRecurrences(lines, now) {
		got = append(got, fmt.Sprint(r.count, " ", r.pattern))
	}
	if want := []string{"9 request *: refused", "3 request *: no favicon"}; !slices.Equal(got, want) {
		t.Errorf("got %q, want %q", got, want)
	}
}
