package logs

import (
	"bytes"
	"strings"
	"sync"
	"time"
	"unicode/utf8"

	"github.com/charmbracelet/x/ansi"

	"github.com/dewarhq/dewar/host/cmdio"
	"github.com/dewarhq/dewar/internal/text"
	"github.com/dewarhq/dewar/taskdir"
)

// cutLine returns the first complete line of data, without its newline. A line longer than
// taskdir.MaxLineSize is returned in pieces, which never split a UTF-8 sequence.
func cutLine(data []byte) (line, rest []byte, ok bool) {
	if end := bytes.IndexByte(data[:min(len(data), taskdir.MaxLineSize+1)], '\n'); end >= 0 {
		return data[:end], data[end+1:], true
	}
	if len(data) <= taskdir.MaxLineSize {
		return nil, data, false
	}
	end := taskdir.MaxLineSize
	for end > taskdir.MaxLineSize-utf8.UTFMax && !utf8.RuneStart(data[end]) {
		end--
	}
	return data[:end], data[end:], true
}

// jsonWriter prints each line written to it as JSON.
type jsonWriter struct {
	io      *cmdio.IOStreams
	line    jsonLine // without its text
	encoder lineEncoder[jsonLine]
	encoded []byte // a reusable buffer
	partial []byte // incomplete last line
}

func (w *jsonWriter) Write(p []byte) (int, error) {
	w.partial = append(w.partial, p...)
	w.encoded = w.encoded[:0]
	for {
		line, rest, ok := cutLine(w.partial)
		if !ok {
			break
		}
		w.encoded = w.encoder.append(w.encoded, w.line, string(line), time.Time{})
		w.partial = rest
	}
	if _, err := w.io.Out.Write(w.encoded); err != nil {
		return 0, wrapWriteError(err)
	}
	return len(p), nil
}

// flush prints the last line if it has no newline.
func (w *jsonWriter) flush() error {
	if len(w.partial) == 0 {
		return nil
	}
	_, err := w.Write([]byte{'\n'})
	return err
}

// LineWriter passes the complete lines written to it to OnLines, without escape sequences or
// control characters that could affect the terminal. It is safe for concurrent use.
type LineWriter struct {
	OnLines    func(lines []string)
	KeepColors bool

	mu      sync.Mutex
	partial []byte // incomplete last line
}

// Write never fails.
func (w *LineWriter) Write(p []byte) (int, error) {
	w.mu.Lock()
	defer w.mu.Unlock()
	w.partial = append(w.partial, p...)
	var lines []string
	for {
		raw, rest, ok := cutLine(w.partial)
		if !ok {
			break
		}
		line := text.KeepColors(strings.TrimRight(string(raw), "\r"))
		if !w.KeepColors {
			line = text.Printable(ansi.Strip(line))
		}
		lines = append(lines, line)
		w.partial = rest
	}
	if len(lines) > 0 {
		w.OnLines(lines)
	}
	return len(p), nil
}

// Flush passes on the last line if it has no newline.
func (w *LineWriter) Flush() {
	w.mu.Lock()
	hasPartial := len(w.partial) > 0
	w.mu.Unlock()
	if hasPartial {
		_, _ = w.Write([]byte{'\n'}) // never fails
	}
}
