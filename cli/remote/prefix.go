package remote

import (
	"bytes"
	"io"

	"github.com/dewarhq/dewar/host/cmdio"
)

// withPrefix returns options whose stdout and stderr both go to stdout, with a prefix before each
// line. Like "ssh -n", commands get no stdin.
func (o *Options) withPrefix(prefix string) *Options {
	w := &prefixWriter{out: o.IO.Out, prefix: prefix}
	prefixed := *o
	prefixed.IO = &cmdio.IOStreams{Out: w, ErrOut: w}
	return &prefixed
}

// prefixWriter writes a prefix at the start of each line.
type prefixWriter struct {
	out    io.Writer
	prefix string
	inLine bool // the last line is incomplete
}

func (w *prefixWriter) Write(p []byte) (int, error) {
	var b bytes.Buffer
	for line := range bytes.Lines(p) {
		if !w.inLine {
			b.WriteString(w.prefix)
		}
		b.Write(line)
		w.inLine = line[len(line)-1] != '\n'
	}
	if _, err := w.out.Write(b.Bytes()); err != nil {
		return 0, err
	}
	return len(p), nil
}

// endLine completes the last line.
func (w *prefixWriter) endLine() error {
	if !w.inLine {
		return nil
	}
	_, err := w.Write([]byte("\n"))
	return err
}
