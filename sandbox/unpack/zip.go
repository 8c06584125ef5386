package unpack

import (
	"archive/zip"
	"cmp"
	"compress/bzip2"
	"encoding/binary"
	"errors"
	"fmt"
	"hash/crc32"
	"io"
	"io/fs"
	"strings"
	"unicode/utf8"

	"github.com/klauspost/compress/zstd"
	"github.com/mikelolasagasti/xz"
	"golang.org/x/text/encoding/charmap"
)

// Compression methods, from section 4.4.5 of PKWARE's APPNOTE.TXT.
const (
	methodBzip2 = 12
	methodXZ    = 95
)

var unsupportedMethods = map[uint16]string{9: "Deflate64", 14: "LZMA", 98: "PPMd"}

// readZip calls add for each entry of a zip file.
func readZip(in *io.SectionReader, add func(entry) error) error {
	r, err := zip.NewReader(in, in.Size())
	if errors.Is(err, zip.ErrFormat) {
		return ErrFormat
	}
	if err != nil {
		return err
	}
	xzReader, err := xz.NewReader(nil, MaxWindow) // the entries share its window
	if err != nil {
		return err
	}
	r.RegisterDecompressor(methodXZ, func(in io.Reader) io.ReadCloser {
		_ = xzReader.Reset(in) // the next read returns the same error
		return io.NopCloser(xzReader)
	})
	r.RegisterDecompressor(methodBzip2, func(in io.Reader) io.ReadCloser { return io.NopCloser(bzip2.NewReader(in)) })
	r.RegisterDecompressor(zstd.ZipMethodWinZip, zstd.ZipDecompressor(zstd.WithDecoderMaxWindow(MaxWindow)))
	for _, f := range r.File {
		if err := readZipEntry(f, add); err != nil {
			return err
		}
	}
	return nil
}

func readZipEntry(f *zip.File, add func(entry) error) error {
	const encryptedFlag, creatorUnix, creatorMacOS = 1, 3, 19
	e := entry{name: cmp.Or(unicodePath(f), f.Name), mode: f.Mode(), modTime: f.Modified}
	creator := f.CreatorVersion >> 8
	isUnix := creator == creatorUnix || creator == creatorMacOS
	if !isUnix && !utf8.ValidString(e.name) {
		e.name, _ = charmap.CodePage437.NewDecoder().String(e.name) // every byte is valid
	}
	if !isUnix {
		e.name = strings.ReplaceAll(e.name, `\`, "/") // as PowerShell writes them
	}
	if e.name == "/" { // some programs list the root
		e.name = "./"
	}
	if !isUnix || e.mode.Perm() == 0 {
		e.mode = e.mode.Type() | 0o644
	}
	switch {
	case e.mode.IsDir() || strings.HasSuffix(e.name, "/"):
		e.mode = fs.ModeDir | e.mode.Perm() | e.mode&0o444>>2 // searchable for those who may read it
		return add(e)
	case !e.mode.IsRegular() && e.mode.Type() != fs.ModeSymlink:
		return add(entry{name: e.name, skip: true, data: strings.NewReader("")})
	case f.Flags&encryptedFlag != 0:
		return UnsupportedError{"an encrypted zip file"}
	}
	data, err := f.Open()
	if errors.Is(err, zip.ErrAlgorithm) {
		return UnsupportedError{"the zip compression method " + cmp.Or(unsupportedMethods[f.Method], fmt.Sprint(f.Method))}
	}
	if err != nil {
		return fmt.Errorf("entry %q: %w", f.Name, err)
	}
	defer data.Close()
	e.data = data
	if e.mode.Type() == fs.ModeSymlink {
		link, err := io.ReadAll(io.LimitReader(data, maxPathSize))
		if err != nil {
			return fmt.Errorf("entry %q: %w", f.Name, err)
		}
		e.link = string(link)
	}
	return add(e)
}

// unicodePath returns the UTF-8 name in an entry's extra field (APPNOTE.TXT, section 4.6.9), or ""
// if there is none or the entry was renamed without it.
func unicodePath(f *zip.File) string {
	const fieldID, headerSize = 0x7075, 4
	prefix := binary.LittleEndian.AppendUint32([]byte{1}, crc32.ChecksumIEEE([]byte(f.Name))) // the version, and the checksum
	for extra := f.Extra; len(extra) >= headerSize; {
		end := min(len(extra), headerSize+int(binary.LittleEndian.Uint16(extra[2:])))
		name, isCurrent := strings.CutPrefix(string(extra[headerSize:end]), string(prefix))
		if binary.LittleEndian.Uint16(extra) == fieldID && isCurrent {
			return name
		}
		extra = extra[end:]
	}
	return ""
}
