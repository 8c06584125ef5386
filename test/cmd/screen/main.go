// Command screen generates the picture in the README: a terminal that shows how a
// cluster on this machine recovers from a lost agent, a failed update and a database outage.
//
//	make && go run ./test/cmd/screen docs/images/local.svg
//
// It needs tmux.
package main

import (
	"errors"
	"fmt"
	"html"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"time"

	"github.com/dewarhq/dewar/test/support/wait"
)

const (
	columns, lines = 108, 32
	width, height  = 8.4, 19            // of a character, in pixels
	doneMessage    = "Next, in another" // part of the demo's last message
)

func main() {
	if len(os.Args) != 2 {
		fmt.Fprintln(os.Stderr, "usage: go run ./test/cmd/screen FILE.svg")
		os.Exit(100)
	}
	if err := draw(os.Args[1]); err != nil {
		fmt.Fprintln(os.Stderr, "screen:", err)
		os.Exit(111)
	}
}

func draw(file string) (err error) {
	dir, err := os.MkdirTemp("", "screen-")
	if err != nil {
		return err
	}
	defer func() { err = errors.Join(err, os.RemoveAll(dir)) }()
	tmux := func(args ...string) (string, error) {
		out, err := exec.Command("tmux", append([]string{"-S", filepath.Join(dir, "tmux"), "-f", "/dev/null"}, args...)...).CombinedOutput()
		if err != nil {
			return "", fmt.Errorf("tmux %s: %w: %s", args[0], err, out)
		}
		return string(out), nil
	}
	if _, err := tmux("new-session", "-d", "-x", fmt.Sprint(columns), "-y", fmt.Sprint(lines), "bin/dewar local --demo --dir "+dir+"/cluster examples/jobs.yaml"); err != nil {
		return err
	}
	var screen string
	done := wait.Poll(3*time.Minute, func() bool {
		screen, err = tmux("capture-pane", "-p", "-e")
		return err != nil || strings.Contains(screen, doneMessage)
	})
	if err != nil {
		return err
	}
	if !done {
		_, err = tmux("kill-server")
		return errors.Join(fmt.Errorf("the demo did not finish within 3 minutes:\n%s", screen), err)
	}
	screen = strings.ReplaceAll(screen, dir+"/cluster", "/tmp/dewar-local")
	_, err = tmux("send-keys", "q")
	return errors.Join(err, waitForExit(tmux), os.WriteFile(file, []byte(renderSVG(screen)), 0o644))
}

// waitForExit waits until the cluster, and with it tmux, has exited.
func waitForExit(tmux func(...string) (string, error)) error {
	exited := wait.Poll(wait.DefaultTimeout, func() bool {
		_, err := tmux("has-session")
		return err != nil
	})
	if !exited {
		return errors.New("the cluster did not exit")
	}
	return nil
}

const svgHeader = `<svg xmlns="http://www.w3.org/2000/svg" viewBox="0 0 %g %d" role="img" aria-label="A terminal: the demo of dewar local after its three incidents">
<style>
rect { fill: #f6f8fa; stroke: #d0d7de }
text { font: 14px ui-monospace, SFMono-Regular, Menlo, Consolas, "DejaVu Sans Mono", monospace; fill: #1f2328; white-space: pre }
.b { font-weight: 700 } .d { fill: #6e7781 }
.c31 { fill: #cf222e } .c32 { fill: #1a7f37 } .c33 { fill: #9a6700 } .c34 { fill: #0969da } .c35 { fill: #8250df } .c36 { fill: #1b7c83 }
@media (prefers-color-scheme: dark) {
rect { fill: #161b22; stroke: #30363d } text { fill: #e6edf3 } .d { fill: #8b949e }
.c31 { fill: #ff7b72 } .c32 { fill: #3fb950 } .c33 { fill: #d29922 } .c34 { fill: #58a6ff } .c35 { fill: #bc8cff } .c36 { fill: #39c5cf }
}
</style>
<rect x="0.5" y="0.5" width="%g" height="%d" rx="6"/>
`

var sgrPattern = regexp.MustCompile("\x1b\\[([0-9;]*)m")

// renderSVG converts terminal output, with its escape sequences for bold, dim and colors, to an
// SVG that is readable on light and dark pages.
func renderSVG(screen string) string {
	rows := strings.Split(strings.TrimRight(screen, "\n"), "\n")
	w, h := columns*width+24, len(rows)*height+20
	var b strings.Builder
	fmt.Fprintf(&b, svgHeader, w, h, w-1, h-1)
	classes := map[string]bool{}
	for i, row := range rows {
		column, offset := 0, 0
		for _, m := range append(sgrPattern.FindAllStringSubmatchIndex(row, -1), []int{len(row), len(row), len(row), len(row)}) {
			column += writeSpan(&b, row[offset:m[0]], column, i, classes)
			if m[0] == len(row) {
				break // the style continues in the next row
			}
			for code := range strings.SplitSeq(row[m[2]:m[3]], ";") {
				applySGR(classes, code)
			}
			offset = m[1]
		}
	}
	return b.String() + "</svg>\n"
}

// writeSpan writes a part of a row in one style and returns its width in columns.
func writeSpan(b *strings.Builder, text string, column, row int, classes map[string]bool) int {
	n := len([]rune(text))
	if strings.TrimSpace(text) == "" {
		return n
	}
	var class []string
	for _, name := range []string{"b", "d", "c31", "c32", "c33", "c34", "c35", "c36"} {
		if classes[name] {
			class = append(class, name)
		}
	}
	fmt.Fprintf(b, `<text x="%.1f" y="%d" textLength="%.1f" class="%s">%s</text>`+"\n",
		12+float64(column)*width, 24+row*height, float64(n)*width, strings.Join(class, " "), html.EscapeString(text))
	return n
}

func applySGR(classes map[string]bool, code string) {
	switch {
	case code == "0" || code == "":
		clear(classes)
	case code == "1":
		classes["b"] = true
	case code == "2":
		classes["d"] = true
	case code == "22":
		delete(classes, "b")
		delete(classes, "d")
	case len(code) == 2 && code[0] == '3':
		for n := range 10 {
			delete(classes, fmt.Sprintf("c3%d", n))
		}
		classes["c"+code] = true
	}
}
