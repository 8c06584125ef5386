package api

import (
	"context"
	"net/http"
	"strings"
	"testing"

	"github.com/dewarhq/dewar/test/support/needs"
	"github.com/dewarhq/dewar/test/support/wait"
)

// Followers of a large job's logs are limited by their total number of tasks.
func TestLogStreamsAreLimitedByTasks(t *testing.T) {
	needs.Time(t)
	f := newLogFixture(t, 4000)
	follow := func(ctx context.Context, query string) int {
		req, err := http.NewRequestWithContext(ctx, http.MethodPost, f.url+webPath+"/logs", strings.NewReader(query))
		f.check(err)
		resp, err := http.DefaultClient.Do(req)
		f.check(err)
		t.Cleanup(func() { resp.Body.Close() })
		return resp.StatusCode
	}
	const all, one = `{"follow": true}`, `{"follow": true, "instances": [0]}`
	ctx, cancel := context.WithCancel(t.Context())
	defer cancel()
	for i := range 8 {
		if status := follow(ctx, all); status != http.StatusOK {
			t.Fatalf("follower %d: got status %d, want 200", i, status)
		}
	}
	if status := follow(ctx, all); status != http.StatusServiceUnavailable {
		t.Errorf("a further follower of all instances: got status %d, want 503", status)
	}
	if status := follow(ctx, one); status != http.StatusOK {
		t.Errorf("a follower of one instance: got status %d, want 200", status)
	}
	cancel()
	wait.Until(t, "room for a follower", func() bool { return follow(t.Context(), all) == http.StatusOK })
}
