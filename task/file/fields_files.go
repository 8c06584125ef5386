package file

import (
	"errors"
	"fmt"
	"strings"
	"syscall"
	"unicode/utf8"

	"github.com/dewarhq/dewar/task"
)

// fileSpec is an item of files. Its content is decoded last, because it depends on template.
type fileSpec struct {
	task.File
	source string
}

var fileMode = scalarKind("a mode",
	schema{"anyOf": []any{schema{"type": "integer", "minimum": 0, "maximum": 777}, patternSchema(`^(0o)?0*[0-7]{1,3}$`)}},
	task.ParseFileMode)

// verbatim is a string whose templates are not expanded.
var verbatim = kind[string]{
	decode: func(d *decoder, n *node, to *string) {
		if n.kind != scalar {
			d.fail(n.pos, "%s must be a string, not %s", d.subject(), n.kind)
		} else if d.spend(n, 1, len(n.text)) {
			*to = n.text
		}
	},
	schema: text.schema,
}

var files = structure[fileSpec]{
	name:     "a sandbox file",
	label:    "an item of files",
	doc:      "A text file that is written before the first process starts. Without content or source, it is empty.",
	defaults: zero[fileSpec],
	rows: []row[fileSpec]{
		field("path", text, func(f *fileSpec) *string { return &f.Path }, "Path relative to the sandbox. In a task with an image or a rootfs, an absolute path is mounted there read-only.").require(),
		field("content", verbatim, func(f *fileSpec) *string { return &f.Content }, "Text of the file."),
		alternativeTo("content", field("source", envPath, func(f *fileSpec) *string { return &f.source }, "Local file to read the content from, relative to the task file. Only the dewar command reads it; the API rejects it.")),
		field("mode", optional(fileMode), func(f *fileSpec) **task.FileMode { return &f.Mode }, "Permissions of the file. Default: 0644."),
		field("template", optional(boolean), func(f *fileSpec) **bool { return &f.Template }, "false: do not expand templates in the content. Default: true."),
	},
}

var fileFields = files.kind()

var fileKind = kind[task.File]{
	decode: func(d *decoder, n *node, to *task.File) {
		var f fileSpec
		failures := d.failures
		fileFields.decode(d, n, &f)
		if d.failures == failures && !d.stopped() {
			f.decodeContent(d, n)
		}
		*to = f.File
	},
	schema: files.schema,
}

// fileContent is the decoded content of an item of files.
type fileContent struct {
	field  *node  // the value of content or source
	text   *node  // the text in which templates are expanded; nil with template: false
	source string // path of the source, if there is one
}

// decodeContent reads the file's source, if it has one, and expands the templates in its content.
func (f *fileSpec) decodeContent(d *decoder, n *node) {
	var c fileContent
	name := "content"
	if n.field("source") != nil {
		name, c.source = "source", f.source
	}
	if n.field(name) == nil {
		return
	}
	c.field = n.field(name).value
	d.descend(name, func() {
		if name == "source" && !f.readSource(d, c.field) {
			return
		}
		if f.Template == nil || *f.Template {
			f.Template = nil
			content := *c.field
			if name == "source" {
				content = node{kind: scalar, pos: c.field.pos, text: f.Content}
			}
			c.text = &content
			d.fileContents[c.text] = c
			f.Content, _ = d.text(c.text, "a string")
		}
		d.fileContents[n] = c
	})
}

// readSource sets the content from the source, and reports whether it did.
func (f *fileSpec) readSource(d *decoder, n *node) bool {
	if d.readFile == nil {
		if !d.mode.onlyChecks() {
			d.fail(n.pos, "source: cannot read %s in this context: put its text in content", task.Quote(f.source))
		}
		return false
	}
	if f.source == "" {
		if n.text == "" || d.mode == bindMode { // otherwise a launch binds it
			d.fail(n.pos, "source must not be empty")
		}
		return false
	}
	path := d.resolvePath(f.source)
	switch data, err := d.readFile(path); {
	case errors.Is(err, syscall.EISDIR):
		d.fail(n.pos, "source: %s is a directory: list its files, or ship an archive of it in artifacts", path)
	case err != nil:
		d.fail(n.pos, "source: %s", err)
	case len(data) > task.MaxFilesSize:
		d.fail(n.pos, "source: %s is too large (limit %d KiB); ship it as an artifact", path, task.MaxFilesSize>>10)
	case !utf8.Valid(data):
		d.fail(n.pos, "source: %s is not valid UTF-8: convert it, or ship it as an artifact", path)
	default:
		f.Content = string(data)
		return d.spend(n, 0, len(data))
	}
	return false
}

// templateHint returns what to append to an error about the template at an offset in n, if n is
// the content of a file.
func (d *decoder) templateHint(n *node, offset int) string {
	c := d.fileContents[n]
	switch {
	case c.text != n:
		return ""
	case c.source == "":
		return " (template: false copies the content unchanged)"
	}
	return fmt.Sprintf(" (line %d of %s; template: false copies the file unchanged)", 1+strings.Count(n.text[:offset], "\n"), c.source)
}
