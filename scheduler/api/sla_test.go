package api

import (
	"net/http"
	"testing"

	"github.com/dewarhq/dewar/scheduler/api/v1"
	"github.com/dewarhq/dewar/scheduler/service"
)

func TestUptime(t *testing.T) {
	f := newFixture(t, service.Config{})
	f.mustDo(http.MethodPost, "/v1/jobs", jobFileText("web", 2), nil)
	f.markRunning(0, "h1", nil)
	var job v1.JobStatus
	f.mustDo(http.MethodGet, webPath, "", &job)
	if job.SLA == nil {
		t.Fatal("SLA = nil, want an uptime")
	}
	if job.SLA.Uptime < 0 || job.SLA.Uptime > 1 {
		t.Errorf("SLA.Uptime = %v, want 0 to 1", job.SLA.Uptime)
	}
	if job.SLA.Window <= 0 || job.SLA.Window > 3600 {
		t.Errorf("SLA.Window = %v, want more than 0 and at most 3600", job.SLA.Window)
	}
}
