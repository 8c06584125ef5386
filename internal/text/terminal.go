package text

import (
	"io"
	"strings"
	"unicode/utf8"
)

const (
	escape     = '\x1b'
	resetColor = "\x1b[0m"

	// maxSequence is the maximum length of an escape sequence in bytes. The rest of a
	// longer one is shown as text.
	maxSequence = 4096
)

// KeepColors returns a program's output with only the escape sequences that set colors
// and font styles. Other sequences are dropped, and other control characters except
// newline and tab become '·'. Colors are reset at the end.
func KeepColors(s string) string {
	var f colorFilter
	out, _ := f.filter(s, true)
	return out
}

// StripEscapes returns a program's output without its escape sequences, including colors.
func StripEscapes(s string) string {
	var b strings.Builder
	for {
		i := strings.IndexByte(s, escape)
		if i < 0 {
			return b.String() + s
		}
		n, _ := scanSequence(s[i:])
		b.WriteString(s[:i])
		s = s[i+n:]
	}
}

// ColorWriter applies KeepColors to a stream, in which a sequence may span several writes.
// It also keeps carriage returns, with which programs redraw their own progress line.
type ColorWriter struct {
	w       io.Writer
	filter  colorFilter
	pending string // an incomplete sequence or character
}

// NewColorWriter returns a ColorWriter that writes to w. Call Flush after the last write.
func NewColorWriter(w io.Writer) *ColorWriter {
	return &ColorWriter{w: w, filter: colorFilter{keepReturn: true}}
}

func (w *ColorWriter) Write(p []byte) (int, error) {
	if err := w.write(string(p), false); err != nil {
		return 0, err
	}
	return len(p), nil
}

// Flush ends the stream and resets the colors. Another stream may follow.
func (w *ColorWriter) Flush() error { return w.write("", true) }

func (w *ColorWriter) write(s string, final bool) error {
	out, pending := w.filter.filter(w.pending+s, final)
	w.pending = pending
	if out == "" {
		return nil
	}
	_, err := io.WriteString(w.w, out)
	return err
}

type colorFilter struct {
	keepReturn bool
	colored    bool // the last sequence that was kept is not a reset
}

// filter returns the output for s and, unless final is set, the incomplete end of s.
func (f *colorFilter) filter(s string, final bool) (out, pending string) {
	var b strings.Builder
	b.Grow(len(s))
	for s != "" {
		r, n := utf8.DecodeRuneInString(s)
		complete := utf8.FullRuneInString(s)
		if r == escape {
			n, complete = scanSequence(s)
		}
		if !complete && !final {
			return b.String(), s
		}
		switch {
		case r == escape:
			if isColor(s[:n]) {
				b.WriteString(s[:n])
				f.colored = s[:n] != resetColor && s[:n] != "\x1b[m"
			}
		case r == '\n', r == '\t', r == '\r' && f.keepReturn:
			b.WriteRune(r)
		default:
			b.WriteRune(printable(r))
		}
		s = s[n:]
	}
	if final && f.colored {
		b.WriteString(resetColor)
		f.colored = false
	}
	return b.String(), ""
}

// isColor reports whether an escape sequence is SGR (ECMA-48, 8.3.117).
func isColor(sequence string) bool {
	parameters, ok := strings.CutPrefix(sequence, "\x1b[")
	return ok && strings.TrimLeft(parameters, "0123456789;:") == "m"
}

// scanSequence returns the length of the escape sequence at the start of s (ECMA-35 and
// ECMA-48), and false if more input could extend it. A malformed sequence ends before the
// first unexpected byte. No sequence includes a newline, so none can hide later lines.
func scanSequence(s string) (n int, complete bool) {
	if len(s) == 1 {
		return 1, false
	}
	s = s[:min(len(s), maxSequence)]
	if strings.IndexByte("]PX^_", s[1]) >= 0 { // a control string; its terminator ESC \ is a separate sequence
		end := strings.IndexAny(s[2:], "\a\x1b\n")
		switch {
		case end < 0:
			return len(s), len(s) == maxSequence
		case s[2+end] == '\a':
			return 2 + end + 1, true
		}
		return 2 + end, true
	}
	n, firstFinal := 1, byte('0')
	if s[1] == '[' {
		n, firstFinal = 2, '@'
	}
	for n < len(s) && s[n] >= ' ' && s[n] < firstFinal {
		n++
	}
	switch {
	case n == len(s):
		return n, n == maxSequence
	case s[n] >= firstFinal && s[n] <= '~':
		return n + 1, true
	}
	return n, true
}
