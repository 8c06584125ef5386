package main

import (
	"os"
	"path/filepath"

	"github.com/dewarhq/dewar/sandbox/cgroup"
	"github.com/dewarhq/dewar/test/support/needs"
)

// viewLanes returns the requested lanes in which only one cgroup version of a hybrid host is
// visible (see test/cmd/newgroups). Other hosts have no such lanes.
func (p *planner) viewLanes() ([]*lane, error) {
	packages, tests := selectAll(p.packages, repeatedIn(needs.InViews))
	host, err := cgroup.Detect()
	if err != nil || host.Mode != cgroup.Hybrid || os.Geteuid() != 0 || len(tests) == 0 {
		return nil, err
	}
	newgroups := filepath.Join(p.workDir, "newgroups")
	var lanes []*lane
	for _, view := range []string{"v1", "v2"} {
		name := "view-" + view
		if !p.opts.wants(name) {
			continue
		}
		lanes = append(lanes, &lane{
			name: name, description: "newgroups -view " + view, tree: p.tree,
			packages: packages, run: runPattern(tests), secondary: true,
			env:  []string{"DEWAR_BIN=" + p.bin, "DEWAR_SOAK_WHERE=view " + view},
			exec: quote(newgroups) + " -view " + view + " --",
		})
	}
	if len(lanes) > 0 {
		_, err = goTool(p.tree, "build", "-o", newgroups, "./test/cmd/newgroups")
	}
	return lanes, err
}
