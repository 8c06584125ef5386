//go:build linux

package main

import (
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"runtime"
	"strings"

	"github.com/google/go-containerregistry/pkg/authn"
	"github.com/google/go-containerregistry/pkg/name"
	v1 "github.com/google/go-containerregistry/pkg/v1"
	"github.com/google/go-containerregistry/pkg/v1/layout"
	"github.com/google/go-containerregistry/pkg/v1/remote"
	"github.com/google/go-containerregistry/pkg/v1/tarball"

	"github.com/dewarhq/dewar/internal/untar"
	"github.com/dewarhq/dewar/sandbox/image"
)

// source is where an image comes from.
type source struct {
	v1.Image
	registry *remote.Puller  // nil: the image is on this machine
	repo     name.Repository // in the registry
	unpacked string          // a directory to remove at the end; empty: there is none
}

func (s *source) Close() error {
	if s.unpacked == "" {
		return nil
	}
	return os.RemoveAll(s.unpacked)
}

var here = v1.Platform{OS: "linux", Architecture: runtime.GOARCH}

func open(ctx context.Context, from string, to *image.Pull) (*source, error) {
	if !strings.HasPrefix(from, "/") {
		return openRegistry(ctx, from)
	}
	info, err := os.Stat(from)
	switch {
	case err != nil:
		return nil, err
	case info.IsDir():
		return openLayout(from)
	}
	if _, err := tarball.LoadManifest(func() (io.ReadCloser, error) { return os.Open(from) }); err == nil {
		i, err := tarball.ImageFromPath(from, nil)
		return &source{Image: i}, err
	}
	return openPackedLayout(from, to)
}

func openRegistry(ctx context.Context, from string) (*source, error) {
	s, found, err := lookUp(ctx, from)
	if err != nil {
		return nil, err
	}
	s.Image, err = found.Image()
	return s, err
}

// lookUp asks a registry what a name means. The source has no image yet.
func lookUp(ctx context.Context, from string) (*source, *remote.Descriptor, error) {
	ref, err := name.ParseReference(from)
	if err != nil {
		return nil, nil, err
	}
	registry, err := remote.NewPuller(remote.WithAuthFromKeychain(authn.DefaultKeychain), remote.WithPlatform(here),
		remote.WithTransport(&resuming{remote.DefaultTransport}), remote.WithUserAgent("dewar/"+version))
	if err != nil {
		return nil, nil, err
	}
	found, err := registry.Get(ctx, ref)
	return &source{registry: registry, repo: ref.Context()}, found, err
}

// openPackedLayout opens an OCI layout in a tar. Its index may be anywhere in it, so it is unpacked.
func openPackedLayout(from string, to *image.Pull) (*source, error) {
	in, err := os.Open(from)
	if err != nil {
		return nil, err
	}
	defer in.Close()
	dir, err := to.Scratch()
	if err != nil {
		return nil, err
	}
	if err := untar.Unpack(in, dir); err != nil {
		return nil, errors.Join(fmt.Errorf("it is neither an archive of docker save nor an OCI layout, or it is compressed: %w", err), os.RemoveAll(dir))
	}
	s, err := openLayout(dir)
	if err != nil {
		return nil, errors.Join(err, os.RemoveAll(dir))
	}
	s.unpacked = dir
	return s, nil
}

func openLayout(dir string) (*source, error) {
	index, err := layout.ImageIndexFromPath(dir)
	if err != nil {
		return nil, fmt.Errorf("it is no OCI layout; a directory with a root file system is used by isolation: {rootfs: DIRECTORY}: %w", err)
	}
	images, err := fitting(index)
	if err != nil {
		return nil, err
	}
	if len(images) != 1 {
		return nil, fmt.Errorf("it has %d images for %s, and it should have one", len(images), here)
	}
	return &source{Image: images[0]}, nil
}

// fitting returns the images of an index, and of those below it, that this machine can run.
func fitting(index v1.ImageIndex) ([]v1.Image, error) {
	list, err := index.IndexManifest()
	if err != nil {
		return nil, err
	}
	var all []v1.Image
	for _, d := range list.Manifests {
		switch {
		case d.Platform != nil && !d.Platform.Satisfies(here):
		case d.MediaType.IsIndex():
			below, err := index.ImageIndex(d.Digest)
			if err != nil {
				return nil, err
			}
			more, err := fitting(below)
			if err != nil {
				return nil, err
			}
			all = append(all, more...)
		case d.MediaType.IsImage():
			i, err := index.Image(d.Digest)
			if err != nil {
				return nil, err
			}
			all = append(all, i)
		}
	}
	return all, nil
}
