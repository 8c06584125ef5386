package config

import (
	"encoding/json"
	"errors"
	"fmt"
	"slices"
	"strings"
	"unicode"

	"github.com/dewarhq/dewar/internal/text"
	"github.com/dewarhq/dewar/task"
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

// Parse parses a settings file. The error lists every invalid line, and the returned File
// contains the valid entries.
func Parse(path, source string) (File, error) {
	lines := text.Lines([]byte(source))
	f := File{Path: path, Text: strings.Join(lines, "\n")}
	var errs []error
	open := -1 // index of the entry whose values may follow on the next lines
	for i, line := range lines {
		line = strings.TrimRight(line, " \t")
		trimmed := strings.TrimLeft(line, " ")
		item, isItem := strings.CutPrefix(trimmed+" ", "- ")
		var err error
		switch {
		case trimmed == "" || trimmed[0] == '#' || line == "---" && len(f.Entries) == 0:
			continue
		case isItem && open >= 0:
			var v string
			if v, err = parseScalar(strings.TrimSpace(item)); err == nil {
				f.Entries[open].Values = append(f.Entries[open].Values, v)
			}
		case isItem || trimmed != line:
			err = errors.New("unexpected list item or indentation: expected \"name: value\"")
		default:
			errs = append(errs, f.checkHasValue(open))
			var e Entry
			e, err = parseEntry(line)
			e.Line = i + 1
			open = -1
			if prev, dup := f.lookup(e.Name); dup && err == nil {
				err = fmt.Errorf("%s is already set on line %d", e.Name, prev.Line)
			}
			if err == nil {
				f.Entries = append(f.Entries, e)
			}
			if err == nil && e.Values == nil {
				open = len(f.Entries) - 1
			}
		}
		if err != nil {
			errs = append(errs, f.errorf(i+1, "%w", err))
		}
	}
	errs = append(errs, f.checkHasValue(open))
	f.Entries = slices.DeleteFunc(f.Entries, func(e Entry) bool { return e.Values == nil })
	return f, errors.Join(errs...)
}

// checkHasValue returns an error if the entry at index open has no value.
func (f File) checkHasValue(open int) error {
	if open < 0 || len(f.Entries[open].Values) > 0 {
		return nil
	}
	e := f.Entries[open]
	return f.errorf(e.Line, `%s has no value: remove the line, or write %s: ""`, e.Name, e.Name)
}

// parseEntry parses a "name: value" line. If the entry has no values, they may follow on
// subsequent lines.
func parseEntry(line string) (Entry, error) {
	name, value, ok := strings.Cut(line+" ", ": ")
	if !ok || name == "" || strings.Trim(name, "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789_-") != "" {
		return Entry{}, fmt.Errorf(`invalid line %s: expected "name: value"`, task.Quote(line))
	}
	value = strings.TrimSpace(value)
	switch {
	case value == "" || value[0] == '#':
		return Entry{Name: name}, nil
	case value[0] == '[':
		values, err := parseList(value)
		return Entry{Name: name, Values: values}, err
	}
	v, err := parseScalar(value)
	return Entry{Name: name, Values: []string{v}}, err
}

// parseList parses a flow sequence such as [a, "b"].
func parseList(text string) ([]string, error) {
	values := []string{}
	for rest := strings.TrimSpace(text[1:]); ; {
		if after, closed := strings.CutPrefix(rest, "]"); closed {
			return values, checkTrailer(after)
		}
		v, after, err := cutValue(rest, ",]")
		if err != nil {
			return nil, err
		}
		values = append(values, v)
		rest = strings.TrimSpace(after)
		if next, more := strings.CutPrefix(rest, ","); more {
			rest = strings.TrimSpace(next)
		} else if !strings.HasPrefix(rest, "]") {
			return nil, errors.New(`invalid list: expected [a, b] on one line, or one "- value" line per item`)
		}
	}
}

// parseScalar parses the only value on a line.
func parseScalar(text string) (string, error) {
	v, after, err := cutValue(text, "")
	return v, errors.Join(err, checkTrailer(after))
}

// checkTrailer returns an error if text, which follows a value, is anything but a comment.
func checkTrailer(text string) error {
	if text != "" && !strings.HasPrefix(strings.TrimLeft(text, " \t"), "#") || strings.HasPrefix(text, "#") {
		return fmt.Errorf("unexpected %s after the value", task.Quote(strings.TrimSpace(text)))
	}
	return nil
}

// cutValue parses the value at the start of text and returns the remainder. An unquoted value
// ends at a comment, the end of text, or any character in delims.
func cutValue(text, delims string) (value, after string, err error) {
	switch {
	case text == "":
		return "", "", errors.New(`missing value: write "" for an empty string`)
	case text[0] == '\'':
		return cutSingleQuoted(text)
	case text[0] == '"':
		return cutDoubleQuoted(text)
	}
	end := len(text)
	if i := strings.Index(text, " #"); i >= 0 {
		end = i
	}
	if i := strings.IndexAny(text[:end], delims); i >= 0 {
		end = i
	}
	value = strings.TrimSpace(text[:end])
	breaksList := delims != "" && strings.ContainsAny(value, "[{}")
	if breaksList || !isPlainString(value) {
		return "", "", fmt.Errorf("%s must be quoted", task.Quote(value))
	}
	return value, text[end:], nil
}

// isPlainString reports whether YAML reads an unquoted value as that text, and not as null or as
// part of its own syntax.
func isPlainString(value string) bool {
	const indicators = "[]{},&*!|>%@`#"
	padded := value + " " // the end of the value acts like a space
	switch {
	case value == "" || value == "~" || strings.EqualFold(value, "null"):
		return false
	case strings.ContainsAny(value[:1], indicators):
		return false
	case strings.HasPrefix(padded, "- "): // an item of a list
		return false
	case strings.HasPrefix(padded, "? ") || strings.Contains(padded, ": "): // a key of a map
		return false
	}
	return !strings.ContainsFunc(value, unicode.IsControl)
}

// cutDoubleQuoted parses a double-quoted string with JSON escapes, which are also valid YAML.
func cutDoubleQuoted(text string) (value, after string, err error) {
	end := 1
	for end < len(text) && text[end] != '"' {
		if text[end] == '\\' {
			end++
		}
		end++
	}
	end = min(end+1, len(text))
	if err := json.Unmarshal([]byte(text[:end]), &value); err != nil {
		return "", "", fmt.Errorf("invalid string %s: missing closing quote or unknown escape", task.Quote(text))
	}
	return value, text[end:], nil
}

// cutSingleQuoted parses a single-quoted string, in which a quote is escaped by doubling it.
func cutSingleQuoted(text string) (value, after string, err error) {
	var b strings.Builder
	for rest := text[1:]; ; {
		part, after, closed := strings.Cut(rest, "'")
		if !closed {
			return "", "", fmt.Errorf("invalid string %s: missing closing quote", task.Quote(text))
		}
		if strings.ContainsFunc(part, unicode.IsControl) {
			return "", "", fmt.Errorf(`%s contains a control character: use double quotes and an escape such as "\t"`, task.Quote(text))
		}
		b.WriteString(part)
		rest, closed = strings.CutPrefix(after, "'")
		if !closed {
			return b.String(), after, nil
		}
		b.WriteByte('\'')
	}
}
