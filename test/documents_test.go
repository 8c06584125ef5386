package test

import (
	"io/fs"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/dewarhq/dewar/internal/release"
	"github.com/dewarhq/dewar/test/support/needs"
	"github.com/dewarhq/dewar/test/support/programs"
)

// pages returns the Markdown files under docs/ and examples/, and at the top of the repository.
func pages(t *testing.T) []string {
	t.Helper()
	top := []string{"../README.md", "../CHANGELOG.md", "../CONTRIBUTING.md", "../SECURITY.md"}
	return slices.Concat(top, findMarkdown(t, "../docs"), findMarkdown(t, "../examples"))
}

// isExamplePage reports whether a page is the README of a directory in examples/.
func isExamplePage(path string) bool {
	return strings.HasPrefix(path, "../examples/")
}

// pageName returns the name of a page's file or, for the README of an example, of its directory.
func pageName(path string) string {
	if isExamplePage(path) {
		path = filepath.Dir(path)
	}
	return filepath.Base(path)
}

// findMarkdown returns the Markdown files below a directory.
func findMarkdown(t *testing.T, dir string) []string {
	t.Helper()
	var found []string
	err := filepath.WalkDir(dir, func(path string, _ fs.DirEntry, err error) error {
		if filepath.Ext(path) == ".md" {
			found = append(found, path)
		}
		return err
	})
	if err != nil {
		t.Fatal(err)
	}
	return found
}

var (
	link      = regexp.MustCompile(`(?:\]\(|(?:src|srcset|href)=")([^)#":]*)(#[^)"]*)?[)"]`)
	heading   = regexp.MustCompile(`(?m)^#+ (.*)$`)
	fence     = regexp.MustCompile("(?ms)^```.*?^```$")
	notInLink = regexp.MustCompile(`[^\p{L}\p{N}_ -]`)
)

// TestLinks checks the links between the documents, including those to headings.
func TestLinks(t *testing.T) {
	needs.AnyUser(t)
	for _, page := range pages(t) {
		checkLinks(t, page)
	}
}

// TestPackagedLinks checks the links in the packages, which have only a part of the documents.
func TestPackagedLinks(t *testing.T) {
	needs.AnyUser(t)
	dir := t.TempDir()
	if output, err := exec.Command("../packaging/manual.sh", dir).CombinedOutput(); err != nil {
		t.Fatalf("manual.sh: %v\n%s", err, output)
	}
	packaged := findMarkdown(t, dir)
	for _, name := range []string{"CHANGELOG.md", "docs/README.md", "examples/backup/README.md"} {
		if !slices.Contains(packaged, filepath.Join(dir, name)) {
			t.Errorf("the packages lack %s", name)
		}
	}
	for _, page := range packaged {
		checkLinks(t, page)
	}
}

// checkLinks checks that the files and headings that a page links to exist.
func checkLinks(t *testing.T, page string) {
	t.Helper()
	for _, found := range link.FindAllStringSubmatch(fence.ReplaceAllString(text(t, page), ""), -1) {
		target := page
		if found[1] != "" {
			target = filepath.Join(filepath.Dir(page), found[1])
		}
		if !exists(target) {
			t.Errorf("%s links to %s, which does not exist", page, found[1])
		} else if found[2] != "" && !hasHeading(t, target, found[2][1:]) {
			t.Errorf("%s links to %s%s: no such heading", page, found[1], found[2])
		}
	}
}

// TestChangelogHasEveryRelease checks that the changelog begins with the tree's version, and has
// an entry for each earlier release.
func TestChangelogHasEveryRelease(t *testing.T) {
	needs.AnyUser(t)
	entries := regexp.MustCompile(`(?m)^## (.*)$`).FindAllStringSubmatch(text(t, "../CHANGELOG.md"), -1)
	if len(entries) < len(programs.Releases) {
		t.Fatalf("CHANGELOG.md has %d entries for %d releases", len(entries), len(programs.Releases))
	}
	if newest, want := entries[0][1], strings.TrimSuffix(release.Number, ".0"); newest != want {
		t.Errorf("CHANGELOG.md begins with %s, want %s", newest, want)
	}
}

// hasHeading reports whether a page has a heading with this name, in the form that
// GitHub uses in links.
func hasHeading(t *testing.T, page, name string) bool {
	for _, h := range heading.FindAllStringSubmatch(fence.ReplaceAllString(text(t, page), ""), -1) {
		if strings.ReplaceAll(notInLink.ReplaceAllString(strings.ToLower(h[1]), ""), " ", "-") == name {
			return true
		}
	}
	return false
}

var (
	yamlBlock = regexp.MustCompile("(?ms)(?:`([\\w-]+\\.yaml)`:\n\n)?^```yaml\n(.*?)^```$")
	shBlock   = regexp.MustCompile("(?ms)^```sh\n.*?^```$")
	// auroraSpelling matches what only the pages about Aurora should teach.
	auroraSpelling = regexp.MustCompile(`thermos\.ports|mesos\.instance|\b(daemon: true|endpoint: /|order: \[)|dewar job create`)
)

// TestEveryExampleRuns checks that each task and job file in Start, Guides and examples/ is either
// marked, or used by a command that a test runs. It also keeps these pages in one dialect.
func TestEveryExampleRuns(t *testing.T) {
	// The tests in test/scheduler and test/cluster run the sh blocks of these pages.
	followed := []string{"first-cluster.md", "stateful-services.md", "deployments.md", "backup"}
	for _, path := range pages(t) {
		dir := filepath.Base(filepath.Dir(path))
		if dir != "start" && dir != "guides" && path != "../README.md" && !isExamplePage(path) {
			continue
		}
		page := text(t, path)
		if spelling := auroraSpelling.FindString(page); spelling != "" {
			t.Errorf("%s uses Aurora's spelling %q", path, spelling)
		}
		blocks := runnableBlock.FindAllString(page, -1)
		if slices.Contains(followed, pageName(path)) {
			blocks = append(blocks, shBlock.FindAllString(page, -1)...)
		}
		commands := strings.Join(blocks, "\n")
		for _, m := range yamlBlock.FindAllStringSubmatch(page, -1) {
			name, file := m[1], m[2]
			if !strings.Contains(file, "processes:") || strings.HasPrefix(file, "# Fragment") || strings.HasPrefix(file, "# Requires ") {
				continue
			}
			run := regexp.MustCompile(`dewar (run|deploy|job run|job update) (.* )?` + regexp.QuoteMeta(name))
			if name == "" || !run.MatchString(commands) {
				t.Errorf("%s: no test runs this file, and it starts with neither \"# Fragment\" nor \"# Requires\":\n%s", path, file)
			}
		}
	}
}

var (
	codeSpan = regexp.MustCompile("(?m)`([^`\n]+)`|^ {4}(\\S.*)$|^(?:\\$ )?((?:sudo |bin/)*dewar .*)$")
	flagName = regexp.MustCompile(`^--?[a-z][a-z-]*`)
)

// TestCommandsExist checks that every Dewar command and flag in the documents exists.
func TestCommandsExist(t *testing.T) {
	needs.AnyUser(t)
	help, checked := map[string]string{}, 0
	for _, page := range pages(t) {
		for _, span := range codeSpan.FindAllStringSubmatch(text(t, page), -1) {
			for _, line := range regexp.MustCompile(`\|\||&&|[|;#>]`).Split(span[1]+span[2]+span[3], -1) {
				words := strings.Fields(strings.TrimPrefix(strings.TrimSpace(line), "sudo "))
				if len(words) < 2 || !isUserProgram(filepath.Base(words[0])) {
					continue
				}
				checked++
				if problem := findUnknownWord(t, help, filepath.Base(words[0]), words[1:]); problem != "" {
					t.Errorf("%s mentions `%s`: %s", page, strings.TrimSpace(line), problem)
				}
			}
		}
	}
	if checked < 100 {
		t.Errorf("found only %d commands", checked)
	}
}

// isUserProgram reports whether users run the program directly.
func isUserProgram(program string) bool {
	return program == "dewar" || program == "dewar-scheduler" || program == "dewar-observer" || program == "dewar-executor" || program == "dewar-local"
}

// findUnknownWord describes the first command or flag that the program does not know,
// if there is one. help caches the help texts.
func findUnknownWord(t *testing.T, help map[string]string, program string, words []string) string {
	command, inCommand := program, true
	for _, word := range words {
		switch flag := flagName.FindString(word); {
		case word == "--":
			return ""
		case flag != "" && !regexp.MustCompile(`(^|[ ,(])`+regexp.QuoteMeta(flag)+`\b`).MatchString(helpText(t, help, command)):
			return command + " has no " + flag
		case flag != "" || !inCommand:
		case strings.Contains(helpText(t, help, command), "\n  "+command+" [command]\n") && regexp.MustCompile(`^[a-z-]+$`).MatchString(word):
			if helpText(t, help, command+" "+word) == helpText(t, help, command) { // the list in the help omits aliases
				return command + " has no " + word
			}
			command += " " + word
		default:
			inCommand = false
		}
	}
	return ""
}

func helpText(t *testing.T, cache map[string]string, command string) string {
	if cache[command] == "" {
		words := strings.Fields(command)
		cmd := exec.Command(programs.Path(t, words[0]), append(words[1:], "--help")...)
		cmd.Env = os.Environ()
		output, err := cmd.CombinedOutput()
		if err != nil {
			t.Fatalf("%s --help: %v\n%s", command, err, output)
		}
		cache[command] = string(output)
	}
	return cache[command]
}
