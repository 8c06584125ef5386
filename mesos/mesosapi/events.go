package mesosapi

import (
	"bufio"
	"errors"
	"fmt"
	"io"
	"strconv"
	"strings"

	"github.com/mesos/mesos-go/api/v1/lib/encoding"
	"github.com/mesos/mesos-go/api/v1/lib/encoding/framing"
)

// Events reads a stream of events in RecordIO format: the length of a record in decimal digits, a
// line feed, and the record.
type Events struct {
	reader  *bufio.Reader
	codec   encoding.Codec
	maxSize int
}

// NewEvents returns a reader for events of at most maxSize bytes each.
func NewEvents(r io.Reader, codec encoding.Codec, maxSize int) *Events {
	return &Events{bufio.NewReaderSize(r, 64), codec, maxSize}
}

// Next decodes one event into e, which must be empty. e remains empty if mesos-go does not know the
// event's type; record then allows the caller to name it. The error is io.EOF at the end of the
// stream.
func (s *Events) Next(e encoding.Unmarshaler) (record []byte, err error) {
	record, err = s.read()
	if err != nil {
		return nil, err
	}
	err = decode(record, s.codec, e)
	if err != nil && !strings.Contains(err.Error(), "unrecognized enum Event_Type") {
		return nil, fmt.Errorf("cannot decode an event of %d bytes: %.200s", len(record), err)
	}
	return record, nil
}

// decode decodes a record, and returns a panic as an error: the generated protobuf code of
// mesos-go panics on some lengths in malformed messages (CVE-2021-3121).
func decode(record []byte, codec encoding.Codec, e encoding.Unmarshaler) (err error) {
	defer func() {
		if p := recover(); p != nil {
			err = fmt.Errorf("%v", p)
		}
	}()
	frames := framing.ReaderFunc(func() ([]byte, error) { return record, nil })
	return codec.NewDecoder(func() framing.Reader { return frames }).Decode(e)
}

// read returns io.EOF if the stream ends between two records. It allocates memory only for data
// that arrives, not for the length that is announced.
func (e *Events) read() ([]byte, error) {
	line, err := e.reader.ReadSlice('\n')
	switch {
	case errors.Is(err, io.EOF) && len(line) == 0:
		return nil, io.EOF
	case errors.Is(err, io.EOF):
		return nil, io.ErrUnexpectedEOF
	case err != nil && !errors.Is(err, bufio.ErrBufferFull):
		return nil, err
	}
	length, parseErr := strconv.ParseUint(strings.TrimSuffix(string(line), "\n"), 10, 64)
	if err != nil || parseErr != nil {
		return nil, fmt.Errorf("invalid event length %.30q", line)
	}
	if length > uint64(e.maxSize) {
		return nil, fmt.Errorf("an event of %d bytes is too large (limit %d)", length, e.maxSize)
	}
	record, err := io.ReadAll(io.LimitReader(e.reader, int64(length)))
	if err == nil && len(record) < int(length) {
		err = io.ErrUnexpectedEOF
	}
	return record, err
}
