package thrift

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

	"github.com/dewarhq/dewar/internal/logging"
	"github.com/dewarhq/dewar/mesos/aurora/codec"
	"github.com/dewarhq/dewar/scheduler/api"
	"github.com/dewarhq/dewar/scheduler/roletoken"
	"github.com/dewarhq/dewar/scheduler/service"
	"github.com/dewarhq/dewar/scheduler/store"
	"github.com/dewarhq/dewar/test/support/updates"
)

// A Python client in test/scheduler exercises all RPCs. These tests cover access checks and limits.

type fixture struct {
	*testing.T
	url   string
	store *store.Store

	driver *updates.Driver
}

// newFixture starts an API whose tokens are the names of their roles. The tokens www and api are
// limited to those job roles.
func newFixture(t *testing.T) fixture {
	tokens, lines := filepath.Join(t.TempDir(), "tokens"), ""
	for _, role := range []string{"read", "deploy", "admin"} {
		lines += fmt.Sprintf("%s %[1]s sha256:%x\n", role, sha256.Sum256([]byte(role)))
	}
	for _, role := range []string{"www", "api"} {
		lines += fmt.Sprintf("%s deploy sha256:%x # %s\n", role, roletoken.Hash(role, []string{role}), roletoken.Comment([]string{role}))
	}
	must(t, os.WriteFile(tokens, []byte(lines), 0o600))
	s, err := store.Open(store.Config{Dir: t.TempDir(), Log: logging.NewFunc(t.Logf)})
	must(t, err)
	<-s.Leading()
	svc, err := service.New(service.Config{Store: s, Tokens: tokens})
	must(t, err)
	server, err := api.Listen(svc, api.Config{Listen: "127.0.0.1:0", Fallback: New(svc, nil).Serve})
	must(t, err)
	done := make(chan error)
	go func() { done <- server.Serve(t.Context()) }()
	t.Cleanup(func() { must(t, errors.Join(<-done, s.Close())) })
	return fixture{t, server.URL(), s, updates.NewDriver(s)}
}

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

// do makes a request, with headers as name-value pairs. For a stream, it returns the first events.
func (f fixture) do(token, method, path, body string, headers ...string) (int, string) {
	f.Helper()
	r, err := http.NewRequest(method, f.url+path, strings.NewReader(body))
	must(f.T, err)
	r.SetBasicAuth("me", token)
	if strings.HasPrefix(path, "/v1") {
		r.Header.Set("Authorization", "Bearer "+token)
	}
	for pair := range slices.Chunk(headers, 2) {
		r.Header.Set(pair[0], pair[1])
	}
	resp, err := http.DefaultClient.Do(r)
	must(f.T, err)
	defer resp.Body.Close()
	var text []byte
	for part := make([]byte, 4096); err == nil && !(bytes.HasPrefix(text, []byte("id:")) && bytes.HasSuffix(text, []byte("\n\n"))); {
		var n int
		n, err = resp.Body.Read(part)
		text = append(text, part[:n]...)
	}
	return resp.StatusCode, string(text)
}

func (f fixture) call(token, name string, args any, want responseCode) result {
	f.Helper()
	r := f.send(token, name, args)
	if r.Code != want {
		f.Fatalf("%s as %s: %s %v", name, token, codeNames[r.Code], r.Details)
	}
	return r.Result
}

// send calls a method and returns its response.
func (f fixture) send(token, name string, args any) response {
	f.Helper()
	head := fmt.Sprintf("\x80\x01\x00\x01\x00\x00\x00%c%s\x00\x00\x00\x00", len(name), name)
	body, err := codec.Marshal(args)
	must(f.T, err)
	_, text := f.do(token, http.MethodPost, "/api", head+string(body), "Content-Type", binaryType)
	must(f.T, f.driver.Advance(f.Context()))
	var reply struct {
		Success response `thrift:"0"`
	}
	must(f.T, codec.Unmarshal([]byte(text[len(head):]), &reply))
	return reply.Success
}

func TestRequestChecks(t *testing.T) {
	f := newFixture(t)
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
		{"read", jobs, []string{"Sec-Fetch-Site", "cross-site"}, 403, "cross-origin"},
		{"read", jobs, []string{"Content-Type", "text/plain"}, 415, "Content-Type"},
		{"read", jobs, []string{"Content-Type", binaryType}, 400, "not a Thrift call"},
		{"read", jobs + strings.Repeat(" ", 1e6), nil, 413, "too large"},
		{"read", `[1,"getJobs",1,7,{"1":`, nil, 200, "read the arguments"},
		{"read", `[1,"getTasksStatus",1,7,{"1":{"rec":{"4":{"set":["str",2000000000]}}}}]`, nil, 200, "read the arguments"},
		{"deploy", `[1,"killTasks",1,7,{"5":{"i32":3}}]`, nil, 200, "field 5"},
		{"read", `[1,"dance",1,7,{}]`, nil, 200, "is not supported"},
	} {
		if status, text := f.do(c.token, http.MethodPost, "/api", c.body, c.headers...); status != c.status || !strings.Contains(text, c.want) {
			t.Errorf("%.80s %q: got %d %q, want %d and %q", c.body, c.headers, status, text, c.status, c.want)
		}
	}
	for route := range routes {
		method, path, _ := strings.Cut(route, " ")
		if status, _ := f.do("", method, path, ""); (status == 401) == (path == "/leaderhealth") {
			t.Errorf("%s: unexpected status %d without a token", route, status)
		}
	}
	for name := range methods { // without arguments
		switch {
		case strings.HasPrefix(name, "get") || name == "populateJobConfig" || name == "maintenanceStatus":
		case name == "setQuota" || strings.HasSuffix(name, "Hosts") || strings.HasSuffix(name, "Maintenance"):
			f.call("deploy", name, struct{}{}, codeAuthFailed)
		default:
			f.call("read", name, struct{}{}, codeAuthFailed)
		}
		if status, text := f.do("deploy", http.MethodPost, "/api", `[1,"`+name+`",1,0,{}]`); status != 200 {
			t.Errorf("%s: got %d %s, want status 200", name, status, text)
		}
	}
}

// A client reads a job from a Dewar job file, and sends it back.
func TestNativeJobRoundTrip(t *testing.T) {
	f := newFixture(t)
	if status, text := f.do("deploy", http.MethodPost, "/v1/jobs", `jobs: [{role: www, environment: prod, cluster: c, name: web, service: true, placement: pack, tier: preferred,
  constraints: {rack: "b,a", host: "limit:2"}, sla_policy: {percentage: 50, duration: 60}, restart_budget: {max_unavailable: 25%}, reschedule_after: 5m, partition_policy: {keep: original}, update_config: {overlap: true},
  task: {user: web, resources: {cpu: 1, cpu_hard: 2, ram: 64MB}, processes: [{name: p, env: {KEY: hush}, cmdline: "serve {{thermos.ports[health]}}"}]}}]`); status != 200 {
		t.Fatal(text)
	}
	read := func(token string) startArgs {
		config := f.call(token, "getJobs", struct{}{}, codeOK).Jobs.Items[0].TaskConfig
		if strings.Contains(config.ExecutorConfig.Data, "hush") != (token == "deploy") {
			t.Errorf("%s sees %s", token, config.ExecutorConfig.Data)
		}
		return startArgs{Request: updateRequest{Config: config, Instances: 1, Settings: updateSettings{GroupSize: 1}}}
	}
	f.call("deploy", "startJobUpdate", read("read"), codeInvalidRequest)
	args := read("deploy")
	if got := f.call("read", "getJobUpdateDiff", args, codeOK); got.Diff.Unchanged != nil {
		t.Error("the read role can guess secrets")
	}
	if got := f.call("deploy", "startJobUpdate", args, codeOK); got.UpdateStarted != nil {
		t.Fatal("an unchanged job started an update")
	}
	*args.Request.Config.Resources[1].RAMMB = 128
	key := f.call("deploy", "startJobUpdate", args, codeOK).UpdateStarted.Key
	data := f.call("read", "getJobUpdateDetails", detailsArgs{Key: key}, codeOK).UpdateDetails.Details.Update.Instructions.Desired.Config.ExecutorConfig.Data
	_, events := f.do("read", http.MethodGet, "/v1/events?after=0", "")
	_, updated, _ := strings.Cut(events, `"updated"`)
	for word, want := range map[string]bool{`"ram":134217728`: true, `"cpu_hard":2`: true, `"overlap":true`: true, `"max_unavailable":"25%"`: true, `"reschedule_after":"5m"`: true, `"user":"web"`: true, "hush": false, `"origin"`: false} {
		if strings.Contains(data+updated, word) != want {
			t.Errorf("presence of %s: want %v in %s%s", word, want, data, updated)
		}
	}
}
