package cli

import (
	"io"
	"net/http"
	"net/http/httptest"
	"net/url"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"github.com/rogpeppe/go-internal/testscript"
)

// outputLines is the set of normalized lines that a script's programs have printed so far.
type outputLines map[string]bool

var (
	userPattern   = regexp.MustCompile(`uid \d+ \([^)]*\)|killed by \w+:`)
	numberPattern = regexp.MustCompile(`\d[0-9.:hmnsµ-]*`)
)

// normalizeLine returns a line without user names, numbers and the width of columns.
func normalizeLine(line string) string {
	line = numberPattern.ReplaceAllString(userPattern.ReplaceAllString(line, "somebody"), "0")
	return strings.Join(strings.Fields(line), " ")
}

func (o outputLines) add(text string) {
	for line := range strings.Lines(text) {
		o[normalizeLine(line)] = true
	}
}

// outputBlocks returns the blocks of a page that show the output of programs.
func outputBlocks(t interface{ Fatalf(string, ...any) }, page string) (blocks []string) {
	text, err := os.ReadFile(filepath.Join("../docs", page))
	if err != nil {
		t.Fatalf("%v", err)
	}
	for i, block := range strings.Split(string(text), "\n```") {
		if output, ok := strings.CutPrefix(block, "\n"); ok && i%2 == 1 {
			blocks = append(blocks, output)
		}
	}
	if len(blocks) == 0 {
		t.Fatalf("%s has no output blocks", page)
	}
	return blocks
}

func checkDocumented(ts *testscript.TestScript, neg bool, args []string) {
	if neg || len(args) != 1 {
		ts.Fatalf("usage: documented PAGE")
	}
	output := ts.Value("printed").(outputLines)
	var missing []string
	for _, block := range outputBlocks(ts, args[0]) {
		for line := range strings.Lines(block) {
			if line = strings.TrimSpace(line); line != "" && !strings.HasPrefix(line, "$ ") && !output[normalizeLine(line)] {
				missing = append(missing, line)
			}
		}
	}
	if len(missing) > 0 {
		ts.Fatalf("%s shows output that no program printed:\n%s", args[0], strings.Join(missing, "\n"))
	}
}

// serve starts a server that responds with 200, and sets a variable to its port.
func serve(ts *testscript.TestScript, neg bool, args []string) {
	if neg || len(args) < 1 || len(args) > 2 {
		ts.Fatalf("usage: serve VAR [FILE]")
	}
	body := io.Discard
	if len(args) == 2 {
		f, err := os.Create(ts.MkAbs(args[1]))
		ts.Check(err)
		ts.Defer(func() { f.Close() })
		body = f
	}
	s := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if _, err := io.Copy(body, r.Body); err != nil {
			http.Error(w, err.Error(), http.StatusInternalServerError)
		}
	}))
	ts.Defer(s.Close)
	u, err := url.Parse(s.URL)
	ts.Check(err)
	ts.Setenv(args[0], u.Port())
}

// The documented times until a check detects a hang are those that `dewar inspect`
// prints.
func TestDocumentedDetectionTimes(t *testing.T) {
	text, err := os.ReadFile("../docs/guides/health-checks.md")
	if err != nil {
		t.Fatal(err)
	}
	_, section, _ := strings.Cut(string(text), "\n## Liveness, readiness and startup\n")
	example, want := firstBlock(t, section, "yaml"), firstBlock(t, section, "text")
	example = strings.Replace(example, "source: server.py", `content: ""`, 1)
	root, output := newTestRoot()
	root.SetArgs([]string{"inspect", newShell(t).writeTaskFile(example)})
	if err := root.Execute(); err != nil {
		t.Fatal(err)
	}
	if !strings.Contains(output.String(), want) {
		t.Errorf("the documentation shows\n%s\nand inspect prints\n%s", want, output)
	}
}

// firstBlock returns the first code block of a language.
func firstBlock(t *testing.T, markdown, language string) string {
	t.Helper()
	_, rest, found := strings.Cut(markdown, "\n```"+language+"\n")
	if !found {
		t.Fatalf("the page has no %s block", language)
	}
	block, _, _ := strings.Cut(rest, "\n```")
	return block
}
