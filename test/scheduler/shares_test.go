package scheduler

import (
	"fmt"
	"net/http"
	"os/user"
	"runtime"
	"testing"

	"github.com/dewarhq/dewar/sandbox/cgroup"
	"github.com/dewarhq/dewar/test/support/cpuload"
	"github.com/dewarhq/dewar/test/support/needs"
)

// Under an agent that creates no cgroups, jobs divide a CPU in proportion to their cpu.
func TestJobsShareCPU(t *testing.T) {
	needs.Root(t)
	if host, err := cgroup.Detect(); err != nil || host.Controllers["cpu"].Hierarchy != cgroup.V1 || runtime.NumCPU() < 2 {
		t.Skip(needs.Prefix + "two CPUs and the cpu controller of cgroup v1; see TestSystemdTasksShareCPU in test/mesos")
	}
	me, err := user.Current()
	if err != nil {
		t.Fatal(err)
	}
	loops := cpuload.New(t)
	f := newFixture(t, 1, false)
	for name, cpu := range map[string]float64{"small": 0.25, "large": 2} {
		f.mustDo(http.MethodPost, "/v1/jobs", fmt.Appendf(nil, `{"jobs": [{"role": %q, "environment": "test", "name": %q, "service": true,
			"task": {"processes": [{"name": "p", "cmdline": %q}], "resources": {"cpu": %v, "ram": "64MB", "disk": "64MB"}}}]}`,
			me.Username, name, loops.Cmdline(name), cpu), nil)
	}
	loops.CheckRatio("large", "small", 8)
}
