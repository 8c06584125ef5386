package main

import (
	"errors"
	"os"
	"path/filepath"
	"slices"

	"github.com/dewarhq/dewar/sandbox/cgroup"
)

// views are the lanes on a hybrid machine that see only one kind of its control groups
// (test/newgroups), at the machine's own speed. They kill processes hundreds of times and
// check what is reported. The v2 there has no limits; guests test those.
var views = []string{"v1", "v2"}

// viewPackages and viewTests select what runs there.
var viewPackages = []string{"./healthcheck/command", "./sandbox/cgroup", "./supervisor", "./test/chaos", "./test/mesos"}

const viewTests = "^Test(AllSorts|MakeWhat|SupervisorDies|Kill|SupervisorAway|CrashPoints|Damaged|LostTail|Torture|Limits|Groups|NoGroups|CommandsThat|Undead)"

// viewLanes returns the wanted lanes for views. There are none if the machine is not
// hybrid or if this is another module.
func viewLanes(place, bin, tree string, o options) (lanes []*lane, err error) {
	host, err := cgroup.Look()
	if err != nil || host.Mode != cgroup.Hybrid || os.Geteuid() != 0 || !o.picks(viewPackages...) {
		return nil, err
	}
	if _, err := os.Stat(filepath.Join(tree, "test", "newgroups")); errors.Is(err, os.ErrNotExist) {
		return nil, nil
	}
	newgroups := filepath.Join(place, "newgroups")
	for _, view := range views {
		name := "view-" + view
		if !o.wants(name) {
			continue
		}
		lanes = append(lanes, &lane{
			name: name, who: "newgroups -view " + view, tree: tree, packages: viewPackages, only: viewTests, noRace: view != "v1", beside: true,
			env:  []string{"DEWAR_BIN=" + bin, "DEWAR_SOAK_WHERE=view " + view},
			exec: quote(newgroups) + " -view " + view + " --",
		})
	}
	if len(lanes) > 0 {
		_, err = goTool(tree, "build", "-o", newgroups, "./test/newgroups")
	}
	return lanes, err
}

// picks reports whether one of these packages was requested, or all.
func (o options) picks(packages ...string) bool {
	return slices.ContainsFunc(append(packages, "./..."), func(p string) bool { return slices.Contains(o.packages, p) })
}
