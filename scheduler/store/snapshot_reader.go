package store

import (
	"bytes"
	"errors"
	"fmt"
	"hash/crc32"
	"io"
	"runtime"
	"slices"

	"golang.org/x/sync/errgroup"

	"github.com/dewarhq/dewar/scheduler/fsm"
)

// snapshotReader reads and validates a snapshot or a backup chunk by chunk. Lines may have any
// length: a job's line contains all its revisions.
type snapshotReader struct {
	// maxLineBytes, if not 0, bounds the memory for an incomplete line. Longer lines are only
	// checksummed, so finish must not be called if skipped is set.
	maxLineBytes int
	skipped      bool

	result   snapshotState  // without its state, which finish adds
	records  [][]fsm.Record // by chunk, because one slice would be copied as it grows
	partial  []byte         // the beginning of an incomplete line
	skipping bool           // whether the incomplete line is being skipped
	sum      uint32         // checksum of the lines so far
	lines    int
	ended    bool
}

var (
	errNotBackup = errors.New("not a Dewar scheduler backup")
	errAfterEnd  = errors.New("unexpected data after the trailer")
)

// readSnapshot reads a whole snapshot.
func readSnapshot(r io.Reader) (snapshotState, error) {
	var reader snapshotReader
	if err := readChunks(r, chunkSize, func(chunk []byte, _ bool) error { return reader.add(chunk) }); err != nil {
		return snapshotState{}, err
	}
	return reader.finish()
}

// add reads the next chunk, which may begin and end within a line.
func (sr *snapshotReader) add(chunk []byte) error {
	if n := bytes.IndexByte(chunk, '\n') + 1; n > 0 && sr.inLine() {
		if err := sr.finishLine(chunk[:n]); err != nil {
			return err
		}
		chunk = chunk[n:]
	}
	n := bytes.LastIndexByte(chunk, '\n') + 1
	if err := sr.addLines(chunk[:n]); err != nil {
		return err
	}
	return sr.extendLine(chunk[n:])
}

// Write is add for an io.Writer.
func (sr *snapshotReader) Write(chunk []byte) (int, error) {
	if err := sr.add(chunk); err != nil {
		return 0, err
	}
	return len(chunk), nil
}

func (sr *snapshotReader) inLine() bool { return sr.skipping || len(sr.partial) > 0 }

// extendLine adds text to the incomplete line. It rejects what cannot be part of a record
// without waiting for the end of the line.
func (sr *snapshotReader) extendLine(data []byte) error {
	if len(data) == 0 {
		return nil
	}
	invalid := !sr.inLine() && data[0] != '{' || slices.Contains(data, 0)
	sr.partial = append(sr.partial, data...)
	tooLong := sr.maxLineBytes > 0 && len(sr.partial) > sr.maxLineBytes
	switch {
	case sr.ended:
		return errAfterEnd
	case sr.lines == 0 && (invalid || tooLong):
		return errNotBackup
	case invalid:
		return fmt.Errorf("line %d is not a JSON object", sr.lines+1)
	case tooLong:
		sr.sum = crc32.Update(sr.sum, castagnoli, sr.partial)
		sr.partial, sr.skipping, sr.skipped = sr.partial[:0], true, true
	}
	return nil
}

// finishLine completes the incomplete line with rest, which ends in a newline.
func (sr *snapshotReader) finishLine(rest []byte) error {
	data := append(sr.partial, rest...)
	sr.partial = nil
	if !sr.skipping {
		return sr.addLines(data)
	}
	sr.sum = crc32.Update(sr.sum, castagnoli, data)
	sr.skipping = false
	sr.lines++
	return nil
}

// addLines reads a chunk that consists of whole lines.
func (sr *snapshotReader) addLines(chunk []byte) error {
	rawLines := bytes.SplitAfter(chunk, []byte("\n"))
	rawLines = rawLines[:len(rawLines)-1]
	if len(rawLines) == 0 {
		return nil
	}
	if sr.ended {
		return errAfterEnd
	}
	if sr.lines == 0 {
		if err := sr.readHeader(rawLines[0]); err != nil {
			return err
		}
		sr.lines, rawLines = 1, rawLines[1:]
	}
	if sr.lines == 1 && len(rawLines) > 0 {
		if err := checkSnapshotFormat(rawLines[0]); err != nil {
			return err
		}
	}
	var last []byte
	if n := len(rawLines) - 1; n >= 0 && bytes.HasPrefix(rawLines[n], []byte(`{"end":`)) {
		rawLines, last = rawLines[:n], rawLines[n]
	}
	if err := sr.readRecords(rawLines); err != nil {
		return err
	}
	sr.lines += len(rawLines)
	sr.sum = crc32.Update(sr.sum, castagnoli, chunk[:len(chunk)-len(last)])
	if last != nil {
		return sr.readTrailer(last)
	}
	return nil
}

func (sr *snapshotReader) readHeader(data []byte) error {
	var l line
	if err := unmarshalStrict(data, &l); err != nil || l.Header == nil {
		return errNotBackup
	}
	if l.Header.Format != snapshotFormat {
		return fmt.Errorf("unsupported snapshot format %d (this version supports %d)", l.Header.Format, snapshotFormat)
	}
	sr.result = snapshotState{index: l.Header.Index, term: l.Header.Term, recent: eventBuffer{last: l.Header.Cursor}}
	if l.Header.Leader != nil {
		sr.result.leader = *l.Header.Leader
	}
	return nil
}

// readRecords decodes lines in parallel on all CPUs.
func (sr *snapshotReader) readRecords(rawLines [][]byte) error {
	lines := make([]line, len(rawLines))
	workers := runtime.GOMAXPROCS(0)
	var group errgroup.Group
	for p := range workers {
		group.Go(func() error {
			var decoder fsm.StrictDecoder
			for i := len(rawLines) * p / workers; i < len(rawLines)*(p+1)/workers; i++ {
				if err := decodeStrict(&decoder, rawLines[i], &lines[i]); err != nil {
					return fmt.Errorf("line %d: %w", sr.lines+i+1, err)
				}
			}
			return nil
		})
	}
	if err := group.Wait(); err != nil {
		return err
	}
	records := make([]fsm.Record, 0, len(lines))
	for i, l := range lines {
		switch {
		case l.Header != nil || l.End != nil:
			return fmt.Errorf("line %d: unexpected header or trailer", sr.lines+i+1)
		case l.Event != nil:
			sr.result.recent.retain(*l.Event)
		default:
			records = append(records, l.Record)
		}
	}
	sr.records = append(sr.records, records)
	return nil
}

func (sr *snapshotReader) readTrailer(data []byte) error {
	var l line
	if err := unmarshalStrict(data, &l); err != nil || l.End == nil {
		return errors.New("corrupt trailer")
	}
	if l.End.Lines != sr.lines {
		return fmt.Errorf("expected %d lines, found %d", l.End.Lines, sr.lines)
	}
	if sum := fmt.Sprintf("%08x", sr.sum); l.End.Sum != sum {
		return errors.New("checksum mismatch")
	}
	sr.ended = true
	return nil
}

// checkComplete returns an error if the trailer is missing.
func (sr *snapshotReader) checkComplete() error {
	if !sr.ended {
		return fmt.Errorf("truncated after line %d", sr.lines)
	}
	return nil
}

// finish returns the result. It fails if the trailer is missing.
func (sr *snapshotReader) finish() (snapshotState, error) {
	if err := sr.checkComplete(); err != nil {
		return snapshotState{}, err
	}
	state, err := fsm.Load(func(yield func(fsm.Record, error) bool) {
		for _, chunk := range sr.records {
			for _, record := range chunk {
				if !yield(record, nil) {
					return
				}
			}
		}
	})
	sr.result.state = state
	return sr.result, err
}
