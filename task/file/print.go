package file

import (
	"encoding/json"
	"math"
	"regexp"
	"strings"
	"unicode"

	safetext "github.com/dewarhq/dewar/internal/text"
	"github.com/dewarhq/dewar/task"
)

// YAML returns the file as YAML, with a comment for each field that ParseAurora dropped.
// Templates are not expanded.
func (f *File) YAML() string {
	p := &printer{notes: make(map[*node][]string)}
	for _, n := range f.notes {
		p.notes[n.parent] = append(p.notes[n.parent], n.message)
	}
	if f.values != nil {
		p.block(singleFieldMap(f.values.pos, valuesField, f.values.value), 0)
	}
	p.block(f.top, 0)
	return p.String()
}

// JobYAML returns a job file with one job. No limits apply, so it can display any stored job.
func JobYAML(j task.Job) (string, error) {
	text, err := json.Marshal(map[string][]task.Job{"jobs": {j}})
	if err != nil {
		return "", err
	}
	top, errs, _ := fromJSON(string(text), limits{values: math.MaxInt, bytes: math.MaxInt})
	f := &File{Name: "job", top: top}
	if len(errs) > 0 {
		return "", f.fileError(errs)
	}
	return f.YAML(), nil
}

type printer struct {
	strings.Builder
	notes map[*node][]string
}

func (p *printer) line(indent int, text string) {
	p.WriteString(strings.Repeat("  ", indent) + text + "\n")
}

// maxFlowWidth is the maximum length of a map or list that is written on one line.
const maxFlowWidth = 90

// writeNotes writes the comments that precede a value.
func (p *printer) writeNotes(n *node, indent int) {
	for _, note := range p.notes[n] {
		p.line(indent, "# "+safetext.Printable(note))
	}
}

// block writes a map or a list in block style.
func (p *printer) block(n *node, indent int) {
	for _, m := range n.fields {
		p.writeNotes(m.value, indent)
		p.value(quoteYAML(m.key)+":", m.value, indent)
	}
	for _, item := range n.items {
		p.writeNotes(item, indent)
		if _, short := p.flow(item); short || item.kind == scalar {
			p.value("-", item, indent)
			continue
		}
		inner := printer{notes: p.notes}
		inner.block(item, indent+1)
		p.WriteString(strings.Repeat("  ", indent) + "- " + inner.String()[2*(indent+1):])
	}
}

// value writes a value after its key or dash.
func (p *printer) value(intro string, n *node, indent int) {
	text, short := p.flow(n)
	switch {
	case short:
		p.line(indent, intro+" "+text)
	case n.kind == scalar:
		p.line(indent, intro+" "+literalBlock(n.text, indent+1))
	default:
		p.line(indent, intro)
		p.block(n, indent+1)
	}
}

// flow returns a value in flow style, and reports whether it is short enough and free of notes.
func (p *printer) flow(n *node) (text string, short bool) {
	var parts []string
	width := 0
	add := func(key string, value *node) bool {
		if width > maxFlowWidth || len(value.text) > maxFlowWidth {
			return false
		}
		text, short := p.flow(value)
		parts = append(parts, key+text)
		width += len(key) + len(text)
		return short && len(p.notes[value]) == 0
	}
	for _, m := range n.fields {
		if !add(quoteYAML(m.key)+": ", m.value) {
			return "", false
		}
	}
	for _, item := range n.items {
		if !add("", item) {
			return "", false
		}
	}
	switch text = strings.Join(parts, ", "); n.kind {
	case object:
		text = "{" + text + "}"
	case list:
		text = "[" + text + "]"
	case null:
		return "null", true
	default:
		return quoteYAML(n.text), !useBlockScalar(n.text)
	}
	return text, len(text) <= maxFlowWidth
}

// plainScalarRE matches strings that need no quotes in YAML, including in flow style.
var plainScalarRE = regexp.MustCompile(`^[A-Za-z0-9/.$_-]([A-Za-z0-9/.$_=+@%^*()<>;~ -]*[A-Za-z0-9/.$_=+@%^*()<>;~-])?$`)

func quoteYAML(s string) string {
	if plainScalarRE.MatchString(s) && !strings.HasPrefix(s, "- ") && !strings.HasPrefix(s, "---") && s != "-" && !strings.EqualFold(s, "null") {
		return s
	}
	var out strings.Builder
	e := json.NewEncoder(&out)
	e.SetEscapeHTML(false)
	_ = e.Encode(s) // encoding a string cannot fail
	return safetext.EscapeJSON(strings.TrimSpace(out.String()))
}

// useBlockScalar reports whether text should be written as a block scalar. It excludes strings
// that the YAML library would not read back unchanged.
func useBlockScalar(text string) bool {
	for line := range strings.SplitSeq(text, "\n") {
		if line != "" && strings.TrimSpace(line) == "" {
			return false
		}
	}
	return strings.Contains(strings.TrimRight(text, "\n"), "\n") && !strings.HasPrefix(strings.TrimLeft(text, "\n"), "\t") &&
		!strings.ContainsFunc(text, func(r rune) bool { return r != '\n' && r != '\t' && !unicode.IsGraphic(r) })
}

// literalBlock returns text as a literal block scalar, with the indentation and chomping
// indicators that preserve its white space.
func literalBlock(text string, indent int) string {
	header := "|"
	if first := strings.TrimLeft(text, "\n"); strings.HasPrefix(first, " ") || first != text {
		header += "2"
	}
	body := strings.TrimRight(text, "\n")
	switch len(text) - len(body) {
	case 0:
		header += "-"
	case 1:
	default:
		header += "+"
		body = text[:len(text)-1]
	}
	lines := strings.Split(body, "\n")
	for i, line := range lines {
		if line != "" {
			lines[i] = strings.Repeat("  ", indent) + line
		}
	}
	return header + "\n" + strings.Join(lines, "\n")
}
