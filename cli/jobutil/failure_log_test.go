package jobutil

import (
	"net/http"
	"net/http/httptest"
	"testing"

	v1 "github.com/dewarhq/dewar/scheduler/api/v1"
	"github.com/dewarhq/dewar/scheduler/client"
)

func TestFormatLog(t *testing.T) {
	const failed = "web failed; last output: no database (on a1)"
	for line, want := range map[string]string{
		"no database":     "",
		"no":              "log:\n  | web: no\n",
		"\x1b[2Jno queue": "log:\n  | web: ·[2Jno queue\n",
	} {
		lines := []v1.QuotedLine{{Process: "web", Text: line}, {Process: "web", Text: "no database"}}
		if got := formatLog("log:", lines, failed); got != want {
			t.Errorf("%q: got %q, want %q", line, got, want)
		}
	}
}

// If a host cannot quote a log, the log is not read instead, because it has secrets.
func TestQuoteLogWithoutQuotation(t *testing.T) {
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if r.URL.Path != "/v1/jobs/www/prod/web/quotation" {
			t.Errorf("got a request for %s", r.URL)
		}
		w.WriteHeader(http.StatusNotFound)
		_, _ = w.Write([]byte(`{"error":"no such route"}`))
	}))
	defer server.Close()
	failed := FailedTask{Job: "www/prod/web", ID: "web-1", StoredStderr: "using postgres://shop:plum@db7\nwrong password xxxxx"}
	const want = `from the log of the task that failed:
  | using postgres://xxxxx@db7
  | wrong password xxxxx
for the whole log, run "dewar job logs web-1"`
	if got := failed.QuoteLog(t.Context(), &client.Client{URLs: []string{server.URL}}, ""); got != want {
		t.Errorf("got\n%s\nwant\n%s", got, want)
	}
}
