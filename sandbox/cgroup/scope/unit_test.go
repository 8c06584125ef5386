package scope

import (
	"strings"
	"testing"

	"github.com/containerd/cgroups/v3"
)

func TestUnitOf(t *testing.T) {
	for name, c := range map[string]struct{ groups, unit string }{
		"v2, a scope":        {"0::/system.slice/dewar-ab12.scope/dewar-0123456789abcdef/task/p-web\n", "dewar-ab12.scope"},
		"v2, a service":      {"0::/system.slice/web.service\n", "web.service"},
		"v2, a user's scope": {"0::/user.slice/user-1000.slice/user@1000.service/app.slice/dewar-x.scope\n", "dewar-x.scope"},
		"hybrid":             {"5:memory:/user.slice\n1:name=systemd:/user.slice/user-0.slice/session-3.scope\n0::/elsewhere.service\n", "session-3.scope"},
		"no systemd":         {"5:memory:/jobs/7\n0::/\n", ""},
		"none":               {"", ""},
	} {
		v1, unified, err := cgroups.ParseCgroupFromReaderUnified(strings.NewReader(c.groups))
		if err != nil {
			t.Fatal(err)
		}
		if unit := Unit(systemdCgroup(v1, unified)); unit != c.unit {
			t.Errorf("%s: %q, want %q", name, unit, c.unit)
		}
	}
	for unit, own := range map[string]bool{"dewar-x.scope": true, "session-3.scope": false, "dewar-tasks.service": false, "": false} {
		if IsOwn(unit) != own {
			t.Errorf("IsOwn(%q) = %v", unit, !own)
		}
	}
	for unit, want := range map[string]bool{"dewar-k3xq7mzt2wfa.scope": true, "dewar-web.scope": false, "dewar-shop-backend.scope": false, "k3xq7mzt2wfa": false} {
		if IsGenerated(unit) != want {
			t.Errorf("IsGenerated(%q) = %v", unit, !want)
		}
	}
}
