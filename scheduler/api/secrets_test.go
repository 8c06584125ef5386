package api

import (
	"context"
	"errors"
	"io"
	"net/http"
	"os"
	"path/filepath"
	"reflect"
	"strings"
	"testing"
	"time"

	"github.com/dewarhq/dewar/scheduler/api/v1"
	"github.com/dewarhq/dewar/scheduler/client"
	"github.com/dewarhq/dewar/scheduler/service"
)

// jobWithSecrets is a job with a secret in each place that may contain one.
const jobWithSecrets = `{"jobs": [{"role": "www", "environment": "prod", "cluster": "here", "name": "web", "service": true,
	"sla_policy": {"coordinator_url": "https://hunter2:hunter2@sla.example/hunter2?key=hunter2"}, "task": {
	"resources": {"cpu": 1, "ram": "64MB"},
	"files": [{"path": "db.conf", "content": "password hunter2"}], "artifacts": [{"url": "https://u:hunter2@repo.example/a.tgz?sig=hunter2", "sha256": "5f70bf18a086007016e948b04aed3b82103a36bea41755b6cddfaf10ace3c6ef"}],
	"notify": {"url": "https://chat.example/hunter2", "command": "curl https://chat.example/hunter2"},
	"lifecycle": {"http": {"port": 80, "graceful_shutdown_endpoint": "/quit?key=hunter2", "shutdown_endpoint": "/abort?hunter2"}},
	"check": {"shell": "true", "env": {"KEY": "hunter2"}},
	"processes": [{"name": "p", "cmdline": "serve postgres://app:hunter2@db/shop", "env": {"KEY": "hunter2"},
		"pre_stop": {"http": {"port": 80, "endpoint": "/bye?key=hunter2", "headers": {"Authorization": "hunter2"}}},
		"checks": [{"name": "c", "tcp": {"port": 81, "send": "AUTH hunter2"}}, {"name": "a", "http": {"port": 80, "endpoint": "/?key=hunter2", "headers": {"Authorization": "hunter2"}}}, {"name": "b", "shell": "true", "env": {"KEY": "hunter2"}}]}]}}]}`

// A client with the role read gets no values of environments and headers in any response,
// and cannot guess them with diff. A client that may deploy gets them.
func TestReadRoleSeesNoSecrets(t *testing.T) {
	tokens := filepath.Join(t.TempDir(), "tokens")
	readToken, readLine := client.NewToken("watcher", "read")
	deployToken, deployLine := client.NewToken("deployer", "deploy")
	if err := os.WriteFile(tokens, []byte(readLine+"\n"+deployLine+"\n"), 0o600); err != nil {
		t.Fatal(err)
	}
	f := newFixture(t, service.Config{Tokens: tokens})
	f.token = deployToken
	f.mustDo(http.MethodPost, "/v1/jobs", jobWithSecrets, nil)
	f.mustDo(http.MethodPost, webPath+"/update", strings.NewReplacer("serve", "sing", "hunter2", "hunter22").Replace(jobWithSecrets), nil)
	var status v1.JobStatus
	f.mustDo(http.MethodGet, webPath, "", &status)
	pathParams := strings.NewReplacer("{role}", "www", "{environment}", "prod", "{name}", "web", "{id}", status.Each[0].Task.ID)
	shown := 0
	for _, r := range routes {
		if r.minRole != service.Read {
			continue
		}
		path := pathParams.Replace(r.path)
		if strings.HasSuffix(path, "/events") {
			path += "?after=0"
		}
		if strings.HasSuffix(path, "/revisions") {
			path += "?diff=true"
		}
		guess := strings.ReplaceAll(jobWithSecrets, "hunter2", "a-guess")
		if text := f.fetchBody(r.method, path, guess, readToken); strings.Contains(text, "hunter2") {
			t.Errorf("%s %s reveals a secret to the read role: %s", r.method, path, text)
		}
		if strings.Contains(f.fetchBody(r.method, path, guess, deployToken), "hunter2") {
			shown++
		}
	}
	if shown != 4 {
		t.Errorf("the deploy role sees secrets in %d responses, want 4: config, diff, revisions, events", shown)
	}
	f.token = readToken
	var guess, right v1.Diff
	f.mustDo(http.MethodPost, webPath+"/diff", strings.ReplaceAll(jobWithSecrets, "hunter2", "a-guess"), &guess)
	f.mustDo(http.MethodPost, webPath+"/diff", jobWithSecrets, &right)
	if !reflect.DeepEqual(guess, right) {
		t.Errorf("the diff distinguishes a wrong guess from the right one: %+v, %+v", guess, right)
	}
	var missing v1.Diff
	f.mustDo(http.MethodPost, webPath+"/diff", strings.Replace(jobWithSecrets, `"env": {"KEY": "hunter2"}`, `"env": {}`, 1), &missing)
	if want := `task.check.env: {"KEY":"set"} → nothing`; len(missing.Lines) == 0 || missing.Lines[0] != want {
		t.Errorf("got diff %q, want first line %q", missing.Lines, want)
	}
}

// fetchBody returns the body of a response; for a stream, only the first event.
func (f *fixture) fetchBody(method, path, body, token string) string {
	f.Helper()
	ctx, cancel := context.WithTimeout(f.Context(), 30*time.Second)
	defer cancel()
	r, err := http.NewRequestWithContext(ctx, method, f.url+path, strings.NewReader(body))
	if err != nil {
		f.Fatal(err)
	}
	r.Header.Set("Authorization", "Bearer "+token)
	resp, err := http.DefaultTransport.RoundTrip(r)
	if err != nil {
		f.Fatal(err)
	}
	defer resp.Body.Close()
	text := make([]byte, 1<<20)
	n := 0
	for resp.Header.Get("Content-Type") != "text/event-stream" || !strings.Contains(string(text[:n]), "\n\n") {
		more, err := resp.Body.Read(text[n:])
		n += more
		if err != nil {
			if !errors.Is(err, io.EOF) {
				f.Fatal(err)
			}
			break
		}
	}
	return string(text[:n])
}
