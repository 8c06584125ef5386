package journal

import (
	"encoding/binary"
	"fmt"
	"hash/crc32"
	"io"
)

const (
	// MaxPayload is the maximum payload size in bytes.
	MaxPayload = 16 << 20

	// FrameSize is the size of a record's header, in bytes.
	FrameSize = 8

	bufferSize = 128 << 10
)

var castagnoli = crc32.MakeTable(crc32.Castagnoli)

// checksum returns the checksum of a record: of its length field, then of its payload.
func checksum(length, payload []byte) uint32 {
	return crc32.Update(crc32.Update(0, castagnoli, length), castagnoli, payload)
}

// appendFrame appends one framed payload to dst. The caller must have validated its size.
func appendFrame(dst, payload []byte) []byte {
	start := len(dst)
	dst = append(append(dst, make([]byte, FrameSize)...), payload...)
	head := dst[start : start+FrameSize]
	binary.BigEndian.PutUint32(head[:4], uint32(len(payload)))
	binary.BigEndian.PutUint32(head[4:], checksum(head[:4], payload))
	return dst
}

// An invalidRecordError explains why no valid record starts at an offset.
type invalidRecordError struct {
	reason string
	short  bool // the file ends before the record does
}

func (e *invalidRecordError) Error() string { return e.reason }

// A scanner reads a file record by record.
type scanner struct {
	src  io.ReaderAt
	off  int64 // offset of the next record
	buf  []byte
	r, w int // buf[r:w] holds the bytes of src starting at off
}

// next returns the next payload, which is valid until the next call. It returns io.EOF at the
// end of the file, and an *invalidRecordError, without advancing, if no valid record starts at
// the current offset.
func (s *scanner) next() ([]byte, error) {
	head, err := s.peek(FrameSize)
	if err != nil {
		return nil, err
	}
	if len(head) == 0 {
		return nil, io.EOF
	}
	if len(head) < FrameSize {
		return nil, &invalidRecordError{reason: "truncated record header", short: true}
	}
	length := int64(binary.BigEndian.Uint32(head))
	if length == 0 || length > MaxPayload {
		return nil, &invalidRecordError{reason: fmt.Sprintf("invalid record length %d", length)}
	}
	frame, err := s.peek(FrameSize + int(length))
	if err != nil {
		return nil, err
	}
	if len(frame) < FrameSize+int(length) {
		return nil, &invalidRecordError{reason: "truncated record", short: true}
	}
	payload := frame[FrameSize:]
	if checksum(frame[:4], payload) != binary.BigEndian.Uint32(frame[4:]) {
		return nil, &invalidRecordError{reason: "record checksum mismatch"}
	}
	s.r += len(frame)
	s.off += int64(len(frame))
	return payload, nil
}

// peek returns the n bytes starting at off, or fewer at the end of the file. The buffer grows
// with the data actually read, not with the length that a corrupt record claims.
func (s *scanner) peek(n int) ([]byte, error) {
	for s.w-s.r < n {
		if s.w == len(s.buf) {
			s.growBuffer()
		}
		k, err := s.src.ReadAt(s.buf[s.w:], s.off+int64(s.w-s.r))
		s.w += k
		if err == io.EOF {
			break
		}
		if err != nil {
			return nil, err
		}
	}
	return s.buf[s.r:min(s.r+n, s.w)], nil
}

// growBuffer moves the buffered bytes to the front of the buffer, or doubles it if it is full.
func (s *scanner) growBuffer() {
	buf := s.buf
	if s.r == 0 {
		buf = make([]byte, max(2*len(s.buf), bufferSize))
	}
	s.w = copy(buf, s.buf[s.r:s.w])
	s.r = 0
	s.buf = buf
}

// discardBuffer drops the buffered bytes, because the file may have changed after off.
func (s *scanner) discardBuffer() { s.r, s.w = 0, 0 }
