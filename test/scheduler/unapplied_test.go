package scheduler

import (
	"fmt"
	"net/http"
	"os/user"
	"strings"
	"testing"

	"github.com/dewarhq/dewar/sandbox/cgroup"
	"github.com/dewarhq/dewar/test/support/needs"
	"github.com/dewarhq/dewar/test/support/wait"
)

// A job whose host cannot enforce a setting runs, and job why names the setting.
func TestWhyReportsSettingNotApplied(t *testing.T) {
	host, err := cgroup.Detect()
	if err != nil {
		t.Fatal(err)
	}
	want := "io.write: cgroup v1 does not limit buffered writes"
	if host.Mode == cgroup.None {
		want = "cpu, ram, io: the task has no cgroups"
	} else if io := host.Controllers["io"]; !io.Usable || io.Hierarchy != cgroup.V1 {
		t.Skip(needs.Prefix + "the blkio controller of cgroup v1, or no cgroups")
	}
	me, err := user.Current()
	if err != nil {
		t.Fatal(err)
	}
	f := newFixture(t, 1, false)
	f.mustDo(http.MethodPost, "/v1/jobs", fmt.Appendf(nil, `{"jobs": [{"role": %q, "environment": "test", "name": "db", "service": true, "instances": 2,
		"task": {"processes": [{"name": "p", "cmdline": "exec sleep 600"}], "resources": {"cpu": 0.1, "ram": "64MB", "disk": "64MB", "io": {"write": "1MB"}}}}]}`,
		me.Username), nil)
	cli := f.newCLIUser()
	var why string
	wait.Until(t, "both instances to be ready", func() bool {
		why = cli.dewar(0, "job", "why", me.Username+"/test/db")
		return strings.Contains(why, "all instances are ready")
	})
	t.Log(why)
	if !strings.Contains(why, "not applied for instance 0 on ") || !strings.Contains(why, " and 1 more: "+want) {
		t.Errorf("job why does not report %q for both instances", want)
	}
}
