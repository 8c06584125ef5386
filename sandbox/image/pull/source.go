//go:build linux

package pull

import (
	"context"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"strings"

	v1 "github.com/google/go-containerregistry/pkg/v1"
)

// source is where an image comes from.
type source struct {
	v1.Image
	registry *repository // nil for a local image
	archive  *archive    // nil unless the source is an archive
}

// readVolumes returns the VOLUMEs that an image declares, without reading its layers.
func readVolumes(ctx context.Context, imageName string) ([]string, error) {
	if info, err := os.Stat(imageName); err == nil && info.IsDir() && filepath.IsAbs(imageName) && !isLayout(imageName) {
		return nil, nil // a root file system has no configuration, and opening it reads all of its files
	}
	p := newProgress(imageName)
	defer p.Close()
	src, err := openSource(ctx, imageName, p)
	if err != nil {
		return nil, err
	}
	config, err := src.ConfigFile()
	if err != nil {
		return nil, err
	}
	return slices.Sorted(maps.Keys(config.Config.Volumes)), nil
}

func openSource(ctx context.Context, imageName string, p *progress) (*source, error) {
	if !strings.HasPrefix(imageName, "/") {
		registry, manifest, err := resolveReference(ctx, imageName, p.logf)
		if err != nil {
			return nil, err
		}
		i, err := registry.image(ctx, manifest)
		return &source{Image: i, registry: registry}, err
	}
	info, err := os.Stat(imageName)
	if err != nil {
		return nil, err
	}
	s := &source{}
	if info.IsDir() {
		s.Image, err = openDirectory(imageName)
	} else {
		s.archive = &archive{path: imageName}
		s.Image, err = s.archive.image()
	}
	return s, err
}
