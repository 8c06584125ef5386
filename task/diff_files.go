package task

import (
	"fmt"
	"strings"

	"github.com/dewarhq/dewar/internal/text"
	"github.com/dewarhq/dewar/task/sourceurl"
)

// addFileFields replaces the lists of files and artifacts in the JSON object of t by one field for
// each item. Files are keyed by path.
func addFileFields(m map[string]any, t Task) {
	files, _ := m["files"].([]any)
	for i, f := range files {
		if fields, ok := f.(map[string]any); ok {
			fields["content"] = fileContent(t.Files[i].Content)
		}
		m["files["+t.Files[i].Path+"]"] = f
	}
	artifacts, _ := m["artifacts"].([]any)
	for i, a := range artifacts {
		source, isLocal := sourceurl.Path(t.Artifacts[i].URL)
		if fields, ok := a.(map[string]any); ok && isLocal {
			fields["source"] = source
			delete(fields, "url")
		}
		m[fmt.Sprintf("artifacts[%d]", i)] = a
	}
	delete(m, "files")
	delete(m, "artifacts")
}

// fileContent is a text that is compared line by line.
type fileContent string

// contents adds one line for each line of a file that was changed, added or removed.
func (d *diff) contents(path string, before, after fileContent) {
	const maxChanges = 20
	const maxSkipped = 100
	a, b := strings.SplitAfter(string(before), "\n"), strings.SplitAfter(string(after), "\n")
	for line, changes := 1, 0; len(a) > 0 || len(b) > 0; {
		removed, added := text.NextCommonLine(a, b, maxSkipped)
		for i := range max(removed, added) {
			if changes == maxChanges {
				d.found = append(d.found, Difference{Field: path})
				return
			}
			changes++
			d.values(fmt.Sprintf("%s, line %d", path, line+min(i, added)), lineAt(a[:removed], i), lineAt(b[:added], i))
		}
		a, b = a[min(removed+1, len(a)):], b[min(added+1, len(b)):]
		line += added + 1
	}
}

// lineAt returns lines[i], or nil if there is no such line.
func lineAt(lines []string, i int) any {
	if i >= len(lines) || lines[i] == "" {
		return nil
	}
	return lines[i]
}
