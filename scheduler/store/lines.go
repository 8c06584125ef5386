package store

import (
	"bufio"
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"hash/crc32"
	"io"
	"slices"
	"time"

	"github.com/dewarhq/dewar/scheduler/fsm"
)

// line is one line of a snapshot or backup. Exactly one of its fields is set. The header is the
// first line, and the trailer is the last.
type line struct {
	Header *header       `json:"dewar,omitempty"`
	Event  *AppliedEvent `json:"news,omitempty"` // only in snapshots
	End    *trailer      `json:"end,omitempty"`
	fsm.Record
}

type header struct {
	Format int       `json:"format"`
	At     time.Time `json:"at"`
	Cursor uint64    `json:"cursor"`
	Index  uint64    `json:"index,omitempty"`
	Term   uint64    `json:"term,omitempty"`
	Leader *Node     `json:"leader,omitempty"`
}

// trailer is the last line, which shows that the file is complete.
type trailer struct {
	Lines int    `json:"lines"`  // number of lines before this one
	Sum   string `json:"crc32c"` // checksum of these lines
}

const snapshotFormat = 1

// lineWriter writes lines, and computes their checksum.
type lineWriter struct {
	out     *bufio.Writer
	buf     bytes.Buffer
	encoder *json.Encoder
	sum     uint32
	lines   int
}

// maxWriteSize is the maximum size of one write, in bytes. Each write to a client has a deadline,
// which a long line could miss on a slow link.
const maxWriteSize = 256 << 10

func newLineWriter(out io.Writer) *lineWriter {
	w := &lineWriter{out: bufio.NewWriterSize(out, maxWriteSize)}
	w.encoder = json.NewEncoder(&w.buf)
	w.encoder.SetEscapeHTML(false)
	return w
}

func (w *lineWriter) writeLine(l line) error {
	w.buf.Reset()
	if err := w.encoder.Encode(l); err != nil {
		return err
	}
	w.lines++
	w.sum = crc32.Update(w.sum, castagnoli, w.buf.Bytes())
	for data := range slices.Chunk(w.buf.Bytes(), maxWriteSize) {
		if _, err := w.out.Write(data); err != nil {
			return err
		}
	}
	return nil
}

func (w *lineWriter) writeTrailer() error {
	if err := w.writeLine(line{End: &trailer{w.lines, fmt.Sprintf("%08x", w.sum)}}); err != nil {
		return err
	}
	return w.out.Flush()
}

// chunkSize is how much of a backup is read, decoded and recorded at once, in bytes.
const chunkSize = 1 << 20

// readChunks reads r in chunks of size bytes, and calls fn for each. The chunk is valid until
// fn returns. The last call has last set, and its chunk may be empty.
func readChunks(r io.Reader, size int, fn func(chunk []byte, last bool) error) error {
	buffer := make([]byte, size)
	for {
		n, err := io.ReadFull(r, buffer)
		last := errors.Is(err, io.EOF) || errors.Is(err, io.ErrUnexpectedEOF)
		if err != nil && !last {
			return fmt.Errorf("read: %w", err)
		}
		if err := fn(buffer[:n], last); err != nil || last {
			return err
		}
	}
}
