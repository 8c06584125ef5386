package transcript

import (
	"os"
	"strings"
	"testing"
)

// Section compares a generated part of a Markdown page with got, or replaces it with -rewrite.
// The part lies between the lines "<!-- generated: name -->" and "<!-- end -->".
func Section(t *testing.T, page, name, got string) {
	t.Helper()
	text, err := os.ReadFile(page)
	if err != nil {
		t.Fatal(err)
	}
	begin, end := "<!-- generated: "+name+" -->\n", "<!-- end -->\n"
	before, rest, hasBegin := strings.Cut(string(text), begin)
	_, after, hasEnd := strings.Cut(rest, end)
	if !hasBegin || !hasEnd {
		t.Fatalf("%s has no generated section %q", page, name)
	}
	Compare(t, page, string(text), before+begin+"\n"+strings.TrimSpace(got)+"\n\n"+end+after)
}
