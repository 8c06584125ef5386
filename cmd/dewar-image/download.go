//go:build linux

package main

import (
	"context"
	"errors"
	"fmt"
	"io"
	"net/http"
	"os"
	"strings"
	"time"

	v1 "github.com/google/go-containerregistry/pkg/v1"
	"github.com/google/go-containerregistry/pkg/v1/partial"
)

// stored is a compressed layer in a file.
type stored struct {
	v1.Layer
	path string
}

func (s stored) Compressed() (io.ReadCloser, error) { return os.Open(s.path) }

// download fetches a layer into a file, after what is there already.
func (s *source) download(ctx context.Context, l v1.Layer, path string, p *progress) error {
	const tries, pause = 5, time.Second // in a row without another byte
	digest, err := l.Digest()
	if err != nil {
		return err
	}
	size, err := l.Size()
	if err != nil {
		return err
	}
	f, err := os.OpenFile(path, os.O_RDWR|os.O_CREATE, 0o600)
	if err != nil {
		return err
	}
	defer f.Close()
	anew := false
	for failed := 0; ; {
		before, err := f.Seek(0, io.SeekEnd)
		if err != nil {
			return err
		}
		err = s.fetch(ctx, digest, part{f, before, size}, p)
		if err == nil {
			return nil
		}
		after, seekErr := f.Seek(0, io.SeekEnd)
		switch {
		case seekErr != nil || ctx.Err() != nil || diskFull(err):
			return errors.Join(err, seekErr)
		case after >= size && !anew: // all is there and it is wrong, perhaps because of its beginning
			anew = true
			p.add(-after)
			if err := f.Truncate(0); err != nil {
				return err
			}
			continue
		case after >= size:
			return errors.Join(fmt.Errorf("fetch the layer %s: %w", digest, err), os.Remove(path))
		case after > before:
			failed = 0
		}
		if failed++; failed == tries {
			return fmt.Errorf("fetch the layer %s: %w; the next pull goes on at %d of %d bytes", digest, err, after, size)
		}
		select {
		case <-ctx.Done():
		case <-time.After(time.Duration(failed) * pause):
		}
	}
}

// fetch appends the rest of a layer to its first bytes. The library compares the digest of the whole,
// so it reads those, too.
func (s *source) fetch(ctx context.Context, digest v1.Hash, there part, p *progress) error {
	l, err := s.registry.Layer(context.WithValue(ctx, resumed{}, there), s.repo.Digest(digest.String()))
	if err != nil {
		return err
	}
	in, err := l.Compressed()
	if err != nil {
		return err
	}
	if _, err = io.CopyN(io.Discard, in, there.have); err == nil {
		_, err = io.Copy(io.MultiWriter(there.f, p), in)
	}
	return errors.Join(err, in.Close())
}

type resumed struct{}

// part is the beginning of a layer that is there.
type part struct {
	f          *os.File
	have, size int64
}

// resuming is a transport that asks registries for the rest of a layer only, and answers with all of
// it, because the library cannot go on in the middle.
type resuming struct{ next http.RoundTripper }

func (r *resuming) RoundTrip(q *http.Request) (*http.Response, error) {
	p, ok := q.Context().Value(resumed{}).(part)
	p.have = min(p.have, p.size-1) // a range cannot be empty
	// Registries redirect to other servers for the layers themselves.
	if !ok || p.have <= 0 || q.Method != http.MethodGet || !strings.Contains(q.URL.Path, "/blobs/") && q.Response == nil {
		return r.next.RoundTrip(q)
	}
	rest := q.Clone(q.Context())
	rest.Header.Set("Range", fmt.Sprintf("bytes=%d-%d", p.have, p.size-1)) // not all registries take an open end
	a, err := r.next.RoundTrip(rest)
	if err != nil {
		return nil, err
	}
	switch {
	case a.StatusCode == http.StatusPartialContent && strings.HasPrefix(a.Header.Get("Content-Range"), fmt.Sprintf("bytes %d-", p.have)):
	case a.StatusCode == http.StatusRequestedRangeNotSatisfiable: // it has no ranges
		if err := a.Body.Close(); err != nil {
			return nil, err
		}
		return r.next.RoundTrip(q)
	default:
		return a, nil
	}
	a.StatusCode, a.Status = http.StatusOK, "200 OK"
	a.Header.Del("Content-Range")
	if a.ContentLength >= 0 {
		a.ContentLength += p.have
	}
	a.Body = readCloser{io.MultiReader(io.NewSectionReader(p.f, 0, p.have), a.Body), a.Body}
	return a, nil
}

// uncompressed opens the tar in a downloaded layer.
func uncompressed(l v1.Layer, path string) (io.ReadCloser, error) {
	whole, err := partial.CompressedToLayer(stored{l, path})
	if err != nil {
		return nil, err
	}
	return whole.Uncompressed()
}
