//go:build linux

package pull

import (
	"archive/tar"
	"bytes"
	"compress/gzip"
	"context"
	"encoding/base64"
	"errors"
	"fmt"
	"io"
	"log"
	"math/rand/v2"
	"net/http"
	"net/http/httptest"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"sync/atomic"
	"testing"

	"github.com/google/go-containerregistry/pkg/name"
	"github.com/google/go-containerregistry/pkg/registry"
	v1 "github.com/google/go-containerregistry/pkg/v1"
	"github.com/google/go-containerregistry/pkg/v1/empty"
	"github.com/google/go-containerregistry/pkg/v1/layout"
	"github.com/google/go-containerregistry/pkg/v1/mutate"
	"github.com/google/go-containerregistry/pkg/v1/remote"
	"github.com/google/go-containerregistry/pkg/v1/tarball"

	"github.com/dewarhq/dewar/sandbox/image"
	"github.com/dewarhq/dewar/test/support/needs"
)

func must[T any](v T, err error) T {
	if err != nil {
		panic(err)
	}
	return v
}

// layerOf returns a layer with one file.
func layerOf(path string, content []byte) v1.Layer {
	var b bytes.Buffer
	w := tar.NewWriter(&b)
	if err := w.WriteHeader(&tar.Header{Name: path, Typeflag: tar.TypeReg, Mode: 0o644, Size: int64(len(content))}); err != nil {
		panic(err)
	}
	must(w.Write(content))
	if err := w.Close(); err != nil {
		panic(err)
	}
	return must(tarball.LayerFromOpener(func() (io.ReadCloser, error) { return io.NopCloser(bytes.NewReader(b.Bytes())), nil }, tarball.WithCompressionLevel(gzip.BestSpeed)))
}

// exampleImage returns an image with a user, a small layer and a 1 MB layer.
func exampleImage() v1.Image {
	noise := make([]byte, 1<<20)
	for i := range noise {
		noise[i] = byte(rand.Uint32())
	}
	i := must(mutate.AppendLayers(empty.Image, layerOf("etc/passwd", []byte("root:x:0:0::/:\nweb:x:12:34::/:\n")), layerOf("noise", noise)))
	c := must(i.ConfigFile()).DeepCopy()
	c.OS, c.Architecture = hostPlatform.OS, hostPlatform.Architecture
	c.Config = v1.Config{Entrypoint: []string{"/bin/web"}, Cmd: []string{"-v"}, Env: []string{"A=b"}, WorkingDir: "/srv", User: "web", StopSignal: "SIGQUIT"}
	return must(mutate.ConfigFile(i, c))
}

// newRegistry starts a registry on loopback with the example, and returns the image's name.
func newRegistry(t *testing.T, i v1.Image, middleware func(http.Handler) http.Handler) string {
	t.Helper()
	inner := registry.New(registry.Logger(log.New(io.Discard, "", 0)))
	filled := httptest.NewServer(inner)
	defer filled.Close()
	if err := remote.Write(must(name.ParseReference(strings.TrimPrefix(filled.URL, "http://")+"/web:1")), i); err != nil {
		t.Fatal(err)
	}
	if middleware == nil {
		middleware = func(h http.Handler) http.Handler { return h }
	}
	s := httptest.NewServer(middleware(inner))
	t.Cleanup(s.Close)
	return strings.TrimPrefix(s.URL, "http://") + "/web:1"
}

func newStore(t *testing.T) image.Store {
	t.Helper()
	needs.Root(t)
	t.Setenv("DOCKER_CONFIG", t.TempDir())
	return image.Store(t.TempDir() + "/images")
}

func mustPull(t *testing.T, s image.Store, imageName string) {
	t.Helper()
	if err := pull(context.Background(), s, imageName); err != nil {
		t.Fatal(err)
	}
	i, err := s.Find(imageName)
	if err != nil {
		t.Fatal(err)
	}
	if got, want := strings.TrimSpace(fmt.Sprintln(len(i.Layers), i.Command, i.Env, i.Cwd, i.User, i.StopSignal)), "2 [/bin/web -v] [A=b] /srv 12:34 SIGQUIT"; got != want {
		t.Errorf("%s: pulled %s, want %s", imageName, got, want)
	}
	left, err := filepath.Glob(string(s) + "/layers/*.part")
	if err != nil || len(left) > 0 {
		t.Errorf("%s: partial layers left: %v, %v", imageName, left, err)
	}
}

func TestPullFromEachSource(t *testing.T) {
	s, i, dir := newStore(t), exampleImage(), t.TempDir()
	mustPull(t, s, newRegistry(t, i, nil))
	if err := tarball.WriteToFile(dir+"/saved.tar", must(name.NewTag("web:1")), i); err != nil {
		t.Fatal(err)
	}
	mustPull(t, s, dir+"/saved.tar")
	must(layout.Write(dir+"/layout", mutate.AppendManifests(empty.Index, mutate.IndexAddendum{Add: i})))
	mustPull(t, s, dir+"/layout")
	if out, err := exec.Command("tar", "-C", dir+"/layout", "-cf", dir+"/layout.tar", ".").CombinedOutput(); err != nil {
		t.Fatalf("%v: %s", err, out)
	}
	mustPull(t, s, dir+"/layout.tar")
	if all, err := s.List(); err != nil || len(all) != 1 || len(all[0].Names) != 4 {
		t.Errorf("got %+v, %v; want one image with four names", all, err)
	}
}

// An interrupted download is resumed with a range request, which the server may ignore.
func TestPullResumes(t *testing.T) {
	for _, ranges := range []bool{true, false} {
		t.Run(fmt.Sprintf("ranges %t", ranges), func(t *testing.T) {
			s, i := newStore(t), exampleImage()
			big := must(must(i.Layers())[1].Digest()).String()
			var rangeRequests, fetches atomic.Int32
			imageName := newRegistry(t, i, func(h http.Handler) http.Handler {
				return http.HandlerFunc(func(w http.ResponseWriter, req *http.Request) {
					if req.Method != http.MethodGet || !strings.HasSuffix(req.URL.Path, big) {
						h.ServeHTTP(w, req)
						return
					}
					if req.Header.Get("Range") != "" {
						rangeRequests.Add(1)
					}
					recorder := httptest.NewRecorder()
					plain := req.Clone(req.Context())
					plain.Header.Del("Range")
					h.ServeHTTP(recorder, plain)
					if !ranges {
						req = plain
					}
					if n := fetches.Add(1); n <= 2 {
						w = &truncatingWriter{w, int(n) * 300_000}
					}
					http.ServeContent(w, req, "", must(http.ParseTime("Mon, 02 Jan 2006 15:04:05 GMT")), bytes.NewReader(recorder.Body.Bytes()))
				})
			})
			mustPull(t, s, imageName)
			if fetches.Load() != 3 || rangeRequests.Load() != 2 {
				t.Errorf("the layer was fetched %d times, %d times in part", fetches.Load(), rangeRequests.Load())
			}
		})
	}
}

// truncatingWriter aborts the response after a number of bytes.
type truncatingWriter struct {
	http.ResponseWriter
	left int
}

func (w *truncatingWriter) Write(b []byte) (int, error) {
	n, err := w.ResponseWriter.Write(b[:min(len(b), w.left)])
	w.left -= n
	if w.left == 0 {
		if f, ok := w.ResponseWriter.(http.Flusher); ok {
			f.Flush()
		}
		panic(http.ErrAbortHandler)
	}
	return n, err
}

// A layer with the wrong content is never used, not even as a prefix by the next pull.
func TestPullRejectsCorruptLayer(t *testing.T) {
	s, i := newStore(t), exampleImage()
	big := must(must(i.Layers())[1].Digest()).String()
	var wrong atomic.Bool
	wrong.Store(true)
	imageName := newRegistry(t, i, func(h http.Handler) http.Handler {
		return http.HandlerFunc(func(w http.ResponseWriter, req *http.Request) {
			if !wrong.Load() || req.Method != http.MethodGet || !strings.HasSuffix(req.URL.Path, big) {
				h.ServeHTTP(w, req)
				return
			}
			all := httptest.NewRecorder()
			h.ServeHTTP(all, req)
			body := slices.Clone(all.Body.Bytes())
			body[len(body)/2]++
			must(w.Write(body))
		})
	})
	err := pull(context.Background(), s, imageName)
	t.Log(err)
	if err == nil {
		t.Error("the pull of a corrupt layer succeeded, want an error")
	}
	all, err := s.List()
	if err != nil {
		t.Fatalf("List: %v", err)
	}
	if len(all) != 0 {
		t.Errorf("the store has %v, want no images", all)
	}
	wrong.Store(false)
	mustPull(t, s, imageName)
}

func TestPullWithCredentials(t *testing.T) {
	s, i := newStore(t), exampleImage()
	login := base64.StdEncoding.EncodeToString([]byte("me:secret"))
	imageName := newRegistry(t, i, func(h http.Handler) http.Handler {
		return http.HandlerFunc(func(w http.ResponseWriter, req *http.Request) {
			if req.Header.Get("Authorization") != "Basic "+login {
				w.Header().Set("WWW-Authenticate", `Basic realm="here"`)
				w.WriteHeader(http.StatusUnauthorized)
				return
			}
			h.ServeHTTP(w, req)
		})
	})
	if err := pull(context.Background(), s, imageName); err == nil {
		t.Error("pulled without a login")
	}
	host, _, _ := strings.Cut(imageName, "/")
	config := fmt.Sprintf(`{"auths": {%q: {"auth": %q}}}`, host, login)
	if err := os.WriteFile(os.Getenv("DOCKER_CONFIG")+"/config.json", []byte(config), 0o600); err != nil {
		t.Fatal(err)
	}
	mustPull(t, s, imageName)

	// An executor has no HOME.
	home := t.TempDir()
	shell(t, home, `cp -r "$DOCKER_CONFIG" .docker; echo "root:x:0:0::$PWD:" > passwd`)
	cmd := exec.Command("unshare", "--mount", "sh", "-ec", `mount --bind "$0" /etc/passwd; exec "$@"`, home+"/passwd", must(os.Executable()), "digest", imageName)
	cmd.Env = []string{"PATH=" + os.Getenv("PATH"), "DEWAR_TEST_IS_IMAGE=yes", "GORACE=atexit_sleep_ms=0"}
	if out, err := cmd.CombinedOutput(); err != nil {
		t.Errorf("without HOME: %v: %s", err, out)
	}

	t.Setenv("PATH", os.Getenv("DOCKER_CONFIG")+":"+os.Getenv("PATH"))
	shell(t, os.Getenv("DOCKER_CONFIG"), `echo '{"credsStore": "test"}' > config.json
cat > docker-credential-test <<END
#!/bin/sh
echo '{"Username": "me", "Secret": "secret"}'
END
chmod +x docker-credential-test`)
	mustPull(t, s, imageName)
}

func TestPullRejectsNonImages(t *testing.T) {
	s, dir := newStore(t), t.TempDir()
	if err := errors.Join(os.WriteFile(dir+"/text", []byte("hello"), 0o644), os.Mkdir(dir+"/empty", 0o755)); err != nil {
		t.Fatal(err)
	}
	for _, imageName := range []string{dir + "/text", dir + "/empty", dir + "/missing", "No Name", newRegistry(t, exampleImage(), nil) + "x"} {
		err := pull(context.Background(), s, imageName)
		t.Log(err)
		if err == nil {
			t.Errorf("pulled %s", imageName)
		}
	}
}

// TestMain lets the test binary act as dewar-image.
func TestMain(m *testing.M) {
	if os.Getenv("DEWAR_TEST_IS_IMAGE") != "" {
		os.Exit(Main("test"))
	}
	os.Exit(m.Run())
}
