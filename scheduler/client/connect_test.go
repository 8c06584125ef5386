package client_test

import (
	"encoding/pem"
	"errors"
	"fmt"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/dewarhq/dewar/internal/safefile"
	"github.com/dewarhq/dewar/scheduler/client"
)

func TestOversizedCAFile(t *testing.T) {
	server := httptest.NewTLSServer(nil)
	defer server.Close()
	c := client.Client{URLs: []string{server.URL}, CAFile: filepath.Join(t.TempDir(), "ca.pem")}
	if err := os.WriteFile(c.CAFile, make([]byte, safefile.MaxConfigSize+1), 0o600); err != nil {
		t.Fatal(err)
	}
	if err := c.Put(t.Context(), "/", strings.NewReader("1"), 1, nil); err == nil || !strings.Contains(err.Error(), "file is too large") {
		t.Errorf("got %v, want an error about the size", err)
	}
}

func TestCAFileMayBeAPipe(t *testing.T) {
	server := httptest.NewTLSServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
		w.Header().Set("Content-Type", "application/json")
		fmt.Fprint(w, "{}")
	}))
	defer server.Close()
	r, w, err := os.Pipe()
	if err != nil {
		t.Fatal(err)
	}
	defer r.Close()
	err = pem.Encode(w, &pem.Block{Type: "CERTIFICATE", Bytes: server.Certificate().Raw})
	if err := errors.Join(err, w.Close()); err != nil {
		t.Fatal(err)
	}
	c := client.Client{URLs: []string{server.URL}, CAFile: fmt.Sprint("/dev/fd/", r.Fd()), RetryTimeout: time.Millisecond}
	for i := range 2 {
		if err := c.Do(t.Context(), http.MethodGet, "/v1/cluster", nil, nil); err != nil {
			t.Errorf("request %d: %v", i+1, err)
		}
	}
}
