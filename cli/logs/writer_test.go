package logs

import (
	"bytes"
	"encoding/json"
	"io"
	"strings"
	"testing"
	"testing/iotest"

	"github.com/dewarhq/dewar/host/cmdio"
	"github.com/dewarhq/dewar/taskdir"
)

func TestOutputWithoutNewlineIsNotBuffered(t *testing.T) {
	input := strings.Repeat("€", 200_000)
	write := func(w io.Writer) {
		if _, err := io.Copy(w, iotest.HalfReader(strings.NewReader(input))); err != nil {
			t.Fatal(err)
		}
	}

	var shown strings.Builder
	lineOut := &LineWriter{OnLines: func(lines []string) { shown.WriteString(strings.Join(lines, "")) }}
	write(lineOut)
	if len(lineOut.partial) > taskdir.MaxLineSize || shown.String()+string(lineOut.partial) != input {
		t.Errorf("LineWriter: %d bytes shown, %d buffered", shown.Len(), len(lineOut.partial))
	}

	var out bytes.Buffer
	jsonOut := &jsonWriter{io: &cmdio.IOStreams{Out: &out}}
	write(jsonOut)
	printed := ""
	for line := range bytes.Lines(out.Bytes()) {
		var l jsonLine
		if err := json.Unmarshal(line, &l); err != nil {
			t.Fatal(err)
		}
		printed += l.Line
	}
	if len(jsonOut.partial) > taskdir.MaxLineSize || printed+string(jsonOut.partial) != input {
		t.Errorf("jsonWriter: %d bytes printed, %d buffered", len(printed), len(jsonOut.partial))
	}
}
