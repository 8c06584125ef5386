package web

import (
	"net/http"
	"net/http/httptest"
	"testing"

	"github.com/dewarhq/dewar/observer/access"
	"github.com/dewarhq/dewar/taskdir"
)

func TestStreamsAreLimitedPerUser(t *testing.T) {
	key := access.Key("of this test")
	site, err := New(t.Context(), taskdir.Locations{Root: t.TempDir()}, key)
	if err != nil {
		t.Fatal(err)
	}
	server := httptest.NewServer(site)
	t.Cleanup(server.Close)
	openStream := func(uid int) int {
		r, err := http.NewRequest(http.MethodGet, server.URL+"/events?page=/", nil)
		if err != nil {
			t.Fatal(err)
		}
		r.SetBasicAuth("", key.Token(uid))
		resp, err := server.Client().Do(r)
		if err != nil {
			t.Fatal(err)
		}
		t.Cleanup(func() { resp.Body.Close() })
		return resp.StatusCode
	}
	for i := range maxUserRequests {
		if code := openStream(4001); code != http.StatusOK {
			t.Fatalf("stream %d: status %d", i, code)
		}
	}
	if same, other := openStream(4001), openStream(4002); same != http.StatusTooManyRequests || other != http.StatusOK {
		t.Errorf("got status %d for the same user and %d for another", same, other)
	}
}
