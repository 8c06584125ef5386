package released

import (
	"fmt"
	"io/fs"
	"os"
	"path"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
)

// markdownCode matches a fenced block or a code span.
var markdownCode = regexp.MustCompile("(?s)```.*?```|`[^`\n]+`")

// codeIn returns the parts of a Markdown text that are set as code, separated by line breaks.
func codeIn(markdown string) string {
	return strings.Join(markdownCode.FindAllString(markdown, -1), "\n")
}

// containsName reports whether text has name, other than as a part of a longer name.
func containsName(text, name string) bool {
	return regexp.MustCompile(`(^|[^\w-])(--)?` + regexp.QuoteMeta(name) + `($|[^\w-])`).MatchString(text)
}

// manualPaths are the files and directories of a release that tell its users what they can rely on.
var manualPaths = []string{"README.md", "SECURITY.md", "docs", "examples", "scheduler/api/v1/openapi.json"}

// manual holds the names that a release shows to its users: the code in its pages, and its other files in full.
type manual string

// readManual reads the manual in the source of a release.
func readManual(source string) (manual, error) {
	files := os.DirFS(source)
	var text strings.Builder
	addFile := func(name string, entry fs.DirEntry, err error) error {
		switch {
		case err != nil:
			return err
		case name == "docs/contributing" || name == "docs/images":
			return fs.SkipDir
		case entry.IsDir():
			return nil
		}
		content, err := fs.ReadFile(files, name)
		if path.Ext(name) == ".md" {
			content = []byte(codeIn(string(content)))
		}
		fmt.Fprintf(&text, "%s\n", content)
		return err
	}
	for _, root := range manualPaths {
		if err := fs.WalkDir(files, root, addFile); err != nil {
			return "", fmt.Errorf("read the release's manual: %w", err)
		}
	}
	return manual(text.String()), nil
}

func (m manual) shows(name string) bool { return containsName(string(m), name) }

// upgradeSteps are the rows of the tables in the changelog's newest entry, without their headers.
type upgradeSteps []string

// Parts of a table.
var (
	tableRule = regexp.MustCompile(`^[-|: ]+$`) // the line below the header
	emptyCell = regexp.MustCompile(`\|\s*\|`)
	lastCell  = regexp.MustCompile(` \| (\\\||[^|])*\|\s*$`)
)

// readUpgradeSteps reads the changelog in the directory tree.
func readUpgradeSteps(tree string) (upgradeSteps, error) {
	changelog, err := os.ReadFile(filepath.Join(tree, "CHANGELOG.md"))
	if err != nil {
		return nil, err
	}
	return parseUpgradeSteps(string(changelog))
}

func parseUpgradeSteps(changelog string) (upgradeSteps, error) {
	_, entries, _ := strings.Cut(changelog, "\n## ")
	newest, _, _ := strings.Cut(entries, "\n## ")
	lines := strings.Split(newest+"\n", "\n")
	var steps upgradeSteps
	for i, line := range lines {
		if !strings.HasPrefix(line, "|") || tableRule.MatchString(line) || tableRule.MatchString(lines[i+1]) {
			continue
		}
		if emptyCell.MatchString(markdownCode.ReplaceAllString(line, "code")) {
			return nil, fmt.Errorf("CHANGELOG.md: this upgrade step has an empty cell: %s", line)
		}
		steps = append(steps, line)
	}
	return steps, nil
}

// mention reports whether a step has name in its code. The last cell does not count, because it names
// what to use instead.
func (s upgradeSteps) mention(name string) bool {
	return slices.ContainsFunc(s, func(row string) bool {
		affected := lastCell.ReplaceAllString(row, "")
		return containsName(codeIn(affected), name)
	})
}

// count returns the number of steps that contain a quotation.
func (s upgradeSteps) count(quotation string) int {
	n := 0
	for _, row := range s {
		if strings.Contains(row, quotation) {
			n++
		}
	}
	return n
}
