package released

import (
	"go/types"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"golang.org/x/exp/apidiff"
	"golang.org/x/tools/go/packages"

	"github.com/dewarhq/dewar/test/support/programs"
)

// importable are the packages that other modules may import: their paths and exported
// names must not change.
var importable = []string{"task", "task/file", "scheduler/api/v1", "scheduler/client"}

// TestPackages compares the exported names of the importable packages with each
// release.
func TestPackages(t *testing.T) {
	eachRelease(t, func(t *testing.T, release programs.Release) {
		old := loadPublicPackages(t, release.Source(t))
		current := loadPublicPackages(t, filepath.Join("..", ".."))
		for _, name := range importable {
			for _, change := range apidiff.Changes(old[name], current[name]).Changes {
				if !change.Compatible {
					t.Errorf("package %s: %s", name, change.Message)
				}
			}
		}
	})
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
