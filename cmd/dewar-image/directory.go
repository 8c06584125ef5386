//go:build linux

package main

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

// openDirectory opens an OCI layout, or else a root file system.
func openDirectory(dir string) (v1.Image, error) {
	if _, err := os.Stat(filepath.Join(dir, "oci-layout")); err == nil {
		return ociLayout(func(name string) (io.ReadCloser, error) { return os.Open(filepath.Join(dir, name)) }).image()
	}
	if entries, err := os.ReadDir(dir); err == nil && len(entries) == 0 {
		return nil, errors.New("the directory is empty")
	}
	t := &tree{dir: dir}
	in, err := t.Uncompressed()
	if err != nil {
		return nil, err
	}
	t.content, _, err = v1.SHA256(in)
	if err := errors.Join(err, in.Close()); err != nil {
		return nil, err
	}
	return partial.UncompressedToImage(t)
}

// tree is a directory as an image, and as its only layer. The same files give the same digest.
type tree struct {
	dir     string
	content v1.Hash
}

func (t *tree) MediaType() (types.MediaType, error)                      { return types.OCIUncompressedLayer, nil }
func (t *tree) DiffID() (v1.Hash, error)                                 { return t.content, nil }
func (t *tree) LayerByDiffID(v1.Hash) (partial.UncompressedLayer, error) { return t, nil }

func (t *tree) RawConfigFile() ([]byte, error) {
	return json.Marshal(v1.ConfigFile{OS: here.OS, Architecture: here.Architecture, RootFS: v1.RootFS{Type: "layers", DiffIDs: []v1.Hash{t.content}}})
}

func (t *tree) Uncompressed() (io.ReadCloser, error) {
	p := &packing{cmd: exec.Command("tar", "-C", t.dir, "-cf", "-", "--sort=name", "--numeric-owner", "--one-file-system", "--format=posix",
		"--pax-option=exthdr.name=header,exthdr.mtime=0,delete=atime,delete=ctime", "--xattrs", "--xattrs-include=*", ".")}
	p.cmd.Stderr = &p.said
	var err error
	if p.ReadCloser, err = p.cmd.StdoutPipe(); err != nil {
		return nil, err
	}
	return p, p.cmd.Start()
}

// packing is the output of tar(1).
type packing struct {
	io.ReadCloser
	cmd  *exec.Cmd
	said strings.Builder
}

func (p *packing) Close() error {
	if err := errors.Join(p.ReadCloser.Close(), p.cmd.Wait()); err != nil {
		first, _, _ := strings.Cut(p.said.String(), "\n")
		return fmt.Errorf("read the directory with GNU tar: %w: %s", err, first)
	}
	return nil
}
