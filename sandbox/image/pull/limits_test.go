//go:build linux

package pull

import (
	"net/http"
	"path/filepath"
	"strings"
	"testing"

	"github.com/google/go-containerregistry/pkg/name"
	v1 "github.com/google/go-containerregistry/pkg/v1"
	"github.com/google/go-containerregistry/pkg/v1/empty"
	"github.com/google/go-containerregistry/pkg/v1/layout"
	"github.com/google/go-containerregistry/pkg/v1/mutate"
	"github.com/google/go-containerregistry/pkg/v1/tarball"

	"github.com/dewarhq/dewar/test/support/needs"
)

func expectPullError(t *testing.T, imageName, want string) {
	t.Helper()
	if err := pull(t.Context(), newStore(t), imageName); err == nil || !strings.Contains(err.Error(), want) {
		t.Errorf("%s: got %.300v, want %q", imageName, err, want)
	}
}

func TestLargeConfigIsRejectedFromEverySource(t *testing.T) {
	needs.Time(t)
	i := must(mutate.Config(exampleImage(), v1.Config{Env: make([]string, maxMetadataValues)}))
	archive, dir := filepath.Join(t.TempDir(), "image.tar"), t.TempDir()
	if err := tarball.WriteToFile(archive, must(name.NewTag("web:1")), i); err != nil {
		t.Fatal(err)
	}
	if err := must(layout.Write(dir, empty.Index)).AppendImage(i); err != nil {
		t.Fatal(err)
	}
	for _, imageName := range []string{archive, dir, newRegistry(t, i, nil)} {
		expectPullError(t, imageName, "image metadata is too large: more than 100000 JSON values")
	}
}

func TestLargeRegistryResponsesAreRejected(t *testing.T) {
	needs.Time(t)
	for _, path := range []string{"/manifests/", "/blobs/"} {
		imageName := newRegistry(t, exampleImage(), func(next http.Handler) http.Handler {
			return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
				if !strings.Contains(r.URL.Path, path) {
					next.ServeHTTP(w, r)
					return
				}
				w.(http.Flusher).Flush() // no Content-Length
				_, _ = w.Write(make([]byte, maxMetadataSize+1))
			})
		})
		expectPullError(t, imageName, "image metadata is too large: more than 16 MiB")
	}
}

func TestNestedIndexesAreLimited(t *testing.T) {
	needs.Time(t)
	index := mutate.AppendManifests(empty.Index, mutate.IndexAddendum{Add: exampleImage()})
	for range maxMetadataDocuments {
		index = mutate.AppendManifests(empty.Index, mutate.IndexAddendum{Add: index})
	}
	dir := t.TempDir()
	must(layout.Write(dir, index))
	expectPullError(t, dir, "more than 100 documents")
}

func TestLargePasswdIsRejected(t *testing.T) {
	i := must(mutate.AppendLayers(exampleImage(), layerOf("etc/passwd", []byte(strings.Repeat("web\n", maxUserFileLines+1)))))
	expectPullError(t, newRegistry(t, i, nil), "/etc/passwd is too large")
}
