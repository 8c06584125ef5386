package test

import (
	"os"
	"regexp"
	"strings"
	"testing"
)

// TestReadme checks that the README's first screen has the picture and the two commands,
// that make check runs those commands on a fresh host, and that make ci runs make test.
func TestReadme(t *testing.T) {
	readme, makefile := text(t, "../README.md"), text(t, "../Makefile")
	first := strings.Join(strings.SplitN(readme, "\n", 21)[:20], "\n")
	if !strings.Contains(first, "\n![") {
		t.Error("the README's first 20 lines have no picture")
	}
	for _, command := range []string{"make run", "make test"} {
		if !strings.Contains(first, command) {
			t.Errorf("the README's first 20 lines do not mention %q", command)
		}
		if !strings.Contains(text(t, "cmd/fresh.sh"), "run_step "+command) {
			t.Errorf("fresh.sh does not run %q", command)
		}
		if target := strings.TrimPrefix(command, "make ") + ":"; !strings.Contains(makefile, "\n"+target) {
			t.Errorf("the Makefile has no target for %q", command)
		}
	}
	if !regexp.MustCompile(`(?ms)^check:[^\n]* readme$.*^readme:\n\t@bash test/cmd/fresh\.sh`).MatchString(makefile) {
		t.Error("make check does not run test/cmd/fresh.sh")
	}
	if !regexp.MustCompile(`(?ms)^ci:[^\n]* ci-quick$.*^ci-quick:\n\t@\$\(MAKE\) --no-print-directory test <`).MatchString(makefile) {
		t.Error("make ci does not run make test")
	}
}

func text(t *testing.T, path string) string {
	t.Helper()
	content, err := os.ReadFile(path)
	if err != nil {
		t.Fatal(err)
	}
	return string(content)
}
