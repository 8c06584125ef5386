package main

import (
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"
	"go.yaml.in/yaml/v4"

	"github.com/dewarhq/dewar/test/support/needs"
)

const repositoryRoot = "../../.."

func TestEachPackageIsInOnePart(t *testing.T) {
	needs.Go(t)
	tree, err := moduleDir()
	if err != nil {
		t.Fatal(err)
	}
	packages, err := loadPackages(tree, []string{"./..."})
	if err != nil {
		t.Fatal(err)
	}
	count := map[string]int{}
	for _, p := range parts {
		selected, err := selectPart(packages, tree, p.name)
		if err != nil {
			t.Error(err)
		}
		for _, pkg := range selected {
			count[pkg.ImportPath]++
		}
		for _, dir := range p.dirs {
			if _, err := os.Stat(filepath.Join(tree, strings.TrimSuffix(dir, "/..."))); err != nil {
				t.Errorf("part %s: %v", p.name, err)
			}
		}
	}
	for _, pkg := range packages {
		if n := count[pkg.ImportPath]; n != 1 {
			t.Errorf("%s is in %d parts, want 1", pkg.ImportPath, n)
		}
	}
}

func TestPartRunsOnlyItsPackages(t *testing.T) {
	module := newModule(t, "")
	const source = `package p

		import "testing"

		func TestPass(t *testing.T) {}
		func TestSkip(t *testing.T) { t.Skip("needs: a unicorn") }
	`
	writeFile(t, filepath.Join(module, "scheduler/p/p_test.go"), source)
	checkCommand(t, module, []string{"-ci", "-race=false", "-part", "simulation"}, 1,
		"1 of 2 test functions ran", "FAIL: m/scheduler/p TestSkip ran in no lane")
	checkCommand(t, module, []string{"-ci", "-part", "simulations"}, exitInternal, `part "simulations" does not exist`)
}

// TestWorkflowRunsAllOfCI compares the commands of make ci with those of the GitHub workflow's parts.
func TestWorkflowRunsAllOfCI(t *testing.T) {
	needs.Program(t, "make")
	var want []string
	for _, command := range commandsOfTarget(t, "ci") {
		if !strings.Contains(command, "lanes -ci") {
			want = append(want, command)
			continue
		}
		command = regexp.MustCompile(` -summary \S+`).ReplaceAllString(command, "")
		for _, name := range partNames() {
			want = append(want, strings.Replace(command, "lanes -ci", "lanes -ci -part "+name, 1))
		}
	}
	var got []string
	for _, target := range workflowTargets(t) {
		got = append(got, commandsOfTarget(t, target)...)
	}
	slices.Sort(want)
	slices.Sort(got)
	if diff := cmp.Diff(slices.Compact(want), slices.Compact(got)); diff != "" {
		t.Errorf("the commands differ (-make ci +workflow):\n%s", diff)
	}
}

// workflowTargets returns the make targets of the workflow's jobs, without the additional ones that
// use another Go.
func workflowTargets(t *testing.T) []string {
	t.Helper()
	text, err := os.ReadFile(filepath.Join(repositoryRoot, ".github/workflows/test.yaml"))
	if err != nil {
		t.Fatal(err)
	}
	var workflow struct {
		Jobs map[string]struct {
			Strategy struct {
				Matrix struct{ Target []string }
			}
		}
	}
	if err := yaml.Unmarshal(text, &workflow); err != nil {
		t.Fatal(err)
	}
	return workflow.Jobs["test"].Strategy.Matrix.Target
}

// commandsOfTarget runs a target of the Makefile with stand-ins for its programs, and returns how
// they were called.
func commandsOfTarget(t *testing.T, target string) []string {
	t.Helper()
	dir := t.TempDir()
	makefile, err := filepath.Abs(filepath.Join(repositoryRoot, "Makefile"))
	if err != nil {
		t.Fatal(err)
	}
	if err := os.Symlink(makefile, filepath.Join(dir, "Makefile")); err != nil {
		t.Fatal(err)
	}
	const standIn = "#!/bin/sh\necho ${0##*/} $* >>commands\n"
	for _, name := range []string{"go", "gofmt", "bash"} {
		if err := os.WriteFile(filepath.Join(dir, name), []byte(standIn), 0o755); err != nil {
			t.Fatal(err)
		}
	}
	cmd := exec.Command("make", target)
	cmd.Dir = dir
	cmd.Env = []string{"PATH=" + dir + ":" + os.Getenv("PATH")}
	if out, err := cmd.CombinedOutput(); err != nil {
		t.Fatalf("make %s: %v\n%s", target, err, out)
	}
	commands, err := os.ReadFile(filepath.Join(dir, "commands"))
	if err != nil {
		t.Fatal(err)
	}
	return strings.Split(strings.TrimSpace(string(commands)), "\n")
}
