package main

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

	"github.com/dewarhq/dewar/task/file"
)

// printed is the output of programs in a script so far, by line, without what differs
// between executions.
type printed map[string]bool

var (
	anyUser = regexp.MustCompile(`uid \d+ \([^)]*\)|killed by \w+:`)
	numbers = regexp.MustCompile(`\d[0-9.:hmnsµ-]*`)
)

// like returns a line without user names, numbers and the width of columns.
func like(line string) string {
	line = numbers.ReplaceAllString(anyUser.ReplaceAllString(line, "somebody"), "0")
	return strings.Join(strings.Fields(line), " ")
}

func (p printed) add(text string) {
	for line := range strings.Lines(text) {
		p[like(line)] = true
	}
}

// outputs returns the blocks of a page that show the output of programs.
func outputs(t interface{ Fatalf(string, ...any) }, page string) (blocks []string) {
	text, err := os.ReadFile(filepath.Join("../../docs", page))
	if err != nil {
		t.Fatalf("%v", err)
	}
	for i, block := range strings.Split(string(text), "\n```") {
		if said, ok := strings.CutPrefix(block, "\n"); ok && i%2 == 1 {
			blocks = append(blocks, said)
		}
	}
	if len(blocks) == 0 {
		t.Fatalf("%s shows nothing that a program prints", page)
	}
	return blocks
}

func documented(ts *testscript.TestScript, neg bool, args []string) {
	if neg || len(args) != 1 {
		ts.Fatalf("usage: documented PAGE")
	}
	said := ts.Value("printed").(printed)
	var missing []string
	for _, block := range outputs(ts, args[0]) {
		for line := range strings.Lines(block) {
			if line = strings.TrimSpace(line); line != "" && !strings.HasPrefix(line, "$ ") && !said[like(line)] {
				missing = append(missing, line)
			}
		}
	}
	if len(missing) > 0 {
		ts.Fatalf("%s shows what no program has printed:\n%s", args[0], strings.Join(missing, "\n"))
	}
}

// serve starts a server that answers 200, and sets a variable to its port.
func serve(ts *testscript.TestScript, neg bool, args []string) {
	if neg || len(args) < 1 || len(args) > 2 {
		ts.Fatalf("usage: serve VAR [FILE]")
	}
	got := io.Discard
	if len(args) == 2 {
		f, err := os.Create(ts.MkAbs(args[1]))
		ts.Check(err)
		ts.Defer(func() { f.Close() })
		got = f
	}
	s := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if _, err := io.Copy(got, r.Body); err != nil {
			http.Error(w, err.Error(), http.StatusInternalServerError)
		}
	}))
	ts.Defer(s.Close)
	at, err := url.Parse(s.URL)
	ts.Check(err)
	ts.Setenv(args[0], at.Port())
}

// The documented times until a check detects a hang are those that `dewar inspect`
// prints.
func TestDocumentedDetection(t *testing.T) {
	text, err := os.ReadFile("../../docs/writing-tasks.md")
	if err != nil {
		t.Fatal(err)
	}
	_, example, _ := strings.Cut(string(text), "\n## Health checks\n")
	_, example, _ = strings.Cut(example, "\n```yaml\n")
	example, _, _ = strings.Cut(example, "\n```")
	f, err := file.Parse("writing-tasks.md", []byte(example))
	if err != nil {
		t.Fatal(err)
	}
	checked, err := f.Check(nil)
	if err != nil {
		t.Fatal(err)
	}
	var said strings.Builder
	if err := (&app{out: &said}).checks(&checked.Entries[0].Task); err != nil {
		t.Fatal(err)
	}
	if want := outputs(t, "writing-tasks.md")[0]; !strings.Contains(said.String(), want) {
		t.Errorf("the documentation shows\n%s\nand inspect prints\n%s", want, &said)
	}
}
