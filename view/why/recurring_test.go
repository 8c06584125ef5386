package why

import (
	"fmt"
	"slices"
	"testing"
	"time"

	"github.com/dewarhq/dewar/task/logscan"
)

func TestCountRecurrences(t *testing.T) {
	now := time.Unix(1e9, 0)
	var lines []logscan.Line
	write := func(count int, age time.Duration, format string) {
		for i := range count {
			lines = append(lines, logscan.Line{At: now.Add(-age), Text: fmt.Sprintf(format, i)})
		}
	}
	write(20, time.Hour, "old %d")
	write(9, time.Minute, "request %d: refused")
	write(20, time.Minute, "\tat Main.run:%d")
	write(1, 40*time.Second, "start %d")
	write(5, 35*time.Second, "main.go:7: slow query %d") // not a stack trace
	for range 4 {
		write(1, 30*time.Second, "upload %d: no space left")
		write(100, 30*time.Second, "/srv/app/lib/store.rb:%d:in `write'")
	}
	write(3, time.Second, "request %d: no favicon")
	write(2, 0, "rare %d")
	var got []string
	for _, r := range countRecurrences(lines, now) {
		got = append(got, fmt.Sprint(r.count, " ", r.pattern))
	}
	if want := []string{"9 request *: refused", "5 main.go:7: slow query *", "4 upload 0: no space left", "3 request *: no favicon"}; !slices.Equal(got, want) {
		t.Errorf("got %q, want %q", got, want)
	}
}

// An error can look like a frame, because it names an address or its own place.
func TestRecurringErrorIsNoFrame(t *testing.T) {
	const frame = "\tat Shop.call(Shop.java:3)"
	for message, next := range map[string]string{
		"IOException: cannot connect to redis.internal:6379": frame,
		"/srv/app.rb:3:in `write': no space left":            frame,
		"main.go:7: cannot connect to redis://db.internal:1": "main.go:9: retrying",
	} {
		now := time.Now()
		request := append([]string{"GET /orders", message}, slices.Repeat([]string{next}, 6)...)
		var lines []logscan.Line
		for _, text := range slices.Repeat(request, 3) {
			lines = append(lines, logscan.Line{At: now, Text: text})
		}
		if !slices.ContainsFunc(countRecurrences(lines, now), func(r recurrence) bool { return r.Text == message }) {
			t.Errorf("%q is not counted", message)
		}
	}
}
