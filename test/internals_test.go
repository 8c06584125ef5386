package test

import (
	"os/exec"
	"regexp"
	"strings"
	"testing"

	"github.com/dewarhq/dewar/test/support/needs"
)

// Each package has a doc comment, and the architecture page lists the top-level directories.
func TestPackagesAreDocumented(t *testing.T) {
	needs.AnyUser(t)
	list := exec.Command("go", "list", "-find", "-f", "{{if .GoFiles}}{{.ImportPath}} {{.Doc}}{{end}}", "./...")
	list.Dir = ".."
	output, err := list.Output()
	if err != nil {
		t.Fatalf("go list: %v", err)
	}
	documented := section(t, "architecture.md", "Packages")
	for line := range strings.Lines(string(output)) {
		path, synopsis, _ := strings.Cut(strings.TrimSpace(line), " ")
		pkg := strings.TrimPrefix(path, module)
		if synopsis == "" {
			t.Errorf("package %s has no doc comment", pkg)
		}
		if top, _, _ := strings.Cut(pkg, "/"); !strings.Contains(documented, "| `"+top+"` |") {
			t.Errorf("docs/contributing/architecture.md does not list the directory %s", top)
		}
	}
}

// The decisions page names each direct dependency in go.mod, without its major version.
func TestDependenciesAreDocumented(t *testing.T) {
	documented := section(t, "decisions.md", "Dependencies")
	direct := regexp.MustCompile(`(?m)^\t(\S+?)(?:/v\d+)? v\S+$`).FindAllStringSubmatch(text(t, "../go.mod"), -1)
	if len(direct) == 0 {
		t.Fatal("found no dependencies in go.mod")
	}
	for _, line := range direct {
		if name := strings.TrimPrefix(line[1], "github.com/"); !strings.Contains(documented, "`"+name+"`") {
			t.Errorf("docs/contributing/decisions.md does not list the dependency `%s`", name)
		}
	}
}

// section returns the text below a second-level heading of a page in docs/contributing.
func section(t *testing.T, page, heading string) string {
	t.Helper()
	_, rest, ok := strings.Cut(text(t, "../docs/contributing/"+page), "\n## "+heading+"\n")
	if !ok {
		t.Fatalf("%s has no section %q", page, heading)
	}
	body, _, _ := strings.Cut(rest, "\n## ")
	return body
}
