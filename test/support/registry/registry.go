// Package registry runs a container registry on loopback for tests, with images that contain
// busybox.
package registry

import (
	"compress/gzip"
	"io"
	"log"
	"net/http"
	"net/http/httptest"
	"os/exec"
	"runtime"
	"strings"
	"sync/atomic"
	"testing"

	"github.com/google/go-containerregistry/pkg/name"
	"github.com/google/go-containerregistry/pkg/registry"
	v1 "github.com/google/go-containerregistry/pkg/v1"
	"github.com/google/go-containerregistry/pkg/v1/empty"
	"github.com/google/go-containerregistry/pkg/v1/mutate"
	"github.com/google/go-containerregistry/pkg/v1/remote"
	"github.com/google/go-containerregistry/pkg/v1/tarball"

	"github.com/dewarhq/dewar/test/support/needs"
)

// Config is an image's command, environment, user and so on.
type Config = v1.Config

// Registry is a running registry. It stops when its test finishes.
type Registry struct {
	Host    string       // with its port
	Stall   atomic.Bool  // makes new blob requests hang
	Stalled atomic.Int32 // the number of hanging requests
	t       testing.TB
	layer   v1.Layer
}

// Start starts an empty registry.
func Start(t testing.TB) *Registry {
	t.Helper()
	const script = `umask 022; mkdir -p root/bin root/etc && cp "$0" root/bin/busybox
for name in sh cat grep httpd id nc sleep wget; do ln -s busybox root/bin/$name; done
echo web:x:12:34::/: > root/etc/passwd && tar -C root --owner=0 --group=0 -cf layer.tar .`
	pack := exec.Command("sh", "-ec", script, needs.Program(t, "busybox"))
	pack.Dir = t.TempDir()
	if out, err := pack.CombinedOutput(); err != nil {
		t.Fatalf("pack a layer: %v\n%s", err, out)
	}
	layer, err := tarball.LayerFromFile(pack.Dir+"/layer.tar", tarball.WithCompressionLevel(gzip.NoCompression))
	r := &Registry{t: t, layer: layer}
	r.check(err)
	inner := registry.New(registry.Logger(log.New(io.Discard, "", 0)))
	s := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, req *http.Request) {
		if !r.Stall.Load() || !strings.Contains(req.URL.Path, "/blobs/") {
			inner.ServeHTTP(w, req)
			return
		}
		r.Stalled.Add(1)
		defer r.Stalled.Add(-1)
		select {
		case <-req.Context().Done():
		case <-t.Context().Done():
		}
	}))
	t.Cleanup(s.Close)
	r.Host = s.Listener.Addr().String()
	return r
}

// Push adds a busybox image with a tag such as "web:1", and returns its digest. The image has
// the user web (12:34).
func (r *Registry) Push(tag string, c Config) string {
	r.t.Helper()
	return r.push(tag, c, r.layer)
}

// PushLayers is like Push for an image that consists of the given tar files, lowest layer
// first.
func (r *Registry) PushLayers(tag string, c Config, tars ...string) string {
	r.t.Helper()
	var layers []v1.Layer
	for _, tar := range tars {
		layer, err := tarball.LayerFromFile(tar, tarball.WithCompressionLevel(gzip.NoCompression))
		r.check(err)
		layers = append(layers, layer)
	}
	return r.push(tag, c, layers...)
}

func (r *Registry) push(tag string, c Config, layers ...v1.Layer) string {
	r.t.Helper()
	i, err := mutate.ConfigFile(empty.Image, &v1.ConfigFile{OS: "linux", Architecture: runtime.GOARCH, Config: c})
	r.check(err)
	i, err = mutate.AppendLayers(i, layers...)
	r.check(err)
	ref, err := name.ParseReference(r.Host + "/" + tag)
	r.check(err)
	r.check(remote.Write(ref, i))
	digest, err := i.Digest()
	r.check(err)
	return digest.String()
}

func (r *Registry) check(err error) {
	r.t.Helper()
	if err != nil {
		r.t.Fatal(err)
	}
}
