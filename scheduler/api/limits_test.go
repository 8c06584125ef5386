package api

import (
	"fmt"
	"net/http"
	"slices"
	"strings"
	"testing"

	"github.com/dewarhq/dewar/scheduler/api/v1"
	"github.com/dewarhq/dewar/scheduler/service"
)

func TestRequestLimits(t *testing.T) {
	f := newFixture(t, service.Config{})
	f.mustDo(http.MethodPost, "/v1/jobs", jobFileText("web", 1), nil)
	r := strings.Repeat
	aliased := "jobs:\n- {name: a, role: a, environment: prod, cluster: c, task: {resources: {cpu: 1, ram: 1GB}, processes: [{name: p, cmdline: &c " + r("x", 120_000) + "}"
	for i := range 50 {
		aliased += fmt.Sprintf(", {name: p%d, cmdline: *c}", i)
	}
	for _, c := range []struct{ method, path, body, want string }{
		{http.MethodPost, "/v1/jobs", aliased + "]}}", "too much text: more than 4 MiB"},
		{http.MethodPost, webPath + "/diff", "jobs: [" + r("1,", 5_000) + "]", "further errors omitted"},
		{http.MethodPost, webPath + "/restart", `{"instances": [` + r("0,", 10_000) + "0]}", "(limit 10000)"},
		{http.MethodPost, webPath + "/kill", `{"` + r("x", 900_000) + `": 1}`, "unknown field"},
		{http.MethodPost, "/v1/cluster/drain", `{"hosts": [` + r(`"h",`, 20_000) + `"h"]}`, "(limit 20000)"},
		{http.MethodGet, "/v1/jobs?job=a/b/" + r("*x", 500), "", "(limit 1000)"},
	} {
		var got v1.Refusal
		status := f.do(c.method, c.path, c.body, &got)
		if size := len(got.Error) + len(got.Field); status != http.StatusBadRequest || !strings.Contains(got.Error, c.want) || size > 20_000 {
			t.Errorf("%.40s: status %d, %d bytes, %.200q; want %q", c.path, status, size, got.Error, c.want)
		}
	}
}

func TestDrainResolvesShortHostNames(t *testing.T) {
	f := newFixture(t, service.Config{})
	f.mustDo(http.MethodPost, "/v1/cluster/drain", `{"hosts": ["a.x", "a-b.x", "ab.x", "b.x", "b.y"]}`, nil)
	var got v1.Drains
	f.mustDo(http.MethodPost, "/v1/cluster/drain", `{"hosts": ["ab", "a", "new"]}`, &got)
	var hosts []string
	for _, d := range got.Drains {
		hosts = append(hosts, d.Host)
	}
	if want := []string{"a.x", "ab.x", "new"}; !slices.Equal(hosts, want) {
		t.Errorf("got %v, want %v", hosts, want)
	}
	var apiErr v1.Refusal
	f.do(http.MethodPost, "/v1/cluster/drain", `{"hosts": ["b"]}`, &apiErr)
	if !strings.Contains(apiErr.Error, "b.x and b.y") {
		t.Errorf("ambiguous name: got %q, want both hosts listed", apiErr.Error)
	}
}
