package local

import (
	"context"
	"fmt"
	"net/http"
	"net/http/httptest"
	"slices"
	"testing"
	"time"

	v1 "github.com/dewarhq/dewar/scheduler/api/v1"
	"github.com/dewarhq/dewar/scheduler/client"
	"github.com/dewarhq/dewar/test/support/wait"
)

// watchFailingScheduler runs a Watcher against a scheduler whose job is at cursor 1, and later at
// 9. The first requests for events fail with these statuses. It returns the cursor of each request,
// up to the first that succeeds, and the time that they took.
func watchFailingScheduler(t *testing.T, statuses ...int) (cursors []string, elapsed time.Duration) {
	t.Helper()
	ctx, cancel := context.WithTimeout(t.Context(), wait.DefaultTimeout)
	defer cancel()
	requests := make(chan string, len(statuses)+1)
	mux := http.NewServeMux()
	mux.HandleFunc("/v1/jobs", func(w http.ResponseWriter, _ *http.Request) {
		fmt.Fprint(w, `{"jobs": [{"key": "www/prod/web"}]}`)
	})
	mux.HandleFunc("/v1/jobs/www/prod/web", func(w http.ResponseWriter, _ *http.Request) {
		cursor := "9"
		if len(requests) == 0 {
			cursor = "1"
		}
		fmt.Fprintf(w, `{"cursor": %q}`, cursor)
	})
	mux.HandleFunc("/v1/events", func(w http.ResponseWriter, r *http.Request) {
		n := len(requests)
		requests <- r.FormValue("after")
		if n < len(statuses) {
			http.Error(w, `{"error": "injected"}`, statuses[n])
			return
		}
		fmt.Fprint(w, "id: 10\ndata: {\"cursor\": \"10\"}\n\n")
	})
	server := httptest.NewServer(mux)
	defer server.Close()

	start := time.Now()
	w := Watcher{Client: &client.Client{URLs: []string{server.URL}}, OnEvent: func(v1.Event) { cancel() }}
	if err := w.Run(ctx); err != nil {
		t.Fatal(err)
	}
	for len(requests) > 0 {
		cursors = append(cursors, <-requests)
	}
	return cursors, time.Since(start)
}

func TestWatcherSkipsOnlyExpiredEvents(t *testing.T) {
	t.Parallel()
	got, _ := watchFailingScheduler(t, http.StatusInternalServerError, http.StatusGone)
	if want := []string{"1", "1", "9"}; !slices.Equal(got, want) {
		t.Errorf("got requests after the cursors %q, want %q", got, want)
	}
}

func TestWatcherBacksOff(t *testing.T) {
	t.Parallel()
	_, elapsed := watchFailingScheduler(t, http.StatusForbidden, http.StatusForbidden)
	if want := 300 * time.Millisecond; elapsed < want {
		t.Errorf("two retries took %v, want at least %v", elapsed, want)
	}
}
