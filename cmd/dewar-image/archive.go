//go:build linux

package main

import (
	"archive/tar"
	"bytes"
	"compress/gzip"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path"
	"slices"

	v1 "github.com/google/go-containerregistry/pkg/v1"
	"github.com/google/go-containerregistry/pkg/v1/partial"
	"github.com/google/go-containerregistry/pkg/v1/tarball"
	"github.com/google/go-containerregistry/pkg/v1/types"
	"golang.org/x/sys/unix"
)

// archive is a tar, which may be compressed by gzip. It is read in place: an image that is in the
// store already costs no disk.
type archive struct {
	path  string
	plain *os.File // a copy that is not compressed, and has no name; nil: there is none
}

type readCloser struct {
	io.Reader
	io.Closer
}

// decompress makes the copy in a directory, if the archive is compressed: gzip cannot seek, so each
// layer would take another pass. Where there is no room for it, that is what happens.
func (a *archive) decompress(dir string) {
	in, err := a.open()
	if err != nil {
		return
	}
	defer in.Close()
	if _, seeks := in.(io.Seeker); seeks {
		return
	}
	f, err := os.OpenFile(dir, os.O_RDWR|unix.O_TMPFILE, 0o600)
	if err != nil {
		return
	}
	if _, err := io.Copy(f, in); err != nil {
		f.Close()
		return
	}
	a.plain = f
}

func (a *archive) open() (io.ReadCloser, error) {
	if a.plain != nil {
		return os.Open(fmt.Sprintf("/proc/self/fd/%d", a.plain.Fd()))
	}
	f, err := os.Open(a.path)
	if err != nil {
		return nil, err
	}
	if z, err := gzip.NewReader(f); err == nil {
		return readCloser{z, f}, nil
	}
	if _, err := f.Seek(0, io.SeekStart); err != nil {
		return nil, errors.Join(err, f.Close())
	}
	return f, nil
}

func (a *archive) member(name string) (io.ReadCloser, error) {
	in, err := a.open()
	if err != nil {
		return nil, err
	}
	for r := tar.NewReader(in); ; {
		h, err := r.Next()
		if err == io.EOF {
			err = fs.ErrNotExist
		}
		if err != nil {
			return nil, errors.Join(fmt.Errorf("find %s in the archive: %w", name, err), in.Close())
		}
		if path.Clean(h.Name) == name {
			return readCloser{r, in}, nil
		}
	}
}

func (a *archive) image() (v1.Image, error) {
	if _, err := tarball.LoadManifest(a.open); err == nil {
		return tarball.Image(a.open, nil)
	}
	return ociLayout(a.member).image()
}

// ociLayout opens the files of an OCI layout. The library reads one only from a directory.
type ociLayout func(name string) (io.ReadCloser, error)

func blobName(h v1.Hash) string { return path.Join("blobs", h.Algorithm, h.Hex) }

// readJSON decodes a file, and returns its text.
func (l ociLayout) readJSON(name string, to any) ([]byte, error) {
	const most = 16 << 20
	in, err := l(name)
	if err != nil {
		return nil, err
	}
	defer in.Close()
	data, err := io.ReadAll(io.LimitReader(in, most))
	if err == nil {
		err = json.Unmarshal(data, to)
	}
	if err != nil {
		return nil, fmt.Errorf("read %s: %w", name, err)
	}
	return data, nil
}

// readBlob is readJSON for a file whose digest has to be right.
func (l ociLayout) readBlob(h v1.Hash, to any) ([]byte, error) {
	data, err := l.readJSON(blobName(h), to)
	if err != nil {
		return nil, err
	}
	if got, _, err := v1.SHA256(bytes.NewReader(data)); err != nil || got != h {
		return nil, fmt.Errorf("%s is damaged: its digest is %s", blobName(h), got)
	}
	return data, nil
}

func (l ociLayout) image() (v1.Image, error) {
	var index v1.IndexManifest
	if _, err := l.readJSON("index.json", &index); err != nil {
		return nil, fmt.Errorf("it is neither an archive of docker save nor an OCI layout: %w", err)
	}
	found, err := l.fitting(index, nil)
	if err != nil {
		return nil, err
	}
	if len(found) != 1 {
		return nil, fmt.Errorf("it has %d images for %s, and it should have one", len(found), here)
	}
	i := &layoutImage{files: l}
	if i.text, err = l.readBlob(found[0], &i.manifest); err != nil {
		return nil, err
	}
	return partial.CompressedToImage(i)
}

// fitting appends the images of an index, and of those below it, that this machine can run.
func (l ociLayout) fitting(index v1.IndexManifest, all []v1.Hash) ([]v1.Hash, error) {
	for _, d := range index.Manifests {
		switch {
		case d.Platform != nil && !d.Platform.Satisfies(here):
		case d.MediaType.IsIndex():
			var below v1.IndexManifest
			_, err := l.readBlob(d.Digest, &below)
			if err == nil {
				all, err = l.fitting(below, all)
			}
			if err != nil {
				return nil, err
			}
		case d.MediaType.IsImage() && !slices.Contains(all, d.Digest): // it is there once for each of its tags
			all = append(all, d.Digest)
		}
	}
	return all, nil
}

type layoutImage struct {
	files    ociLayout
	manifest v1.Manifest
	text     []byte
}

func (i *layoutImage) MediaType() (types.MediaType, error) { return types.OCIManifestSchema1, nil }
func (i *layoutImage) RawManifest() ([]byte, error)        { return i.text, nil }

func (i *layoutImage) RawConfigFile() ([]byte, error) {
	return i.files.readBlob(i.manifest.Config.Digest, new(v1.ConfigFile))
}

func (i *layoutImage) LayerByDigest(h v1.Hash) (partial.CompressedLayer, error) {
	for _, d := range i.manifest.Layers {
		if d.Digest == h {
			return layoutLayer{i.files, d}, nil
		}
	}
	return nil, fmt.Errorf("it has no layer %s", h)
}

type layoutLayer struct {
	files ociLayout
	d     v1.Descriptor
}

func (l layoutLayer) Digest() (v1.Hash, error)            { return l.d.Digest, nil }
func (l layoutLayer) Size() (int64, error)                { return l.d.Size, nil }
func (l layoutLayer) MediaType() (types.MediaType, error) { return l.d.MediaType, nil }
func (l layoutLayer) Compressed() (io.ReadCloser, error)  { return l.files(blobName(l.d.Digest)) }
