package web

import (
	"errors"
	"io"
	"net/http"
	"net/http/httptest"
	"testing"
)

// A client must not mistake the part that was written before a failure for the whole file.
func TestFailedDownloadIsAborted(t *testing.T) {
	failMidway := func(to io.Writer) error {
		_, err := io.WriteString(to, "a part")
		return errors.Join(err, errors.New("no more"))
	}
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
		err := Download(w, "a.log", failMidway)
		t.Errorf("Download returned %v, want a panic with http.ErrAbortHandler", err)
	}))
	defer server.Close()
	resp, err := http.Get(server.URL)
	if err != nil {
		t.Fatal(err)
	}
	defer resp.Body.Close()
	if got, want := resp.Header.Get("Content-Disposition"), "attachment; filename*=UTF-8''a.log"; got != want {
		t.Errorf("Content-Disposition = %q, want %q", got, want)
	}
	if text, err := io.ReadAll(resp.Body); err == nil {
		t.Errorf("the body ended normally after %q, want an error", text)
	}
}
