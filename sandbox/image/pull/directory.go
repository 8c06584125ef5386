//go:build linux

package pull

import (
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"os"
	"os/exec"
	"path/filepath"
	"strings"

	v1 "github.com/google/go-containerregistry/pkg/v1"
	"github.com/google/go-containerregistry/pkg/v1/partial"
	"github.com/google/go-containerregistry/pkg/v1/types"
)

func isLayout(dir string) bool {
	_, err := os.Stat(filepath.Join(dir, "oci-layout"))
	return err == nil
}

// openDirectory opens an OCI layout, or else a root file system.
func openDirectory(dir string) (v1.Image, error) {
	if isLayout(dir) {
		return newLayout(func(name string) (io.ReadCloser, error) { return os.Open(filepath.Join(dir, name)) }).image()
	}
	if entries, err := os.ReadDir(dir); err == nil && len(entries) == 0 {
		return nil, errors.New("the directory is empty")
	}
	img := &dirImage{dir: dir}
	in, err := img.Uncompressed()
	if err != nil {
		return nil, err
	}
	img.diffID, _, err = v1.SHA256(in)
	if err := errors.Join(err, in.Close()); err != nil {
		return nil, err
	}
	return partial.UncompressedToImage(img)
}

// dirImage presents a directory as an image and as that image's only layer. Identical contents
// yield the same digest.
type dirImage struct {
	dir    string
	diffID v1.Hash
}

func (d *dirImage) MediaType() (types.MediaType, error)                      { return types.OCIUncompressedLayer, nil }
func (d *dirImage) DiffID() (v1.Hash, error)                                 { return d.diffID, nil }
func (d *dirImage) LayerByDiffID(v1.Hash) (partial.UncompressedLayer, error) { return d, nil }

func (d *dirImage) RawConfigFile() ([]byte, error) {
	return json.Marshal(v1.ConfigFile{OS: hostPlatform.OS, Architecture: hostPlatform.Architecture, RootFS: v1.RootFS{Type: "layers", DiffIDs: []v1.Hash{d.diffID}}})
}

func (d *dirImage) Uncompressed() (io.ReadCloser, error) {
	stream := &tarStream{cmd: exec.Command("tar", "-C", d.dir, "-cf", "-", "--sort=name", "--numeric-owner", "--one-file-system", "--format=posix",
		"--pax-option=exthdr.name=header,exthdr.mtime=0,delete=atime,delete=ctime", "--xattrs", "--xattrs-include=*", ".")}
	stream.cmd.Stderr = &stream.stderr
	var err error
	if stream.ReadCloser, err = stream.cmd.StdoutPipe(); err != nil {
		return nil, err
	}
	return stream, stream.cmd.Start()
}

// tarStream is the output of a running tar(1).
type tarStream struct {
	io.ReadCloser
	cmd    *exec.Cmd
	stderr strings.Builder
}

func (s *tarStream) Close() error {
	if err := errors.Join(s.ReadCloser.Close(), s.cmd.Wait()); err != nil {
		first, _, _ := strings.Cut(s.stderr.String(), "\n")
		return fmt.Errorf("read the directory with GNU tar: %w: %s", err, first)
	}
	return nil
}
