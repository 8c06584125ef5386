package client_test

import (
	"bufio"
	"fmt"
	"net/http"
	"net/http/httptest"
	"sync/atomic"
	"testing"

	"github.com/dewarhq/dewar/mesos/localctl"
	"github.com/dewarhq/dewar/scheduler/client"
)

// A scheduler on this host starts between the search for its token and the request.
func TestTokenAppearsDuringRequest(t *testing.T) {
	var started atomic.Bool
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		started.Store(true)
		if r.Header.Get("Authorization") != "Bearer found" {
			w.WriteHeader(http.StatusUnauthorized)
		}
	}))
	defer server.Close()
	control, err := localctl.Listen(server.Listener.Addr().String())
	if err != nil {
		t.Fatal(err)
	}
	defer control.Close()
	go func() {
		for {
			conn, err := control.Accept()
			if err != nil {
				return
			}
			if bufio.NewScanner(conn).Scan() && started.Load() {
				fmt.Fprintln(conn, "+found")
			}
			conn.Close()
		}
	}()
	c := &client.Client{URLs: []string{server.URL}}
	if err := c.Do(t.Context(), http.MethodGet, "/v1/jobs", nil, nil); err != nil {
		t.Error(err)
	}
}
