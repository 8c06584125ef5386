package doctor

import (
	"bytes"
	"debug/elf"
	"encoding/binary"
	"errors"
	"io"
	"os"
	"runtime/debug"
)

// executable describes how a Go program was built.
type executable struct {
	*debug.BuildInfo
	isDynamic bool // it requires the dynamic linker
}

// buildInfoMagic begins the section in which the Go linker stores the build information.
const buildInfoMagic = "\xff Go buildinf:"

// maxBuildInfoSize is in bytes. The information has one line for each module.
const maxBuildInfoSize = 64 << 10

// readExecutable reads a 64-bit ELF file for this host. It decodes the headers itself, because
// elf.Open and debug/buildinfo would add decompressors and other file formats to dewar.
func readExecutable(path string) (executable, error) {
	f, err := os.Open(path)
	if err != nil {
		return executable{}, err
	}
	defer f.Close()
	decode := func(offset uint64, v any) error {
		return binary.Read(io.NewSectionReader(f, int64(offset), int64(binary.Size(v))), binary.NativeEndian, v)
	}
	var header elf.Header64
	if decode(0, &header) != nil || !bytes.HasPrefix(header.Ident[:], []byte(elf.ELFMAG)) {
		return executable{}, errors.New("not an ELF file")
	}
	segments := make([]elf.Prog64, header.Phnum)
	sections := make([]elf.Section64, header.Shnum)
	if err := errors.Join(decode(header.Phoff, segments), decode(header.Shoff, sections)); err != nil {
		return executable{}, err
	}
	var e executable
	for _, segment := range segments {
		e.isDynamic = e.isDynamic || elf.ProgType(segment.Type) == elf.PT_INTERP
	}
	for _, section := range sections {
		data := make([]byte, min(section.Size, maxBuildInfoSize))
		if decode(section.Off, data) == nil && bytes.HasPrefix(data, []byte(buildInfoMagic)) {
			e.BuildInfo, err = debug.ParseBuildInfo(string(data)) // skips the binary header, and with it the package path
			return e, err
		}
	}
	return executable{}, errors.New("not a Go binary")
}
