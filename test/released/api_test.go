package released

import (
	"go/types"
	"os"
	"regexp"
	"strings"
	"testing"

	"golang.org/x/exp/apidiff"
	"golang.org/x/tools/go/packages"
)

// importable are the packages that other modules may import.
var importable = []string{"task", "task/file", "scheduler/api/v1", "scheduler/client"}

// changedIdentifier matches the name in a message of apidiff, such as Walled in "(*Isolation).Walled: removed".
var changedIdentifier = regexp.MustCompile(`(\w+)[:,] `)

// TestPackages compares the exports of the importable packages. The manual promises all of them.
func TestPackages(t *testing.T) {
	r := loadRelease(t)
	old := loadPublicPackages(t, r.source)
	current := loadPublicPackages(t, treeDir)
	var changes []change
	for _, name := range importable {
		for _, c := range apidiff.Changes(old[name], current[name]).Changes {
			if !c.Compatible {
				identifier := changedIdentifier.FindStringSubmatch(c.Message)[1]
				changes = append(changes, change{name: identifier, text: "package " + name + ": " + c.Message})
			}
		}
	}
	r.requireSteps(t, changes)
}

// loadPublicPackages reads the importable packages of a source tree.
func loadPublicPackages(t *testing.T, dir string) map[string]*types.Package {
	t.Helper()
	const module = "github.com/dewarhq/dewar/"
	patterns := make([]string, len(importable))
	for i, name := range importable {
		patterns[i] = module + name
	}
	mode := packages.NeedName | packages.NeedTypes // from export data, which the build cache has
	loaded, err := packages.Load(&packages.Config{Mode: mode, Dir: dir, Env: append(os.Environ(), "GOWORK=off")}, patterns...)
	if err != nil {
		t.Fatal(err)
	}
	all := map[string]*types.Package{}
	for _, p := range loaded {
		for _, problem := range p.Errors {
			t.Fatal(problem)
		}
		all[strings.TrimPrefix(p.PkgPath, module)] = p.Types
	}
	return all
}
