package main

import (
	"fmt"
	"slices"
	"strings"
)

// part is a set of packages whose lanes take at most ten minutes on two cores in make ci.
// Parts divide the packages and not the lanes, so that each can still check that every test has run
// in some lane.
type part struct {
	name string

	// dirs are relative to the module's root. One that ends in "/..." includes those below it.
	dirs []string
}

// parts are the values of -part. A package belongs to the first part that lists its directory, or
// else to the last.
var parts = []part{
	{name: "simulation", dirs: []string{"scheduler/...", "local/...", "test/cluster", "test/released"}},
	{name: "cluster", dirs: []string{"test/scheduler", "test/mesos"}},
	{name: "host", dirs: []string{"test", "test/install", "test/images", "packaging/..."}},
	{name: "suites", dirs: []string{"test/...", "cli/...", "host/..."}},
	{name: "units"},
}

// partOf returns the name of the part for a directory, which is relative to the module's root.
func partOf(dir string) string {
	matches := func(pattern string) bool {
		parent, isTree := strings.CutSuffix(pattern, "/...")
		return dir == parent || (isTree && strings.HasPrefix(dir, parent+"/"))
	}
	for _, p := range parts {
		if slices.ContainsFunc(p.dirs, matches) {
			return p.name
		}
	}
	return parts[len(parts)-1].name
}

// selectPart returns those packages of the module at tree that belong to the named part.
func selectPart(packages []*testPackage, tree, name string) ([]*testPackage, error) {
	var selected []*testPackage
	for _, pkg := range packages {
		if partOf(strings.TrimPrefix(pkg.Dir, tree+"/")) == name {
			selected = append(selected, pkg)
		}
	}
	if len(selected) == 0 {
		return nil, fmt.Errorf("part %q does not exist, or has none of these packages; the parts are %s", name, strings.Join(partNames(), ", "))
	}
	return selected, nil
}

func partNames() []string {
	var names []string
	for _, p := range parts {
		names = append(names, p.name)
	}
	return names
}
