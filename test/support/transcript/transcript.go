// Package transcript supports golden tests of state machines. Files in testdata contain a
// machine's inputs and outputs, so that a change in behavior can be reviewed as a diff. Each
// machine lists its commands in testdata/README.md; see NewLanguage. With -rewrite the files are
// updated instead of compared.
package transcript

import (
	"flag"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"
)

// Rewrite is the -rewrite flag.
var Rewrite = flag.Bool("rewrite", false, "update golden files and generated pages")

// Run compares each testdata/*.txt with what play returns for it: the same text with the
// current outputs. It fails if there are fewer than minFiles files.
func Run(t *testing.T, minFiles int, play func(t *testing.T, text string) string) {
	t.Helper()
	files, err := filepath.Glob("testdata/*.txt")
	if err != nil || len(files) < minFiles {
		t.Fatalf("found %d transcripts, %v", len(files), err)
	}
	for _, file := range files {
		t.Run(strings.TrimSuffix(filepath.Base(file), ".txt"), func(t *testing.T) {
			text, err := os.ReadFile(file)
			if err != nil {
				t.Fatal(err)
			}
			Compare(t, file, string(text), play(t, string(text)))
		})
	}
}

// Compare fails t if got differs from want, the contents of file. With -rewrite it writes got
// to the file instead.
func Compare(t *testing.T, file, want, got string) {
	t.Helper()
	if *Rewrite {
		if err := os.WriteFile(file, []byte(got), 0o666); err != nil {
			t.Fatal(err)
		}
	} else if diff := cmp.Diff(want, got); diff != "" {
		t.Errorf("%s differs (-want +got):\n%s", file, diff)
	}
}

// Blocks returns text with its outputs replaced by those of run. The text consists of blocks:
// commands, one per line, then "----" and the output up to an empty line. Lines that start with
// # are comments. Blocks panics if commands follow the last output, because they would never run.
func Blocks(text string, run func(commands []string) string) string {
	var out strings.Builder
	var block []string
	inOutput := false
	for line := range strings.Lines(text) {
		line = strings.TrimSuffix(line, "\n")
		switch {
		case inOutput && line != "":
		case inOutput, strings.HasPrefix(line, "#"), line == "":
			inOutput = false
			out.WriteString(line + "\n")
		case line == "----":
			inOutput = true
			out.WriteString("----\n" + run(block))
			block = nil
		default:
			block = append(block, line)
			out.WriteString(line + "\n")
		}
	}
	if len(block) > 0 {
		panic(fmt.Sprintf(`command %q has no expected output: add a line "----" after it`, block[len(block)-1]))
	}
	return out.String()
}
