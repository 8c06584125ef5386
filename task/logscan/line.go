package logscan

import (
	"slices"
	"strings"
	"time"

	"github.com/dewarhq/dewar/internal/text"
)

// Line is a line of a run's output.
type Line struct {
	Text    string // without its line feed; it may have escape sequences
	At      time.Time
	Undated bool // it may have been written before At

	// The position of the line, for links. Inode is 0 if it is unknown.
	Inode  uint64
	Offset int64

	Repeated bool // it stands for several lines; see FoldRepeats
}

// SplitLines returns the lines of output that was written at one time.
func SplitLines(output string, at time.Time) (lines []Line) {
	for line := range strings.Lines(output) {
		lines = append(lines, Line{Text: strings.TrimSuffix(line, "\n"), At: at})
	}
	return lines
}

// String returns the line for people; see Quote.
func (l Line) String() string { return Quote(l.Text) }

// Undecoded returns the line for scripts. It is printable, and keeps all that fits.
func (l Line) Undecoded() string {
	line := strings.TrimRight(text.StripEscapes(l.Text), "\r")
	if len(line) > maxQuoteBytes {
		line = lastUpdate(line)
	}
	return text.Printable(text.Truncate(line, maxQuoteBytes))
}

// Key returns a text that is equal for lines whose String repeats one message.
func (l Line) Key() string { return decodedKey(l.plain()) }

// UndecodedKey is like Key for Undecoded.
func (l Line) UndecodedKey() string { return keyOf(l.plain(), l.plain()) }

// plain returns the text that a terminal would show.
func (l Line) plain() string { return lastUpdate(text.StripEscapes(l.Text)) }

// IsIndented reports whether the line continues a message, as a frame of a stack trace does.
func (l Line) IsIndented() bool { return isIndented(l.plain()) }

func (l Line) isBlank() bool { return strings.TrimSpace(l.plain()) == "" }

func textsOf(lines []Line) (texts []string) {
	for _, l := range lines {
		texts = append(texts, l.plain())
	}
	return texts
}

// redactLines returns a copy of lines with their URLs redacted. A line that has none to redact keeps its colors.
func redactLines(lines []Line) []Line {
	lines = slices.Clone(lines)
	for i, l := range lines {
		plain := text.StripEscapes(l.Text)
		if redacted := Redact(plain); redacted != plain {
			lines[i].Text = redacted
		}
	}
	return lines
}
