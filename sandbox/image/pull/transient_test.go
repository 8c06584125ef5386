//go:build linux

package pull

import (
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"

	"github.com/dewarhq/dewar/test/support/needs"
)

func TestUseReportsTransientFailures(t *testing.T) {
	needs.Time(t)
	for name, c := range map[string]struct {
		status    int // of the registry's responses; 0: it is down
		transient bool
	}{
		"unknown image":       {http.StatusNotFound, false},
		"access denied":       {http.StatusForbidden, false},
		"registry is failing": {http.StatusServiceUnavailable, true},
		"rate limit":          {http.StatusTooManyRequests, true},
		"registry is down":    {0, true},
	} {
		t.Run(name, func(t *testing.T) {
			server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
				if r.URL.Path != "/v2/" {
					w.Header().Set("Retry-After", "3600") // too long to wait
					w.WriteHeader(c.status)
				}
			}))
			defer server.Close()
			if c.status == 0 {
				server.Close()
			}
			cmd := pullCommand(newStore(t), strings.TrimPrefix(server.URL, "http://")+"/web:1")
			cmd.Args[1] = "use"
			out, err := cmd.Output()
			if got := string(out) == "{\"transient\":true}\n"; err == nil || got != c.transient {
				t.Errorf("printed %q with error %v, want transient: %t", out, err, c.transient)
			}
		})
	}
}
