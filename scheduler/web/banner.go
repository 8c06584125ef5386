package web

import (
	"slices"
	"strings"

	"github.com/dewarhq/dewar/scheduler/service"
	"github.com/dewarhq/dewar/task/health"
	"github.com/dewarhq/dewar/view/web"
)

// banner is the box that explains the state of an instance. Its first sentence is the cause.
type banner struct {
	severity  service.Severity
	sentences []string // sanitized
}

// bannerLine is a paragraph of a banner.
type bannerLine struct {
	Text   string
	Output string // a quotation of the task's output that follows Text; may be empty
}

// add appends the sentences that the banner lacks.
func (b *banner) add(sentences ...string) {
	for _, s := range sentences {
		if !b.has(sanitize(s)) {
			b.sentences = append(b.sentences, sanitize(s))
		}
	}
}

// has reports whether a sanitized text is part of a sentence. That is always true of "".
func (b *banner) has(text string) bool {
	return text == "" || slices.ContainsFunc(b.sentences, func(s string) bool { return strings.Contains(s, text) })
}

// hasClause is like has, but the text must extend to the colons or semicolons around it, so that "status 5"
// does not match "status 503".
func (b *banner) hasClause(text string) bool {
	return slices.ContainsFunc(b.sentences, func(s string) bool {
		s = ": " + s + ";"
		return strings.Contains(s, ": "+text+";") || strings.Contains(s, ": "+text+":")
	})
}

// noteCell returns a table cell with a note. If the note ends with what the banner says, such as the
// error after the name of a check, a link to the banner replaces that part.
func (b *banner) noteCell(note string) web.Cell {
	note = sanitize(note)
	link := web.Link{Text: "see the cause", To: "#cause"}
	for rest := note; rest != ""; _, rest, _ = strings.Cut(rest, ": ") {
		switch {
		case !b.hasClause(rest):
		case rest == note:
			return web.Cell{Links: []web.Link{link}}
		default:
			return web.Cell{Links: []web.Link{{Text: strings.TrimSuffix(note, ": "+rest) + ";"}, link}}
		}
	}
	return web.Cell{Text: note}
}

// Class returns the CSS class of the box.
func (b banner) Class() string { return severityClass(b.severity) }

// Lines returns the paragraphs. Each quotation of output gets its own, because that is often the
// most useful part of a long sentence.
func (b banner) Lines() (lines []bannerLine) {
	for _, sentence := range b.sentences {
		cause, quotations := health.SplitQuotations(sentence)
		lines = append(lines, bannerLine{Text: cause})
		for _, q := range quotations {
			lines = append(lines, bannerLine{Text: q.Stream + ":", Output: q.Text})
		}
	}
	return lines
}
