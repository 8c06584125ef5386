package main

import (
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"time"

	"github.com/cpuguy83/go-md2man/v2/md2man"

	"github.com/dewarhq/dewar/program/config/manual"
)

const settingsSyntax = `Each line has a name and a value, and # starts a comment. Quote values that contain anything
other than letters, digits, dots, colons, slashes and dashes. Write a list in brackets, or
with one line per value:

    name: value
    name: [value, "*"]
    name:
      - value

Command-line flags override the environment (DEWAR_NAME for name), which overrides the
file. Errors include the line number.`

// renderPage returns a page of section 5, generated from Markdown.
func renderPage(name, short, synopsis, text string, date time.Time) string {
	return string(md2man.Render(fmt.Appendf(nil, "%% \"%s\" \"5\" \"%s\" \"Dewar\" \"Dewar\"\n# NAME\n%s \\- %s\n\n# SYNOPSIS\n**%s**\n\n# DESCRIPTION\n%s\n",
		strings.ToUpper(name), date.Format("Jan 2006"), name, short, synopsis, text)))
}

// formatEntry returns a term and its meaning.
func formatEntry(word, meaning string) string { return fmt.Sprintf("\n**%s**\n\t%s\n", word, meaning) }

// settingsPage returns the page about the program's file in /etc/dewar.
func (p program) settingsPage(c manual.Command, date time.Time) string {
	var b strings.Builder
	b.WriteString(settingsSyntax + "\n\n# SETTINGS\n")
	forEachSetting(c, func(section string) { fmt.Fprintf(&b, "\n## %s\n", section) }, func(o manual.Option) {
		b.WriteString(formatEntry(o.Name+": "+formatDefault(o), describeOption(o)))
	})
	fmt.Fprintf(&b, "\n# SEE ALSO\n%s(%s)\n", p.name, p.section)
	return renderPage(p.name+".yaml", "settings file for "+p.name, "/etc/dewar/"+p.settingsFile, b.String(), date)
}

var (
	fieldItem   = regexp.MustCompile("^- `([^`]+)` (\\(.*?\\)): (.*)$")
	sectionLink = regexp.MustCompile(`\[([^]]*)\]\([^)#]*#[^)]*\)`)
)

// readFieldReference returns the manual's lists of task and job fields. root is the root
// of the source tree.
func readFieldReference(root string) (string, error) {
	var b strings.Builder
	for _, name := range []string{"task-file.md", "job-file.md"} {
		page, err := os.ReadFile(filepath.Join(root, "docs/reference", name))
		if err != nil {
			return "", err
		}
		b.Write(page)
	}
	return b.String(), nil
}

// taskFilePage converts the result of readFieldReference to a man page.
func taskFilePage(document string, date time.Time) string {
	var b strings.Builder
	b.WriteString("Task and job files are written in YAML or JSON. dewar validate reports all errors in a file,\nand dewar schema prints the JSON Schema. Durations are seconds or strings (250ms, 2m, 1h30m).\nSizes are bytes or strings (512KB, 128MB, powers of 1024).\n")
	inSection := false
	for line := range strings.Lines(sectionLink.ReplaceAllString(document, "$1")) {
		line = strings.TrimSpace(line)
		switch m := fieldItem.FindStringSubmatch(line); {
		case strings.HasPrefix(line, "## "):
			inSection = true
			fmt.Fprintf(&b, "\n# %s\n", strings.ToUpper(line[3:]))
		case strings.HasPrefix(line, "<!--"): // the next page begins
			inSection = false
		case m != nil:
			b.WriteString(formatEntry(m[1], m[2]+" "+m[3]))
		case inSection && line != "":
			b.WriteString("\n" + line + "\n")
		}
	}
	b.WriteString("\n# SEE ALSO\ndewar-run(1), dewar-validate(1), dewar-schema(1), dewar-job(1)\n")
	return renderPage("dewar-file", "task and job file format", "dewar run FILE", b.String(), date)
}
