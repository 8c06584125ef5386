package cli

import (
	"errors"
	"net/http"
	"net/http/httptest"
	"net/http/httputil"
	"net/url"
	"os"
	"path/filepath"
	"strings"
	"sync"
	"testing"

	"github.com/dewarhq/dewar/host/cmdio"
	"github.com/dewarhq/dewar/scheduler/fsm"
	"github.com/dewarhq/dewar/test/support/needs"
)

// One pipeline decides to start a migration, but its request arrives only after another pipeline has
// run that migration to the end. Only the idempotency key then prevents a second run.
func TestLatePipelineDoesNotRepeatMigration(t *testing.T) {
	needs.Time(t)
	s, err := startScheduler(t.TempDir(), "", t.Logf)
	if err != nil {
		t.Fatal(err)
	}
	defer func() {
		if err := s.close(); err != nil {
			t.Error(err)
		}
	}()
	file := filepath.Join(t.TempDir(), "job.yaml")
	const job = `jobs: [{role: www, environment: prod, name: migrate, task: {resources: {cpu: 1, ram: 64MB}, processes: [{name: p, cmdline: x}]}}]`
	if err := os.WriteFile(file, []byte(job), 0o600); err != nil {
		t.Fatal(err)
	}
	deploy := func(scheduler string, out *strings.Builder) error {
		return invocation{
			io: &cmdio.IOStreams{Out: out, ErrOut: t.Output()}, getenv: func(string) string { return "" },
			args: []string{"job", "run", "--timeout", "1m", "--scheduler", scheduler, file},
		}.execute(t.Context())
	}
	target, err := url.Parse(s.url)
	if err != nil {
		t.Fatal(err)
	}
	proxy := httputil.NewSingleHostReverseProxy(target)
	overtake := sync.OnceFunc(func() {
		finished := make(chan error, 1)
		go func() { finished <- s.setTaskStatus(fsm.Slot{Job: "www/prod/migrate"}, fsm.TaskFinished, "") }()
		if err := errors.Join(deploy(s.url, &strings.Builder{}), <-finished); err != nil {
			t.Errorf("the other pipeline: %v", err)
		}
	})
	slow := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if r.Method == http.MethodPost && r.URL.Path == "/v1/jobs" && !r.URL.Query().Has("check") {
			overtake()
		}
		proxy.ServeHTTP(w, r)
	}))
	defer slow.Close()
	var output strings.Builder
	if err := deploy(slow.URL, &output); err != nil || !strings.Contains(output.String(), "already started") {
		t.Errorf("the late pipeline: %v\n%s", err, &output)
	}
}
