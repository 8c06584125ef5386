package config

import (
	"errors"
	"fmt"
	"slices"
	"strings"

	"go.yaml.in/yaml/v4"

	"github.com/dewarhq/dewar/internal/text"
	"github.com/dewarhq/dewar/task/yamltext"
)

// File is a parsed settings file, with its entries in source order.
type File struct {
	Path    string // for error messages
	Text    string // in UTF-8, with LF line ends
	Entries []Entry
}

// Entry is one name with its values.
type Entry struct {
	Line   int // 1-based
	Name   string
	Values []string // a single value unless the entry is a list
}

func (f File) lookup(name string) (Entry, bool) {
	i := slices.IndexFunc(f.Entries, func(e Entry) bool { return e.Name == name })
	if i < 0 {
		return Entry{}, false
	}
	return f.Entries[i], true
}

// Value returns the value of a single-valued entry, or "" if there is none.
func (f File) Value(name string) string {
	if e, _ := f.lookup(name); len(e.Values) == 1 {
		return e.Values[0]
	}
	return ""
}

func (f File) errorf(line int, format string, args ...any) error {
	return fmt.Errorf("%s:%d: %w", f.Path, line, fmt.Errorf(format, args...))
}

// Parse parses a settings file. If it is valid YAML, the error lists every invalid entry, and the
// returned File contains the valid ones. Otherwise the error is the first one in the syntax.
func Parse(path, source string) (File, error) {
	decoded, err := text.Decode([]byte(source))
	f := File{Path: path, Text: decoded}
	if err != nil {
		return f, fmt.Errorf("%s: %w", path, err)
	}
	top, second, syntax := yamltext.Parse(f.Text)
	switch {
	case syntax != nil:
		return f, f.errorf(syntax.Line, "%s", syntax.Message)
	case top == nil:
		return f, nil
	case top.Kind != yaml.MappingNode:
		return f, f.errorf(top.Line, `expected "name: value", with a space after the colon`)
	case second != nil:
		return f, f.errorf(second.Line, "multiple YAML documents are not supported: remove the --- above this line")
	}
	lines := strings.Split(f.Text, "\n")
	var errs []error
	for pair := range slices.Chunk(top.Content, 2) {
		e, err := newEntry(pair[0], pair[1], lines)
		if previous, duplicate := f.lookup(e.Name); duplicate {
			err = fmt.Errorf("%s is already set on line %d", e.Name, previous.Line)
		}
		if err != nil {
			errs = append(errs, f.errorf(e.Line, "%w", err))
			continue
		}
		f.Entries = append(f.Entries, e)
	}
	return f, errors.Join(errs...)
}

// newEntry converts a key and its value, which is a scalar or a list of scalars. lines is the whole
// file. The Line and Name of the result are set even with an error.
func newEntry(key, value *yaml.Node, lines []string) (Entry, error) {
	e := Entry{Line: key.Line, Name: key.Value}
	if key.Kind != yaml.ScalarNode {
		return e, errors.New(`expected "name: value"`)
	}
	items := []*yaml.Node{value}
	if value.Kind == yaml.SequenceNode {
		items = value.Content
	}
	for _, item := range items {
		switch {
		case yamltext.IsNull(item):
			return e, fmt.Errorf(`%s has no value: remove the line, or write %[1]s: ""`, e.Name)
		case item.Kind != yaml.ScalarNode, yamltext.HasTag(item):
			return e, fmt.Errorf("the value of %s must be quoted", e.Name)
		case hasSwallowedItem(item, lines):
			return e, fmt.Errorf("an item of %s continues the value on line %d: align the dashes of the list, or quote the value", e.Name, item.Line)
		}
		e.Values = append(e.Values, item.Value)
	}
	return e, nil
}

// hasSwallowedItem reports whether an unquoted value continues on a line that looks like a list
// item. That is what YAML makes of an item that is indented too far.
func hasSwallowedItem(n *yaml.Node, lines []string) bool {
	firstLine := lines[min(n.Line, len(lines))-1]
	return yamltext.IsPlain(n) && strings.Contains(n.Value, "- ") && !strings.Contains(firstLine, n.Value)
}
