//go:build linux

package main

import (
	"context"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"maps"
	"os"
	"path"
	"slices"
	"syscall"
	"time"

	v1 "github.com/google/go-containerregistry/pkg/v1"
	"github.com/moby/sys/user"
	"golang.org/x/sync/errgroup"

	"github.com/dewarhq/dewar/sandbox/image"
)

// pull puts an image into the store.
func pull(ctx context.Context, store image.Store, from string) (err error) {
	p := newProgress(from)
	defer p.Close()
	to, err := store.Pull()
	if err != nil {
		return err
	}
	defer func() { err = errors.Join(err, to.Close()) }()
	src, err := open(ctx, from)
	if err != nil {
		return err
	}
	config, err := src.ConfigFile()
	if err == nil {
		err = checkPlatform(config)
	}
	if err != nil {
		return err
	}
	id, err := src.ConfigName()
	if err != nil {
		return err
	}
	layers, err := src.Layers()
	if err != nil {
		return err
	}
	if len(layers) == 0 || len(layers) != len(config.RootFS.DiffIDs) {
		return fmt.Errorf("it has %d layers, and its configuration names %d", len(layers), len(config.RootFS.DiffIDs))
	}
	if err := src.unpack(ctx, store, to, layers, config.RootFS.DiffIDs, p); err != nil {
		return err
	}
	c := config.Config
	i := image.Image{
		ID: id.String(), Names: []string{from}, Layers: to.Layers(), Pulled: time.Now(),
		Command: slices.Concat(c.Entrypoint, c.Cmd), Env: c.Env, StopSignal: c.StopSignal,
		Cwd: path.Join("/", c.WorkingDir), Volumes: slices.Sorted(maps.Keys(c.Volumes)),
	}
	if err := findUser(&i, to, c.User); err != nil && c.User != "" { // root needs no entry
		return fmt.Errorf("find the image's user %s: %w", c.User, err)
	}
	_, err = store.Put(i)
	return err
}

// unpack adds all layers. Several are fetched at once, and unpacked from the bottom up.
func (s *source) unpack(ctx context.Context, store image.Store, to *image.Pull, layers []v1.Layer, contents []v1.Hash, p *progress) error {
	const downloads = 3
	next := make([]*image.Layer, len(layers))
	for i := range layers {
		l, err := to.Next(contents[i].String())
		if err != nil {
			return err
		}
		defer l.Close()
		next[i] = l
	}
	if top := len(next) - 1; s.archive != nil && top > 0 && !next[top-1].Ready() { // two or more are missing
		s.archive.decompress(string(store))
		defer s.archive.plain.Close()
	}
	g, ctx := errgroup.WithContext(ctx)
	g.SetLimit(downloads + 1)
	fetched := make([]chan struct{}, len(layers))
	for i := range fetched {
		fetched[i] = make(chan struct{})
	}
	g.Go(func() error {
		for i, l := range layers {
			select {
			case <-ctx.Done():
				return ctx.Err()
			case <-fetched[i]:
			}
			err := next[i].Add(func() (io.ReadCloser, error) {
				if s.registry == nil {
					return l.Uncompressed()
				}
				return uncompressed(l, next[i].Download())
			})
			if errors.Is(err, image.ErrDigest) && s.registry != nil {
				err = errors.Join(err, os.Remove(next[i].Download()))
			}
			if err != nil {
				return err
			}
		}
		return nil
	})
	for i, l := range layers {
		if s.registry == nil || next[i].Ready() {
			close(fetched[i])
			continue
		}
		if size, err := l.Size(); err == nil {
			p.size.Add(size)
		}
		path := next[i].Download()
		if there, err := os.Stat(path); err == nil {
			p.add(there.Size())
		}
		g.Go(func() error {
			err := s.download(ctx, l, path, p)
			if err == nil {
				close(fetched[i])
			}
			return err
		})
	}
	err := g.Wait()
	if diskFull(err) { // running tasks need the room more than the next pull needs a beginning
		for _, l := range next {
			err = errors.Join(err, l.Discard())
		}
	}
	return err
}

func diskFull(err error) bool {
	return errors.Is(err, syscall.ENOSPC) || errors.Is(err, syscall.EDQUOT)
}

// findUser sets the user of an image, with its groups and its home, from the files in the image. An
// image that names none runs as root.
func findUser(i *image.Image, p *image.Pull, name string) error {
	var files [2]io.Reader
	for n, path := range []string{"/etc/passwd", "/etc/group"} {
		f, err := p.Open(path)
		if errors.Is(err, fs.ErrNotExist) {
			continue
		}
		if err != nil {
			return err
		}
		defer f.Close()
		files[n] = f
	}
	found, err := user.GetExecUser(name, nil, files[0], files[1])
	if err != nil {
		return err
	}
	if name != "" {
		i.User = fmt.Sprintf("%d:%d", found.Uid, found.Gid)
	}
	i.Groups = found.Sgids
	if home := path.Join("/", found.Home); home != "/" && p.HasDir(home) {
		i.Home = home
	}
	return nil
}
