package unpack

import (
	"archive/tar"
	"bufio"
	"errors"
	"io"
	"io/fs"
)

const (
	tarBlockSize = 512

	typeGNUDumpDir     = 'D' // a directory in an incremental archive
	typeGNUMultiVolume = 'M' // the rest of a file that began in another archive
)

// readTar calls add for each entry of a tar, and then for what follows the end of the tar.
func readTar(stream io.Reader, add func(entry) error) error {
	in := bufio.NewReader(stream)
	if _, err := in.Peek(tarBlockSize); err == io.EOF {
		return ErrFormat
	} else if err != nil {
		return err
	}
	r := tar.NewReader(in)
	for first := true; ; first = false {
		h, err := r.Next()
		switch {
		case err == io.EOF: // a decompressor verifies its checksum only at the end of the stream
			return classifyTrailerError(add(entry{skip: true, data: in}))
		case first && errors.Is(err, tar.ErrHeader):
			return ErrFormat
		case err != nil:
			return err
		}
		e := entry{name: h.Name, mode: fs.FileMode(h.Mode).Perm(), modTime: h.ModTime, link: h.Linkname, data: r}
		switch h.Typeflag {
		case tar.TypeReg, tar.TypeCont, tar.TypeGNUSparse:
			e.sparse = h.Typeflag == tar.TypeGNUSparse || h.PAXRecords["GNU.sparse.major"] != "" || h.PAXRecords["GNU.sparse.size"] != ""
		case tar.TypeDir, typeGNUDumpDir:
			e.mode |= fs.ModeDir
		case tar.TypeSymlink:
			e.mode |= fs.ModeSymlink
		case tar.TypeLink:
			e.hardLink = true
		case typeGNUMultiVolume:
			return UnsupportedError{"a multi-volume archive"}
		default: // devices, FIFOs and headers that describe the archive
			e.skip = true
		}
		if err := add(e); err != nil {
			return err
		}
	}
}
