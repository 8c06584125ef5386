package released

import (
	"slices"
	"testing"

	"github.com/dewarhq/dewar/test/support/programs"
)

// treeDir is the root of the module.
const treeDir = "../.."

// change is a difference from the last release that can break a user's program.
type change struct {
	name string // of the command, flag, field, key, route, metric or Go identifier
	text string
}

// lastRelease has what decides whether a change from the last release is allowed.
type lastRelease struct {
	programs.Release
	source string
	manual manual
	steps  upgradeSteps // from that release to the tree
}

func loadRelease(t *testing.T) lastRelease {
	t.Helper()
	r := lastRelease{Release: programs.LastRelease()}
	r.source = r.Source(t)
	var err error
	if r.manual, err = readManual(r.source); err != nil {
		t.Fatal(err)
	}
	if r.steps, err = readUpgradeSteps(treeDir); err != nil {
		t.Fatal(err)
	}
	return r
}

// shown returns the changes of names that the release's manual shows.
func (r lastRelease) shown(changes []change) []change {
	return slices.DeleteFunc(changes, func(c change) bool { return !r.manual.shows(c.name) })
}

// withoutStep returns the changes whose name is in no upgrade step.
func (r lastRelease) withoutStep(changes []change) []change {
	return slices.DeleteFunc(changes, func(c change) bool { return r.steps.mention(c.name) })
}

// requireSteps fails for each change whose name is in no upgrade step.
func (r lastRelease) requireSteps(t *testing.T, changes []change) {
	t.Helper()
	for _, c := range r.withoutStep(changes) {
		t.Errorf("%s, but no table row in the newest entry of CHANGELOG.md has `%s` before its last cell", c.text, c.name)
	}
}

func loadDifferences(t *testing.T) Differences {
	t.Helper()
	differences, err := LoadDifferences(treeDir)
	if err != nil {
		t.Fatal(err)
	}
	return differences
}
