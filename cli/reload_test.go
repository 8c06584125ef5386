package cli

import (
	"context"
	"fmt"
	"io"
	"net/http"
	"os"
	"path/filepath"
	"strings"
	"sync"
	"sync/atomic"
	"testing"

	"github.com/dewarhq/dewar/test/support/needs"
	"github.com/dewarhq/dewar/test/support/ports"
	"github.com/dewarhq/dewar/test/support/wait"
)

// gunicornTask serves the version that a worker read at its start. Requests are slow enough to
// keep the workers busy, and a shell remains the main process.
//
// The log level keeps Gunicorn's master silent. Its SIGCHLD handler logs the exits of old workers,
// and the master crashes if that interrupts another write to the log (Gunicorn issue 2564).
const gunicornTask = `
files:
  - {path: version, content: "0"}
  - path: shop.py
    content: |
      import time
      version = open("version", "rb").read()
      def application(environ, respond):
          time.sleep(0.05)
          respond("200 OK", [])
          return [version]
processes:
  - name: web
    cmdline: %s --workers 2 --log-level critical --bind 127.0.0.1:{{ports.http}} shop; echo exited
    check: {interval: 1s, initial_interval: 5m, tcp: {port: http}, max_consecutive_failures: 60}
`

func TestReloadGunicornUnderLoad(t *testing.T) {
	gunicorn := needs.Program(t, "gunicorn")
	t.Parallel()
	s := newShell(t)
	mustRun := func(args ...string) string {
		t.Helper()
		out, code := s.runPiped(args...)
		if code != 0 {
			t.Fatalf("dewar %v: exit status %d: %s", args, code, out)
		}
		return out
	}
	port := fmt.Sprint(ports.Port(t))
	t.Cleanup(func() { s.runPiped("kill", "--now", "t") })
	mustRun("run", "--detach", "--wait", "--timeout", "2m", "--task-id", "t", "--port", "http="+port, s.writeTaskFile(fmt.Sprintf(gunicornTask, gunicorn)))

	var served atomic.Value
	var requests atomic.Int64
	var clients sync.WaitGroup
	ctx, stopLoad := context.WithCancel(t.Context())
	defer clients.Wait()
	defer stopLoad()
	for range 4 {
		clients.Go(func() {
			for ctx.Err() == nil {
				version, err := getWithoutRetry("http://127.0.0.1:" + port)
				if err != nil {
					t.Errorf("request failed: %v", err)
					return
				}
				served.Store(version)
				requests.Add(1)
			}
		})
	}
	wait.Until(t, "the first response", func() bool { return served.Load() == "0" })
	for _, version := range []string{"1", "2", "3"} {
		if err := os.WriteFile(filepath.Join(s.dir, "tasks/t/sandbox/version"), []byte(version), 0o644); err != nil {
			t.Fatal(err)
		}
		mustRun("reload", "t")
		wait.Until(t, "version "+version, func() bool { return served.Load() == version })
	}
	if out := mustRun("status", "--port", port); !strings.Contains(out, "run 0 of web in task t") {
		t.Errorf("the first run no longer holds the port:\n%s", out)
	}
	t.Logf("%d requests", requests.Load())
}

// getWithoutRetry uses a new connection, because net/http repeats requests that fail on a reused one.
func getWithoutRetry(url string) (string, error) {
	client := http.Client{Timeout: wait.DefaultTimeout, Transport: &http.Transport{DisableKeepAlives: true}}
	response, err := client.Get(url)
	if err != nil {
		return "", err
	}
	defer response.Body.Close()
	if response.StatusCode != http.StatusOK {
		return "", fmt.Errorf("status %s", response.Status)
	}
	body, err := io.ReadAll(response.Body)
	return string(body), err
}
