package api

import (
	"encoding/json"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
	"time"

	v1 "github.com/dewarhq/dewar/scheduler/api/v1"
	"github.com/dewarhq/dewar/scheduler/fsm"
	"github.com/dewarhq/dewar/scheduler/service"
	"github.com/dewarhq/dewar/test/support/needs"
	"github.com/dewarhq/dewar/view/jobs"
)

func TestEndpointsOfUnlistedInstances(t *testing.T) {
	f := newFixture(t, service.Config{DNSName: func(fsm.Key) string { return "web.example" }})
	f.propose(fsm.Event{Upgraded: &fsm.Upgraded{Format: fsm.Format}})
	f.mustDo(http.MethodPost, "/v1/jobs", jobFileText("web", 3), nil)
	status := f.jobStatus()
	f.propose(fsm.Event{Assigned: &fsm.Assigned{Task: status.Each[1].Task.ID, Agent: "A2", Host: "h2", IP: "10.0.0.2", Ports: map[string]int{"http": 31000}}})
	f.reportHealth(0, fsm.TaskRunning, readySummary)
	var list v1.Endpoints
	f.mustDo(http.MethodGet, "/v1/endpoints?all=true", "", &list)
	if e := list.Endpoints; len(e) != 2 || e[0].Unlisted || !e[1].Unlisted || e[1].Address != "10.0.0.2" {
		t.Errorf("got %+v, want instance 0, and instance 1 unlisted with its address", e)
	}
	if got := jobs.Status(&status, time.Now()); !strings.Contains(got, "\ndns        web.example\n") {
		t.Errorf("the status lacks the DNS name:\n%s", got)
	}
}

func TestEndpoints(t *testing.T) {
	f := newFixture(t, service.Config{})
	f.mustDo(http.MethodPost, "/v1/jobs", jobFileText("web", 3), nil)
	f.markRunning(0, "h1", map[string]int{"http": 31000, "admin": 31001})
	f.markRunning(1, "fd00::1", map[string]int{"http": 31000})
	var list v1.Endpoints
	f.mustDo(http.MethodGet, "/v1/endpoints?job=www/prod/*", "", &list)
	if len(list.Endpoints) != 2 || list.Endpoints[0].Host != "h1" || list.Endpoints[0].Ports["admin"] != 31001 {
		t.Errorf("unexpected endpoints: %+v", list)
	}
	var groups []v1.TargetGroup
	f.mustDo(http.MethodGet, "/v1/endpoints?port=http&format=prometheus", "", &groups)
	if len(groups) != 2 {
		t.Fatalf("target groups = %+v, want 2", groups)
	}
	if groups[0].Targets[0] != "h1:31000" {
		t.Errorf(`first target = %q, want "h1:31000"`, groups[0].Targets[0])
	}
	if groups[1].Targets[0] != "[fd00::1]:31000" {
		t.Errorf(`second target = %q, want "[fd00::1]:31000"`, groups[1].Targets[0])
	}
	for label, want := range map[string]string{"__meta_dewar_instance": "1", "__meta_dewar_role": "www"} {
		if got := groups[1].Labels[label]; got != want {
			t.Errorf("label %s of the second target = %q, want %q", label, got, want)
		}
	}
	f.mustDo(http.MethodGet, "/v1/endpoints?job=www/test/*&format=prometheus", "", &groups)
	if groups == nil || len(groups) != 0 {
		t.Errorf("got %#v, want an empty list", groups)
	}
	f.mustDo(http.MethodPost, webPath+"/kill", `{"instances": [0]}`, nil)
	f.mustDo(http.MethodGet, "/v1/endpoints", "", &list)
	if len(list.Endpoints) != 1 || list.Endpoints[0].Instance != 1 {
		t.Errorf("while instance 0 is stopping: got %+v, want only instance 1", list)
	}
}

// Prometheus finds instances with the configuration in the documentation.
func TestPrometheusFindsEndpoints(t *testing.T) {
	needs.Time(t)
	promtool := needs.Program(t, "promtool")
	page, err := os.ReadFile("../../docs/guides/service-discovery.md")
	if err != nil {
		t.Fatal(err)
	}
	_, config, found := strings.Cut(string(page), "```yaml\nscrape_configs:")
	config, _, _ = strings.Cut(config, "```")
	if !found {
		t.Fatal("the documentation has no scrape_configs example")
	}
	f := newFixture(t, service.Config{})
	f.mustDo(http.MethodPost, "/v1/jobs", jobFileText("web", 2), nil)
	f.markRunning(0, "h1", map[string]int{"admin": 31001})
	f.markRunning(1, "h2", map[string]int{"http": 31000})
	tokenFile := filepath.Join(t.TempDir(), "token")
	if err := os.WriteFile(tokenFile, []byte("reader\n"), 0o600); err != nil {
		t.Fatal(err)
	}
	config = strings.NewReplacer("https://s1:8081", f.url, "/etc/prometheus/dewar-token", tokenFile).Replace(config)
	file := filepath.Join(t.TempDir(), "prometheus.yaml")
	if err := os.WriteFile(file, []byte("scrape_configs:"+config), 0o644); err != nil {
		t.Fatal(err)
	}
	output, err := exec.Command(promtool, "check", "service-discovery", "--timeout=2s", file, "dewar").Output()
	if err != nil {
		t.Fatal(err)
	}
	var targets []struct{ Labels map[string]string }
	if err := json.Unmarshal(output, &targets); err != nil {
		t.Fatalf("%v: %s", err, output)
	}
	if len(targets) != 1 || targets[0].Labels["instance"] != "0" || targets[0].Labels["job"] != "www/prod/web" {
		t.Errorf("unexpected targets from promtool: %s", output)
	}
}
