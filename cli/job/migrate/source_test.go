package migrate

import (
	"net/http"
	"net/url"
	"testing"

	"github.com/dewarhq/dewar/test/support/rejecting"
)

func TestRejectedRequestIsNotRepeated(t *testing.T) {
	server := rejecting.Start(t)
	original := http.DefaultTransport
	http.DefaultTransport = server.Client().Transport
	t.Cleanup(func() { http.DefaultTransport = original })
	source := Source{URL: &url.URL{Scheme: "https", Host: server.Listener.Addr().String()}}
	_, err := source.call(t.Context(), "getJobs", nil)
	if n := server.Requests.Load(); err == nil || n != 1 {
		t.Errorf("got %v after %d requests, want an error after one", err, n)
	}
}
