package api

import (
	"net/http"
	"strings"
	"testing"

	"github.com/dewarhq/dewar/scheduler/api/v1"
	"github.com/dewarhq/dewar/scheduler/service"
)

func TestQuotas(t *testing.T) {
	f := newFixture(t, service.Config{})
	var q v1.Quota
	f.mustDo(http.MethodPut, "/v1/quotas/www", `{"cpu": 1.5}`, &q)
	if q.Role != "www" {
		t.Errorf(`Role = %q, want "www"`, q.Role)
	}
	if q.Limits.CPU == nil {
		t.Fatal("Limits.CPU = nil, want 1.5")
	}
	if *q.Limits.CPU != 1.5 {
		t.Errorf("Limits.CPU = %v, want 1.5", *q.Limits.CPU)
	}
	if q.Limits.RAM != nil {
		t.Errorf("Limits.RAM = %v, want nil", *q.Limits.RAM)
	}
	if *q.Taken.CPU != 0 {
		t.Errorf("Taken.CPU = %v, want 0", *q.Taken.CPU)
	}
	preferred := func(instances int) string {
		return strings.Replace(jobFileText("web", instances), `"service": true`, `"service": true, "tier": "preferred"`, 1)
	}
	var apiErr v1.Refusal
	if code := f.do(http.MethodPost, "/v1/jobs", preferred(100), &apiErr); code != http.StatusConflict || !strings.Contains(apiErr.Error, "quota exceeded: www/prod/web needs") {
		t.Errorf("job over quota: got %d %s, want 409", code, apiErr.Error)
	}
	f.mustDo(http.MethodPost, "/v1/jobs", preferred(1), nil)
	for body, want := range map[string]int{`{"cpu": 0}`: http.StatusConflict, `{"cpu": -1}`: http.StatusBadRequest, `{"cpus": 1}`: http.StatusBadRequest, `{}`: http.StatusOK} {
		if code := f.do(http.MethodPut, "/v1/quotas/www", body, &apiErr); code != want {
			t.Errorf("%s: got %d %s, want status %d", body, code, apiErr.Error, want)
		}
	}
	var quotas v1.Quotas
	f.mustDo(http.MethodGet, "/v1/quotas", "", &quotas)
	if len(quotas.Quotas) != 1 || *quotas.Quotas[0].Taken.CPU == 0 || quotas.Quotas[0].Limits.CPU != nil {
		t.Errorf("unexpected quotas: %+v", quotas)
	}
	f.mustDo(http.MethodPut, "/v1/quotas/*", `{"gpu": 1}`, nil)
	f.mustDo(http.MethodGet, "/v1/quotas?role=new", "", &quotas)
	if len(quotas.Quotas) != 1 || quotas.Quotas[0].Role != "new" || *quotas.Quotas[0].Limits.GPU != 1 {
		t.Errorf("unexpected quota of a role without jobs: %+v", quotas)
	}
}
