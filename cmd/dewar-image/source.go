//go:build linux

package main

import (
	"context"
	"fmt"
	"os"
	"runtime"
	"slices"
	"strings"

	"github.com/google/go-containerregistry/pkg/authn"
	"github.com/google/go-containerregistry/pkg/name"
	v1 "github.com/google/go-containerregistry/pkg/v1"
	"github.com/google/go-containerregistry/pkg/v1/remote"
)

// source is where an image comes from.
type source struct {
	v1.Image
	registry *remote.Puller  // nil: the image is on this machine
	repo     name.Repository // in the registry
	archive  *archive        // nil: it is in none
}

var here = v1.Platform{OS: "linux", Architecture: runtime.GOARCH}

func open(ctx context.Context, from string) (*source, error) {
	if !strings.HasPrefix(from, "/") {
		return openRegistry(ctx, from)
	}
	info, err := os.Stat(from)
	if err != nil {
		return nil, err
	}
	s := &source{}
	if info.IsDir() {
		s.Image, err = openDirectory(from)
	} else {
		s.archive = &archive{path: from}
		s.Image, err = s.archive.image()
	}
	return s, err
}

// checkPlatform refuses an image that this machine cannot run. That of a registry's index always fits.
func checkPlatform(c *v1.ConfigFile) error {
	older := map[string]string{"amd64": "386", "arm64": "arm"}
	if c.OS != "" && c.OS != here.OS || !slices.Contains([]string{"", here.Architecture, older[here.Architecture]}, c.Architecture) {
		return fmt.Errorf("it is for %s/%s: build it for %s", c.OS, c.Architecture, here)
	}
	return nil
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
		remote.WithTransport(&resuming{loginsByTLS{impatient(silence)}}), remote.WithUserAgent("dewar/"+version))
	if err != nil {
		return nil, nil, err
	}
	found, err := registry.Get(ctx, ref)
	return &source{registry: registry, repo: ref.Context()}, found, err
}
