package cmdio

import (
	"context"
	"encoding/json"
	"fmt"
	"io"
	"net"
	"os"
	"strings"

	"golang.org/x/term"

	"github.com/dewarhq/dewar/internal/text"
)

// IOStreams holds a command's standard streams.
type IOStreams struct {
	In     *os.File
	Out    io.Writer
	ErrOut io.Writer

	Verbose bool // enables Debugf

	// Dial connects to schedulers. If it is nil, the operating system's network is used.
	Dial func(ctx context.Context, network, address string) (net.Conn, error)
}

// Printf writes to stdout, replacing control characters other than newline and tab,
// because names and messages come from other users.
func (s *IOStreams) Printf(format string, args ...any) error {
	return s.PrintRaw(text.PrintableLines(fmt.Sprintf(format, args...)))
}

// PrintRaw writes to stdout without filtering. The caller must sanitize untrusted text.
func (s *IOStreams) PrintRaw(output string) error {
	if _, err := io.WriteString(s.Out, output); err != nil {
		return fmt.Errorf("write to stdout: %w", err)
	}
	return nil
}

// PrintJSON writes v to stdout as one line of JSON.
func (s *IOStreams) PrintJSON(v any) error {
	encoded, err := EncodeJSON(v)
	if err != nil {
		return fmt.Errorf("write JSON to stdout: %w", err)
	}
	return s.PrintRaw(encoded)
}

// EncodeJSON returns v as one line of JSON that is safe for a terminal, with a newline.
func EncodeJSON(v any) (string, error) {
	var b strings.Builder
	enc := json.NewEncoder(&b)
	enc.SetEscapeHTML(false)
	err := enc.Encode(v)
	return text.EscapeJSON(b.String()), err
}

// PrintResult prints err, which may be nil, and then the result as JSON, which must be last even if the
// streams are merged. It returns the exit status of err without a message.
func (s *IOStreams) PrintResult(result any, err error) error {
	if err != nil && err.Error() != "" {
		s.Logf("dewar: %v", err)
	}
	if err := s.PrintJSON(result); err != nil {
		return err
	}
	return SilentExit(ExitCode(err))
}

// Logf writes one line to stderr, filtered like Printf.
func (s *IOStreams) Logf(format string, args ...any) {
	fmt.Fprintln(s.ErrOut, text.PrintableLines(fmt.Sprintf(format, args...)))
}

// Debugf calls Logf if Verbose is set.
func (s *IOStreams) Debugf(format string, args ...any) {
	if s.Verbose {
		s.Logf(format, args...)
	}
}

// PrintWarnings writes each warning to stderr on its own line.
func (s *IOStreams) PrintWarnings(warnings []string) {
	for _, w := range warnings {
		s.Logf("%s", w)
	}
}

// ProcessOutput returns a writer to stdout for the output of a task's processes, and a
// function to call after the last write. A terminal receives only text and colors; a
// pipe or file receives every byte.
func (s *IOStreams) ProcessOutput() (w io.Writer, flush func() error) {
	if !s.IsStdoutTTY() {
		return s.Out, func() error { return nil }
	}
	colors := text.NewColorWriter(s.Out)
	return colors, colors.Flush
}

// IsStdoutTTY reports whether stdout is a terminal.
func (s *IOStreams) IsStdoutTTY() bool { return isTerminal(s.Out) }

// IsStderrTTY reports whether stderr is a terminal.
func (s *IOStreams) IsStderrTTY() bool { return isTerminal(s.ErrOut) }

func isTerminal(w io.Writer) bool {
	f, ok := w.(*os.File)
	return ok && term.IsTerminal(int(f.Fd()))
}

// Terminal returns stdout if both it and stdin are terminals.
func (s *IOStreams) Terminal() (*os.File, bool) {
	out, ok := s.Out.(*os.File)
	return out, ok && term.IsTerminal(int(out.Fd())) && term.IsTerminal(int(s.In.Fd()))
}

// TerminalWidth returns the width of stdout in columns, or 0 if it is not a terminal.
func (s *IOStreams) TerminalWidth() int {
	out, ok := s.Out.(*os.File)
	if !ok {
		return 0
	}
	width, _, err := term.GetSize(int(out.Fd()))
	if err != nil {
		return 0
	}
	return width
}

// Redirect returns a copy of s that writes to the given stdout and stderr.
func (s *IOStreams) Redirect(out, errOut io.Writer) *IOStreams {
	return &IOStreams{In: s.In, Out: out, ErrOut: errOut, Verbose: s.Verbose}
}
