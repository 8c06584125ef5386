package unpack

import (
	"bufio"
	"compress/bzip2"
	"compress/gzip"
	"errors"
	"fmt"
	"io"
	"strings"

	"github.com/klauspost/compress/zstd"
	"github.com/mikelolasagasti/xz"
)

// MaxWindow is the maximum size of a decompression window in bytes. It is the default limit of the
// zstd command, and twice what "xz -9" requires.
const MaxWindow = 128 << 20

// UnsupportedError means that an archive uses a format or a feature that cannot be unpacked.
//
// Those include windows above MaxWindow, the xz filters for ARM64 and RISC-V, multi-volume
// archives, and zip files with encryption, Deflate64, LZMA or PPMd.
type UnsupportedError struct{ feature string }

func (e UnsupportedError) Error() string { return e.feature + " is not supported" }

const gzipMagic = "\x1f\x8b"

// otherFormats names the formats that are recognized but not unpacked, by their first bytes.
var otherFormats = map[string]string{
	"7z\xbc\xaf\x27\x1c": "7z",
	"Rar!\x1a\x07":       "RAR",
	"LZIP\x01":           "lzip",
	"\x04\x22\x4d\x18":   "LZ4",
	"\x1f\x9d":           "compress (.Z)",
}

// readCompressed calls read with the uncompressed content of in.
func readCompressed(in io.Reader, read func(io.Reader) error) error {
	stream, err := decompress(bufio.NewReaderSize(in, 64<<10))
	if err != nil {
		return err
	}
	defer stream.Close()
	return read(stream)
}

// decompress returns the uncompressed content of in, which need not be compressed.
func decompress(in *bufio.Reader) (io.ReadCloser, error) {
	head, _ := in.Peek(10) // a read error is returned again by the next read
	magic := string(head)
	switch {
	case strings.HasPrefix(magic, gzipMagic):
		r, err := gzip.NewReader(in)
		return gzipMembers{r, in}, err
	case strings.HasPrefix(magic, "BZh") && strings.HasSuffix(magic, "1AY&SY"):
		return io.NopCloser(bzip2.NewReader(in)), nil
	case strings.HasPrefix(magic, "\xfd7zXZ\x00"):
		r, err := xz.NewReader(in, MaxWindow)
		return io.NopCloser(r), err
	case strings.HasPrefix(magic, "\x28\xb5\x2f\xfd"), strings.HasPrefix(magic, "\x50\x2a\x4d\x18"): // pzstd starts with a skippable frame
		r, err := zstd.NewReader(in, zstd.WithDecoderConcurrency(1), zstd.WithDecoderMaxWindow(MaxWindow))
		if err != nil {
			return nil, err
		}
		return r.IOReadCloser(), nil
	}
	for prefix, name := range otherFormats {
		if strings.HasPrefix(magic, prefix) {
			return nil, UnsupportedError{"the " + name + " format"}
		}
	}
	return io.NopCloser(in), nil
}

// gzipMembers reads the members of a gzip file, and ignores what follows them. gzip.Reader alone
// reports a few trailing bytes like a truncated checksum.
type gzipMembers struct {
	*gzip.Reader
	in *bufio.Reader
}

func (r gzipMembers) Read(b []byte) (int, error) {
	r.Multistream(false)
	n, err := r.Reader.Read(b)
	if err != io.EOF {
		return n, err
	}
	if next, _ := r.in.Peek(len(gzipMagic)); string(next) == gzipMagic {
		return n, r.Reset(r.in)
	}
	return n, io.EOF
}

// truncatedTrailerError means that the input ended unexpectedly after the end of the tar in it.
type truncatedTrailerError struct{ error }

// classifyTrailerError returns the error to report for one that occurred after the end of a tar.
func classifyTrailerError(err error) error {
	switch {
	case isPadding(err):
		return nil
	case errors.Is(err, io.ErrUnexpectedEOF), errors.Is(err, xz.ErrBuf):
		return truncatedTrailerError{err}
	}
	return err
}

// isPadding reports whether a decompressor failed on the bytes after a complete, verified stream.
// tar programs pad their output to whole blocks.
func isPadding(err error) bool {
	return errors.Is(err, zstd.ErrMagicMismatch) || errors.Is(err, xz.ErrFormat) ||
		errors.Is(err, bzip2.StructuralError("bad magic value in continuation file"))
}

// nameUnsupported returns an UnsupportedError in place of a decompressor's equivalent.
func nameUnsupported(err error) error {
	switch {
	case errors.Is(err, xz.ErrMemlimit), errors.Is(err, zstd.ErrWindowSizeExceeded), errors.Is(err, zstd.ErrDecoderSizeExceeded):
		return UnsupportedError{fmt.Sprintf("a decompression window of more than %d MB", MaxWindow>>20)}
	case errors.Is(err, xz.ErrOptions):
		return UnsupportedError{"an xz filter for ARM64 or RISC-V"}
	}
	return err
}
