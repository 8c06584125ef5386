package launch

import (
	"testing"

	"github.com/dewarhq/dewar/sandbox"
	"github.com/dewarhq/dewar/sandbox/cgroup"
)

func TestServiceOf(t *testing.T) {
	const v2, top = "/sys/fs/cgroup/", "/dewar-1a2b"
	for _, c := range []struct {
		name  string
		place cgroup.Location
		want  string
	}{
		{"no cgroups", cgroup.Location{Mode: cgroup.None}, ""},
		{"a service", cgroup.Location{Unified: v2 + "system.slice/web.service" + top}, "web.service"},
		{"a user's service", cgroup.Location{Unified: v2 + "user.slice/user-7.slice/user@7.service/app.slice/web.service" + top}, "web.service"},
		{"a user's systemd", cgroup.Location{Unified: v2 + "user.slice/user-7.slice/user@7.service" + top}, ""},
		{"a scope", cgroup.Location{Unified: v2 + "system.slice/dewar-x.scope" + top}, ""},
		{"a service on v1", cgroup.Location{V1: map[string]string{
			"blkio": v2 + "blkio" + top, "cpu": v2 + "cpu" + top, "cpuset": v2 + "cpuset" + top,
			"memory": v2 + "memory/system.slice/web.service" + top, "pids": v2 + "pids/system.slice/web.service" + top,
		}}, "web.service"},
	} {
		for range 20 { // map iteration order is random
			if got := ServiceOf(&sandbox.Cgroups{Location: c.place}); got != c.want {
				t.Errorf("%s: %q, want %q", c.name, got, c.want)
				break
			}
		}
	}
}
