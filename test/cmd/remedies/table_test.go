package main

import (
	"os"
	"path/filepath"
	"strings"
	"testing"
)

// TestTable checks that the code and the tests in the table exist, and that no pitfall is
// missing.
func TestTable(t *testing.T) {
	const root, known = "../../..", 29
	names := map[string]bool{}
	for _, p := range pitfalls {
		names[p.name] = true
		if len(p.remedies) == 0 {
			t.Errorf("%s has no remedy", p.name)
		}
		for _, r := range p.remedies {
			if _, err := r.mutate(root); err != nil {
				t.Errorf("%s: %v", p.name, err)
			}
			if pkg, test := r.split(); !hasTest(t, filepath.Join(root, pkg), test) {
				t.Errorf("%s: test %s does not exist", p.name, r.test)
			}
		}
	}
	if len(names) != known {
		t.Errorf("got %d pitfalls, want %d", len(names), known)
	}
}

func hasTest(t *testing.T, dir, test string) bool {
	t.Helper()
	files, err := filepath.Glob(dir + "/*_test.go")
	if err != nil {
		t.Fatal(err)
	}
	name, _, _ := strings.Cut(test, "/")
	for _, file := range files {
		text, err := os.ReadFile(file)
		if err != nil {
			t.Fatal(err)
		}
		if strings.Contains(string(text), "\nfunc "+name+"(") {
			return true
		}
	}
	return false
}
