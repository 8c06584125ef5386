package aurora

import (
	"bytes"
	"crypto/sha256"
	"errors"
	"fmt"
	"net/http"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/dewarhq/dewar/internal/aurora/codec"
	"github.com/dewarhq/dewar/scheduler/api"
	"github.com/dewarhq/dewar/scheduler/store"
)

// All calls are made by a client in Python, in test/scheduler. Here are the guards.

type world struct {
	*testing.T
	url string
}

// serve starts an API whose tokens are the names of their roles.
func serve(t *testing.T) world {
	tokens, lines := filepath.Join(t.TempDir(), "tokens"), ""
	for _, role := range []string{"read", "deploy"} {
		lines += fmt.Sprintf("%s %[1]s sha256:%x\n", role, sha256.Sum256([]byte(role)))
	}
	must(t, os.WriteFile(tokens, []byte(lines), 0o600))
	s, err := store.Open(store.Config{Dir: t.TempDir(), Log: t.Logf})
	must(t, err)
	<-s.Leading()
	c := api.Config{Store: s, Listen: "127.0.0.1:0", Tokens: tokens}
	c.Pages = New(c, nil).Serve
	server, err := api.Listen(c)
	must(t, err)
	done := make(chan error)
	go func() { done <- server.Serve(t.Context()) }()
	t.Cleanup(func() { must(t, errors.Join(<-done, s.Close())) })
	return world{t, server.URL()}
}

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

// ask makes a request, with pairs of headers. Of a stream it returns the first events.
func (w world) ask(token, method, path, body string, headers ...string) (int, string) {
	w.Helper()
	r, err := http.NewRequest(method, w.url+path, strings.NewReader(body))
	must(w.T, err)
	if r.SetBasicAuth("me", token); strings.HasPrefix(path, "/v1") {
		r.Header.Set("Authorization", "Bearer "+token)
	}
	for pair := range slices.Chunk(headers, 2) {
		r.Header.Set(pair[0], pair[1])
	}
	answer, err := http.DefaultClient.Do(r)
	must(w.T, err)
	defer answer.Body.Close()
	var text []byte
	for part := make([]byte, 4096); err == nil && !(bytes.HasPrefix(text, []byte("id:")) && bytes.HasSuffix(text, []byte("\n\n"))); {
		var n int
		n, err = answer.Body.Read(part)
		text = append(text, part[:n]...)
	}
	return answer.StatusCode, string(text)
}

func (w world) call(token, name string, args any, want code) result {
	w.Helper()
	head := fmt.Sprintf("\x80\x01\x00\x01\x00\x00\x00%c%s\x00\x00\x00\x00", len(name), name)
	body, err := codec.Marshal(args)
	must(w.T, err)
	_, text := w.ask(token, "POST", "/api", head+string(body), "Content-Type", binaryType)
	var reply struct {
		Success response `thrift:"0"`
	}
	must(w.T, codec.Unmarshal([]byte(text[len(head):]), &reply))
	if r := reply.Success; r.Code != want {
		w.Fatalf("%s as %s: %s %v", name, token, codeNames[r.Code], r.Details)
	}
	return reply.Success.Result
}

func TestRequests(t *testing.T) {
	w := serve(t)
	const jobs = `[1,"getJobs",1,7,{}]`
	for _, c := range []struct {
		token, body string
		headers     []string
		status      int
		want        string
	}{
		{"read", jobs, nil, 200, `[1,"getJobs",2,7,{"0":{"rec":{"1":{"i32":1}`},
		{"read", jobs, []string{"Content-Type", "application/json; charset=utf-8", "Accept", binaryType}, 200, "\x80\x01\x00\x02"},
		{"wrong", jobs, nil, 401, "HTTP Basic"},
		{"read", jobs, []string{"Sec-Fetch-Site", "cross-site"}, 403, "another site"},
		{"read", jobs, []string{"Content-Type", "text/plain"}, 415, "Content-Type"},
		{"read", jobs, []string{"Content-Type", binaryType}, 400, "no call"},
		{"read", jobs + strings.Repeat(" ", 1e6), nil, 413, "more than"},
		{"read", `[1,"getJobs",1,7,{"1":`, nil, 200, "read the arguments"},
		{"read", `[1,"getTasksStatus",1,7,{"1":{"rec":{"4":{"set":["str",2000000000]}}}}]`, nil, 200, "read the arguments"},
		{"deploy", `[1,"killTasks",1,7,{"5":{"i32":3}}]`, nil, 200, "field 5"},
		{"read", `[1,"dance",1,7,{}]`, nil, 200, "is not supported"},
	} {
		if status, text := w.ask(c.token, "POST", "/api", c.body, c.headers...); status != c.status || !strings.Contains(text, c.want) {
			t.Errorf("%.80s %q: %d %q", c.body, c.headers, status, text)
		}
	}
	for route := range routes {
		method, path, _ := strings.Cut(route, " ")
		if status, _ := w.ask("", method, path, ""); (status == 401) == (path == "/leaderhealth") {
			t.Errorf("%s answers %d without a token", route, status)
		}
	}
	for name := range methods { // without arguments
		switch {
		case strings.HasPrefix(name, "get") || name == "populateJobConfig" || name == "maintenanceStatus":
		case name == "setQuota" || strings.HasSuffix(name, "Hosts") || strings.HasSuffix(name, "Maintenance"):
			w.call("deploy", name, struct{}{}, authFailed)
		default:
			w.call("read", name, struct{}{}, authFailed)
		}
		if status, text := w.ask("deploy", "POST", "/api", `[1,"`+name+`",1,0,{}]`); status != 200 {
			t.Errorf("%s: %d %s", name, status, text)
		}
	}
}

// A client reads a job from a file of ours, and sends it back.
func TestJobOfOurs(t *testing.T) {
	w := serve(t)
	if status, text := w.ask("deploy", "POST", "/v1/jobs", `jobs: [{role: www, environment: prod, cluster: c, name: web, service: true, placement: pack, tier: preferred,
  constraints: {rack: "b,a", host: "limit:2"}, sla_policy: {percentage: 50, duration: 60}, partition_policy: {keep: original}, update_config: {overlap: true},
  task: {user: web, resources: {cpu: 1, cpu_hard: 2, ram: 64MB}, processes: [{name: p, env: {KEY: hush}, cmdline: "serve {{thermos.ports[health]}}"}]}}]`); status != 200 {
		t.Fatal(text)
	}
	read := func(token string) startArgs {
		config := w.call(token, "getJobs", struct{}{}, succeeded).Jobs.Items[0].TaskConfig
		if strings.Contains(config.ExecutorConfig.Data, "hush") != (token == "deploy") {
			t.Errorf("%s sees %s", token, config.ExecutorConfig.Data)
		}
		return startArgs{Request: updateRequest{Config: config, Instances: 1, Settings: updateSettings{GroupSize: 1}}}
	}
	w.call("deploy", "startJobUpdate", read("read"), invalidRequest)
	args := read("deploy")
	if got := w.call("read", "getJobUpdateDiff", args, succeeded); got.Diff.Unchanged != nil {
		t.Error("the role read can guess secrets")
	}
	if got := w.call("deploy", "startJobUpdate", args, succeeded); got.UpdateStarted != nil {
		t.Fatal("the same job is updated")
	}
	*args.Request.Config.Resources[1].RAMMB = 128
	key := w.call("deploy", "startJobUpdate", args, succeeded).UpdateStarted.Key
	data := w.call("read", "getJobUpdateDetails", detailsArgs{Key: key}, succeeded).UpdateDetails.One.Update.Instructions.Desired.Config.ExecutorConfig.Data
	_, events := w.ask("read", "GET", "/v1/events?after=0", "")
	_, updated, _ := strings.Cut(events, `"updated"`)
	for word, want := range map[string]bool{`"ram":134217728`: true, `"cpu_hard":2`: true, `"overlap":true`: true, `"user":"web"`: true, "hush": false, `"origin"`: false} {
		if strings.Contains(data+updated, word) != want {
			t.Errorf("%s in %s%s", word, data, updated)
		}
	}
}
