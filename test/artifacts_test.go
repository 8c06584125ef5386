package test

import (
	"archive/tar"
	"bytes"
	"compress/gzip"
	"crypto/sha256"
	"errors"
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/dewarhq/dewar/test/support/needs"
	"github.com/dewarhq/dewar/test/support/wait"
)

// siteArchive returns a tar.gz that contains index.html.
func siteArchive(t *testing.T) []byte {
	var b bytes.Buffer
	z := gzip.NewWriter(&b)
	w := tar.NewWriter(z)
	headerErr := w.WriteHeader(&tar.Header{Name: "index.html", Mode: 0o644, Size: 5})
	_, writeErr := io.WriteString(w, "shop\n")
	if err := errors.Join(headerErr, writeErr, w.Close(), z.Close()); err != nil {
		t.Fatal(err)
	}
	return b.Bytes()
}

// serveFiles starts a server that responds with files by path, and returns its URL.
func serveFiles(t *testing.T, files map[string][]byte) string {
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if data, ok := files[r.URL.Path]; ok {
			_, _ = w.Write(data)
			return
		}
		http.NotFound(w, r)
	}))
	t.Cleanup(server.Close)
	return server.URL
}

// A failed download replaces nothing, and a task that is started again keeps its changes.
func TestSandboxIsPopulatedOnce(t *testing.T) {
	repo := serveFiles(t, map[string][]byte{"/1.tgz": siteArchive(t)})
	file := filepath.Join(t.TempDir(), "task.yaml")
	text := fmt.Sprintf(`{name: shop, artifacts: [{url: "%s/{{version}}.tgz"}], files: [{path: conf, content: "first\n"}],
processes: [{name: p, cmdline: "echo run >> index.html; echo run >> conf; exec sleep 1000"}]}`, repo)
	if err := os.WriteFile(file, []byte(text), 0o644); err != nil {
		t.Fatal(err)
	}
	f := newFixture(t)
	f.dewar(0, "run", "--detach", "--task-id", "shop", "--bind", "version=1", file)
	t.Cleanup(func() { f.dewar(0, "kill", "shop") })
	wait.Until(t, "the first run", func() bool { return f.read("shop", "conf") == "first\nrun\n" })

	f.dewar(111, "run", "--detach", "--task-id", "shop", "--bind", "version=2", "--replace", file)
	if entries, err := os.ReadDir(f.root); len(entries) != 1 {
		t.Errorf("the task root contains %v, %v; want only the first task", entries, err)
	}
	f.dewar(0, "exec", "shop", "p", "--", "true")

	f.dewar(0, "kill", "shop")
	f.dewar(0, "start", "shop")
	wait.Until(t, "the second run", func() bool { return f.read("shop", "conf") == "first\nrun\nrun\n" })
	if got, want := f.read("shop", "index.html"), "shop\nrun\nrun\n"; got != want {
		t.Errorf("index.html contains %q, want %q", got, want)
	}
}

func TestOneOffRejectsChangedArtifact(t *testing.T) {
	needs.Time(t)
	t.Parallel()
	www := t.TempDir()
	server := httptest.NewServer(http.FileServer(http.Dir(www)))
	defer server.Close()
	file := filepath.Join(www, "task.yaml")
	write(t, file, fmt.Sprintf(`{name: shop, artifacts: [{url: "%s/latest"}], processes: [{name: p, cmdline: "exec sleep 1000"}]}`, server.URL))
	write(t, filepath.Join(www, "latest"), "first")
	f := newFixture(t)
	f.dewar(0, "run", "--detach", "--task-id", "shop", file)
	t.Cleanup(func() { f.dewar(0, "kill", "shop") })
	command := []string{"--new", "shop", "--", "cat", "latest"}
	checkEqual(t, "the release", "first", f.dewar(0, "exec", command...))
	write(t, filepath.Join(www, "latest"), "second")
	checkEqual(t, "the output", "", f.dewar(111, "exec", command...))

	must(t, os.Remove(filepath.Join(f.root, "shop/.digests"))) // as for a task of an earlier release
	checkEqual(t, "the release", "second", f.dewar(0, "exec", command...))
}

// However long ago a service was started, its replacement finds the artifact in the cache.
func TestGCKeepsArtifactsInUse(t *testing.T) {
	content := bytes.Repeat([]byte("jar\n"), 1<<18)
	file := filepath.Join(t.TempDir(), "task.yaml")
	text := fmt.Sprintf(`{name: shop, artifacts: [{url: "%s/app.jar", sha256: "%X"}], processes: [{name: p, cmdline: "rm app.jar; exec sleep 1000"}]}`,
		serveFiles(t, map[string][]byte{"/app.jar": content}), sha256.Sum256(content))
	if err := os.WriteFile(file, []byte(text), 0o644); err != nil {
		t.Fatal(err)
	}
	f := newFixture(t)
	store := t.TempDir()
	f.env = append(f.env, "DEWAR_IMAGES="+store, "DEWAR_MESOS_ROOT="+t.TempDir())
	f.dewar(0, "run", "--detach", "--wait", "--task-id", "shop", file)
	kill := sync.OnceFunc(func() { f.dewar(0, "kill", "shop") })
	t.Cleanup(kill)
	wait.Until(t, "the task to remove its copy", func() bool {
		_, err := os.Stat(filepath.Join(f.root, "shop/sandbox/app.jar"))
		return errors.Is(err, os.ErrNotExist)
	})
	cached, err := filepath.Glob(filepath.Join(store, "artifacts/*/*"))
	if err != nil || len(cached) != 1 {
		t.Fatalf("the cache contains %q, %v", cached, err)
	}
	if err := os.Chtimes(cached[0], time.Time{}, time.Now().AddDate(0, -1, 0)); err != nil {
		t.Fatal(err)
	}
	if got := f.dewar(0, "top", "--disk"); !strings.Contains(got, "1.0 MB of cached artifacts") {
		t.Errorf("top --disk omits the cache:\n%s", got)
	}
	checkKept := func(want bool, flags ...string) {
		t.Helper()
		output := f.dewar(0, "gc", flags...)
		if _, err := os.Stat(cached[0]); (err == nil) != want {
			t.Fatalf("gc %q printed %q; stat: %v; want kept %t", flags, output, err, want)
		}
	}
	earlier, otherURL := cached[0][:strings.LastIndexByte(cached[0], '-')], cached[0][:len(cached[0])-16]+strings.Repeat("0", 16)
	write(t, earlier, "cached by 0.15")
	write(t, otherURL, "cached for a signed URL that has been replaced")
	checkKept(true, "--max-size", "1")
	must(t, os.Remove(earlier))
	if _, err := os.Stat(otherURL); err == nil {
		t.Error("gc has kept the entry of another URL")
	}
	kill()
	checkKept(true, "--max-size", "1GB")
	if got := f.dewar(0, "gc", "--dry-run", "--max-age", "1ms"); !strings.Contains(got, "not used recently") {
		t.Errorf("gc would keep an expired artifact:\n%s", got)
	}
	checkKept(true, "--max-size", "900KB") // the task fits, and its next run needs the artifact
	checkContains(t, "the dry run", f.dewar(0, "gc", "--dry-run", "--max-size", "1"), "artifact ")
	checkKept(false, "--max-size", "1")
}
