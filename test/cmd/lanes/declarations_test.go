package main

import (
	"path/filepath"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"

	"github.com/dewarhq/dewar/test/support/needs"
)

func scanSource(t *testing.T, source string) (*testPackage, error) {
	t.Helper()
	p := &testPackage{Dir: t.TempDir(), TestGoFiles: []string{"x_test.go"}}
	writeFile(t, filepath.Join(p.Dir, "x_test.go"), "package x\n"+source)
	return p, p.scan()
}

func TestDeclarationsSelectTests(t *testing.T) {
	p, err := scanSource(t, `
		var _ = needs.Package{Repeat: needs.InOtherGuests, NoRace: true}
		func TestMain(m *testing.M) {}
		func start(t *testing.T) { programs.Path(t, "dewar") }
		func TestBoth(t *testing.T) { needs.Repeat(t, needs.InViews|needs.InV2Guest) }
		func TestQuota(t *testing.T) { t.Run("", func(t *testing.T) { needs.ProjectQuota(t, "xfs") }) }
		func TestScope(t *testing.T) { needs.Systemd(t); needs.Smoke(t); _ = needs.Package{AnyUser: true} }
		func TestScripts(t *testing.T) { needs.Smoke(t, "run", "a.b") }`)
	if err != nil {
		t.Fatal(err)
	}
	want := needs.Package{Repeat: needs.InOtherGuests, Integration: true, NoRace: true}
	if diff := cmp.Diff(want, p.declared.Package); diff != "" {
		t.Errorf("package (-want +got):\n%s", diff)
	}
	for _, tt := range []struct{ lane, got, want string }{
		{"views", runPattern(p.selectTests(repeatedIn(needs.InViews))), "^(TestBoth)$"},
		{"v2", runPattern(p.selectTests(repeatedIn(needs.InV2Guest))), "^(TestBoth|TestQuota)$"},
		{"other guests", runPattern(p.selectTests(repeatedIn(needs.InOtherGuests))), "^(TestBoth|TestQuota|TestScope|TestScripts)$"},
		{"systemd", runPattern(p.selectTests(needsSystemd)), "^(TestScope)$"},
		{"smoke", subtestPattern(p.selectTests(isSmoke)), `^TestScope$|^TestScripts$/^(a\.b|run)$`},
	} {
		if tt.got != tt.want {
			t.Errorf("%s: got %q, want %q", tt.lane, tt.got, tt.want)
		}
	}
}

func TestUserLaneOmitsIndifferentPackages(t *testing.T) {
	for source, want := range map[string]bool{
		`func TestA(t *testing.T) {}`:                             false,
		`func TestA(t *testing.T) { needs.User(t) }`:              true,
		`func helper(t *testing.T) { needs.User(t) }`:             true,
		`func TestA(t *testing.T) { programs.Path(t, "dewar") }`:  true,
		`var _ = needs.Package{AnyUser: true, Integration: true}`: false,
	} {
		if p, err := scanSource(t, source); err != nil || p.dependsOnUser() != want {
			t.Errorf("%s: dependsOnUser() = %v (error: %v), want %v", source, p.dependsOnUser(), err, want)
		}
	}
}

func TestIneffectiveDeclarationsAreRejected(t *testing.T) {
	for source, want := range map[string]string{
		"func helper(t *testing.T) { needs.Repeat(t, needs.InViews) }": "x_test.go:2:29: needs.Repeat must be called in the test function",
		"func TestA(t *testing.T) { needs.Repeat(t, lanes) }":          "lanes must be constants",
		"func TestA(t *testing.T) { needs.Smoke(t, name) }":            "must be a string literal",
		"func TestA(t *testing.T) { needs.QuickTests() }":              "must be called in TestMain",
		"var _ = needs.Package{NoRace: slow}":                          "must be the literal true",
	} {
		if _, err := scanSource(t, source); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%s: got %v, want %q", source, err, want)
		}
	}
}

func TestModuleDeclarationsAreValid(t *testing.T) {
	needs.Go(t)
	tree, err := moduleDir()
	if err != nil {
		t.Fatal(err)
	}
	if _, err := loadFlakyList(tree); err != nil {
		t.Error(err)
	}
	packages, err := loadPackages(tree, []string{"./..."})
	if err != nil {
		t.Fatal(err)
	}
	for _, g := range guests {
		if _, tests := selectAll(packages, g.belongs); len(tests) == 0 {
			t.Errorf("lane %s has no tests", g.lane)
		}
	}
}
