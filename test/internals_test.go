package test

import (
	"path"
	"regexp"
	"strings"
	"testing"
)

// docs/internals.md has each package once, and docs/decisions.md each module that we
// have chosen.
func TestInternalsAreWhole(t *testing.T) {
	packages := section(t, text(t, "../docs/internals.md"), "Packages")
	for _, rule := range ours {
		if n := strings.Count(packages, "\n| `"+rule.pkg+"` |"); n > 1 {
			t.Errorf("%s has %d lines among the packages", rule.pkg, n)
		}
		if !strings.Contains(packages, "`"+rule.pkg+"`") {
			t.Errorf("%s is not among the packages", rule.pkg)
		}
	}
	dependencies := section(t, text(t, "../docs/decisions.md"), "Dependencies")
	for _, line := range regexp.MustCompile(`(?m)^\t(\S+) v\S+$`).FindAllStringSubmatch(text(t, "../go.mod"), -1) {
		module := regexp.MustCompile(`/v\d+$`).ReplaceAllString(line[1], "")
		if !regexp.MustCompile("[`/]" + regexp.QuoteMeta(path.Base(module)) + "[`/]").MatchString(dependencies) {
			t.Errorf("%s is not among the dependencies", module)
		}
	}
}

// section returns the text below a heading.
func section(t *testing.T, page, heading string) string {
	t.Helper()
	_, after, ok := strings.Cut(page, "\n## "+heading+"\n")
	if !ok {
		t.Fatalf("there is no section %s", heading)
	}
	in, _, _ := strings.Cut(after, "\n## ")
	return in
}
