package traffic

import (
	"context"
	"errors"
	"io"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strconv"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/dewarhq/dewar/test/support/needs"
	"github.com/dewarhq/dewar/test/support/ports"
	"github.com/dewarhq/dewar/test/support/programs"
)

// TestOneHostLosesNoRequest follows the guide with two tasks behind HAProxy.
func TestOneHostLosesNoRequest(t *testing.T) {
	needs.AnyUser(t)
	needs.Time(t)
	for _, program := range []string{"haproxy", "socat", "flock", "python3"} {
		needs.Program(t, program)
	}
	const deploy = "flock --close deploy.lock sh deploy.sh --watch 2s"
	cases := []struct {
		name      string
		edit      string // a sed command that turns the server into the next release
		command   string
		status    int
		greeting  string // of both servers afterward
		losesSome bool
	}{
		{name: "good", command: deploy, greeting: "Welcome"},
		{name: "crashes", edit: "s/if args.fail:/if True:/", command: deploy + " --timeout 8s", status: 1, greeting: "Hello"},
		{name: "never ready", edit: "s/draining.is_set()/True/", command: deploy + " --timeout 8s", status: 1, greeting: "Hello"},
		{name: "control without a drain", command: "dewar restart web-8001 web && dewar restart web-8002 web", greeting: "Hello", losesSome: true},
	}
	var wg sync.WaitGroup
	for _, c := range cases {
		test := func(t *testing.T) {
			h := followGuide(t)
			h.run(0, "sed -i 's/Hello/Welcome/; "+c.edit+"' dist/server.py")
			result := h.measure(func() {
				h.run(c.status, c.command)
				h.run(0, "dewar wait --ready web-8001 && dewar wait --ready web-8002")
			})
			t.Logf("%d of %d requests failed", len(result.Failures), result.Sent)
			if lostSome := len(result.Failures) > 0; lostSome != c.losesSome || result.Sent == 0 {
				t.Errorf("want failed requests: %t; got %v", c.losesSome, errors.Join(result.Failures...))
				h.run(0, "dewar logs proxy proxy") // HAProxy says why it took a server out
			}
			h.checkGreeting("8001", c.greeting)
			h.checkGreeting("8002", c.greeting)
		}
		wg.Go(func() { t.Run(c.name, test) }) // the cases mostly wait, so -parallel need not limit them
	}
	wg.Wait()
}

// guideHost has the files and the tasks of the guide.
type guideHost struct {
	t     *testing.T
	dir   string
	ports *strings.Replacer // from the guide's ports to free ones
}

// guideBlock matches a code block, with the name of its file unless it contains commands.
var guideBlock = regexp.MustCompile("(?s)(?:`([\\w.]+)`:\n\n)?```\\w+\n(.*?)```")

// slowServer makes each greeting of the sample server take 200 ms, so that some are always in
// progress, and lets connections queue up on a busy host.
var slowServer = strings.NewReplacer(
	"self.respond(200, os.environ", "time.sleep(0.2); self.respond(200, os.environ",
	"daemon_threads = True", "daemon_threads = True; request_queue_size = 400",
)

// followGuide saves the guide's files and runs its commands, which deploy the first release.
func followGuide(t *testing.T) *guideHost {
	dir, err := os.MkdirTemp("", "dewar") // t.TempDir can be too long for a socket
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { os.RemoveAll(dir) })
	var pairs []string
	for _, port := range []string{"8080", "8001", "8002"} {
		pairs = append(pairs, port, strconv.Itoa(ports.Port(t)))
	}
	h := &guideHost{t: t, dir: dir, ports: strings.NewReplacer(pairs...)}
	t.Cleanup(func() { h.run(0, "cd tasks && dewar kill --now * && dewar rm *") })

	server, serverErr := os.ReadFile("../../examples/server.py")
	guide, guideErr := os.ReadFile("../../examples/zero-downtime/README.md")
	if err := errors.Join(serverErr, guideErr); err != nil {
		t.Fatal(err)
	}
	h.save("server.py", slowServer.Replace(string(server)))
	for _, block := range guideBlock.FindAllStringSubmatch(string(guide), -1) {
		if block[1] != "" {
			h.save(block[1], block[2])
		} else {
			h.run(0, strings.Replace(block[2], "deploy.sh", "deploy.sh --watch 0", 1))
		}
	}
	return h
}

func (h *guideHost) save(name, content string) {
	if err := os.WriteFile(filepath.Join(h.dir, name), []byte(h.ports.Replace(content)), 0o644); err != nil {
		h.t.Fatal(err)
	}
}

// run runs shell commands, and checks their exit status.
func (h *guideHost) run(want int, script string) {
	h.t.Helper()
	ctx, cancel := context.WithTimeout(context.Background(), commandTimeout)
	defer cancel()
	cmd := exec.CommandContext(ctx, "sh", "-ec", h.ports.Replace(script))
	cmd.Dir = h.dir
	cmd.WaitDelay = time.Second
	cmd.Env = append(cmd.Environ(),
		"PATH="+programs.Dir(h.t)+":"+os.Getenv("PATH"),
		"DEWAR_ROOT="+filepath.Join(h.dir, "tasks"),
		"DEWAR_IMAGES="+filepath.Join(h.dir, "images"),
	)
	output, err := cmd.CombinedOutput()
	h.t.Logf("$ %s\n%s", script, output)
	if cmd.ProcessState.ExitCode() != want {
		h.t.Fatalf("got %v, want exit status %d", err, want)
	}
}

// measure sends 50 requests per second to the proxy during an event. They alternate as Load describes.
func (h *guideHost) measure(event func()) (result Result) {
	url := h.ports.Replace("http://127.0.0.1:8080/")
	oneShot := http.Client{Timeout: time.Minute, Transport: &http.Transport{DisableKeepAlives: true}}
	persistent := http.Client{Timeout: time.Minute, Transport: &http.Transport{}}
	defer persistent.CloseIdleConnections()
	var mu sync.Mutex
	record := func(err error) {
		mu.Lock()
		defer mu.Unlock()
		result.Sent++
		if err != nil {
			result.Failures = append(result.Failures, err)
		}
	}
	var wg sync.WaitGroup
	defer wg.Wait()
	ctx, cancel := context.WithCancel(context.Background())
	defer cancel()
	wg.Go(func() {
		repeat(ctx, time.Second/25, func() {
			wg.Go(func() { record(checkResponse(oneShot.Get(url))) })
			wg.Go(func() { record(checkResponse(persistent.Post(url, "text/plain", nil))) })
		})
	})
	time.Sleep(loadMargin)
	event()
	time.Sleep(loadMargin)
	cancel()
	wg.Wait()
	return result
}

func (h *guideHost) checkGreeting(port, want string) {
	h.t.Helper()
	resp, err := http.Get("http://127.0.0.1:" + h.ports.Replace(port))
	if err != nil {
		h.t.Fatal(err)
	}
	defer resp.Body.Close()
	if body, err := io.ReadAll(resp.Body); string(body) != want+"\n" {
		h.t.Errorf("port %s responded with %q, %v; want %q", port, body, err, want)
	}
}
