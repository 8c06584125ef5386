//go:build linux

package pull

import (
	"archive/tar"
	"bytes"
	"crypto/sha256"
	"encoding/pem"
	"errors"
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/dewarhq/dewar/internal/safefile"
	"github.com/dewarhq/dewar/sandbox/image"
	"github.com/dewarhq/dewar/task"
	"github.com/dewarhq/dewar/test/support/needs"
	"github.com/dewarhq/dewar/test/support/wait"
)

var (
	artifactData   = []byte(strings.Repeat("0123456789", 1000))
	artifactDigest = fmt.Sprintf("%x", sha256.Sum256(artifactData))
)

// artifactHost is an agent's store and an HTTP server.
type artifactHost struct {
	*testing.T
	store  image.Store
	server *httptest.Server
	env    []string

	mu     sync.Mutex
	ranges []string // the Range header of each request
}

// newArtifactHost starts a server whose handler gets the number of the request, from 1.
func newArtifactHost(t *testing.T, handler func(n int, w http.ResponseWriter, r *http.Request)) *artifactHost {
	h := &artifactHost{T: t, store: image.Store(t.TempDir() + "/images")}
	h.server = httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		h.mu.Lock()
		h.ranges = append(h.ranges, r.Header.Get("Range"))
		n := len(h.ranges)
		h.mu.Unlock()
		handler(n, w, r)
	}))
	t.Cleanup(h.server.Close)
	return h
}

func serveArtifact(_ int, w http.ResponseWriter, r *http.Request) {
	http.ServeContent(w, r, "", time.Time{}, bytes.NewReader(artifactData))
}

// servePrefix sends the first 4000 bytes of a complete response.
func servePrefix(w http.ResponseWriter) {
	w.Header().Set("Content-Length", fmt.Sprint(len(artifactData)))
	_, _ = w.Write(artifactData[:4000])
	w.(http.Flusher).Flush()
}

func (h *artifactHost) launch(role string, artifacts ...task.Artifact) task.Launch {
	l := task.Launch{ID: "t", Job: task.JobKey{Role: role}, Task: task.DefaultTask()}
	p := task.DefaultProcess()
	p.Name, p.Cmdline = "p", "true"
	l.Task.Name, l.Task.Processes, l.Task.Artifacts = "t", []task.Process{p}, artifacts
	return l
}

func (h *artifactHost) verified(role string) task.Launch {
	return h.launch(role, task.Artifact{URL: h.server.URL + "/a.jar", SHA256: artifactDigest})
}

func (h *artifactHost) command(dir string, l task.Launch) *exec.Cmd {
	cmd := exec.Command(must(os.Executable()), "artifacts", dir)
	cmd.Env = append([]string{"DEWAR_TEST_IS_IMAGE=yes", "GORACE=atexit_sleep_ms=0", "DEWAR_IMAGES=" + string(h.store)}, h.env...)
	cmd.Stdin = bytes.NewReader(must(l.Encode()))
	return cmd
}

// install installs a.jar in a new task directory, and returns the file's path.
func (h *artifactHost) install(l task.Launch) string {
	h.Helper()
	dir := h.TempDir()
	out, err := h.command(dir, l).CombinedOutput()
	if got, _ := os.ReadFile(dir + "/sandbox/a.jar"); err != nil || !bytes.Equal(got, artifactData) {
		h.Errorf("installed %d bytes, want %d: %v: %s", len(got), len(artifactData), err, out)
	}
	return dir + "/sandbox/a.jar"
}

// fail returns the output of an installation that must fail.
func (h *artifactHost) fail(l task.Launch) string {
	h.Helper()
	out, err := h.command(h.TempDir(), l).CombinedOutput()
	if err == nil {
		h.Errorf("the installation succeeded: %s", out)
	}
	return string(out)
}

func (h *artifactHost) checkRequests(ranges ...string) {
	h.Helper()
	h.mu.Lock()
	defer h.mu.Unlock()
	if !slices.Equal(h.ranges, ranges) {
		h.Errorf("the server got requests for ranges %q, want %q", h.ranges, ranges)
	}
}

func (h *artifactHost) cached(role string) string {
	return fmt.Sprintf("%s/artifacts/%s@%d/%s", h.store, role, os.Geteuid(), image.ArtifactEntry(h.verified(role).Task.Artifacts[0]))
}

func TestArtifactCache(t *testing.T) {
	h := newArtifactHost(t, serveArtifact)
	var wg sync.WaitGroup
	for range 4 {
		wg.Go(func() { h.install(h.verified("www")) })
	}
	wg.Wait()
	h.checkRequests("")

	if err := os.WriteFile(h.install(h.verified("www")), []byte("changed by the task"), 0o644); err != nil {
		t.Fatal(err)
	}
	h.install(h.verified("www"))
	h.checkRequests("")

	h.install(h.verified("other"))
	h.checkRequests("", "")

	if err := os.WriteFile(h.cached("www"), []byte("corrupt"), 0o600); err != nil {
		t.Fatal(err)
	}
	h.install(h.verified("www"))
	h.checkRequests("", "", "bytes=7-", "")

	for range 2 {
		h.install(h.launch("www", task.Artifact{URL: h.server.URL + "/a.jar"}))
	}
	h.checkRequests("", "", "bytes=7-", "", "", "")
}

// serveReleases has artifactData only at /a.jar without a query. A signature has always expired.
func serveReleases(n int, w http.ResponseWriter, r *http.Request) {
	switch {
	case r.URL.Query().Has("signature"):
		w.WriteHeader(http.StatusForbidden)
	case r.URL.RequestURI() == "/a.jar":
		serveArtifact(n, w, r)
	default:
		fmt.Fprint(w, "the next release")
	}
}

// at returns a launch whose artifact has artifactDigest and is at a path of the server.
func (h *artifactHost) at(path string) task.Launch {
	return h.launch("www", task.Artifact{URL: h.server.URL + path, SHA256: artifactDigest, Dest: "a.jar"})
}

func (h *artifactHost) checkFailure(path, want string) {
	h.Helper()
	if out := h.fail(h.at(path)); !strings.Contains(out, want) {
		h.Errorf("%s: got %q, want %q", path, out, want)
	}
}

func TestNewURLWithPreviousDigest(t *testing.T) {
	h := newArtifactHost(t, serveReleases)
	h.install(h.at("/a.jar"))
	h.checkFailure("/b.jar", "checksum mismatch")
	h.checkFailure("/a.jar?v=2", "checksum mismatch")
	h.checkFailure("/a.jar?signature=1", "403")
	h.server.Close()
	h.install(h.at("/a.jar"))
}

// Up to 0.15, a download was cached under its digest alone.
func TestArtifactCachedByEarlierRelease(t *testing.T) {
	h := newArtifactHost(t, serveReleases)
	cache := must(h.store.OpenArtifactCache("www", os.Geteuid(), os.Getegid()))
	defer cache.Close()
	entry := filepath.Join(cache.Name(), artifactDigest)
	if err := os.WriteFile(entry, artifactData[:4000], 0o600); err != nil {
		t.Fatal(err)
	}
	h.checkFailure("/a.jar?signature=1", "403")
	if err := os.WriteFile(entry, artifactData, 0o600); err != nil {
		t.Fatal(err)
	}
	h.checkFailure("/b.jar", "checksum mismatch")
	h.install(h.at("/a.jar?signature=1"))
	h.install(h.at("/a.jar?signature=2"))
	h.server.Close()
	h.install(h.at("/a.jar"))
	if got := h.store.Artifacts(); len(got) != 1 || got[0].Entry() != artifactDigest {
		t.Errorf("the cache has %+v, want only the earlier entry", got)
	}
}

func TestArtifactCollection(t *testing.T) {
	h := newArtifactHost(t, serveArtifact)
	for _, role := range []string{"used", "unused", "locked"} {
		h.install(h.verified(role))
	}
	defer must(image.LockArtifact(filepath.Split(h.cached("locked")))).Close()
	for _, role := range []string{"used", "unused", "locked"} {
		if err := os.Chtimes(h.cached(role), time.Time{}, time.Now().Add(-48*time.Hour)); err != nil {
			t.Fatal(err)
		}
	}
	listed := h.store.Artifacts()
	h.install(h.verified("used"))
	for _, dryRun := range []bool{true, false} {
		var removed []string
		for _, a := range listed {
			if must(h.store.RemoveArtifact(a, dryRun)) {
				removed = append(removed, a.Name)
			}
		}
		if len(removed) != 1 {
			t.Fatalf("dry run %t: removed %q, want one artifact", dryRun, removed)
		}
		if !strings.HasPrefix(removed[0], "unused@") {
			t.Errorf(`dry run %t: removed artifact = %q, want prefix "unused@"`, dryRun, removed[0])
		}
		_, statErr := os.Stat(h.cached("unused"))
		if exists := statErr == nil; exists != dryRun {
			t.Errorf("dry run %t: file exists = %t (%v), want %t", dryRun, exists, statErr, dryRun)
		}
	}
}

func TestArtifactResumesAfterKill(t *testing.T) {
	disconnected := make(chan struct{})
	h := newArtifactHost(t, func(n int, w http.ResponseWriter, r *http.Request) {
		if n > 1 {
			serveArtifact(n, w, r)
			return
		}
		servePrefix(w)
		<-r.Context().Done()
		close(disconnected)
	})
	l := h.verified("www")
	uid := os.Geteuid()
	if uid == 0 { // the worker must die with its parent after it has changed its user, too
		uid, l.User = 65534, "65534:65534"
	}
	dir := t.TempDir()
	cmd := h.command(dir, l)
	if err := cmd.Start(); err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = cmd.Process.Kill() })
	wait.Until(t, "the prefix", func() bool {
		info, err := os.Stat(fmt.Sprintf("%s/artifacts/www@%d/%s", h.store, uid, image.ArtifactEntry(l.Task.Artifacts[0])))
		return err == nil && info.Size() == 4000
	})
	_, _ = cmd.Process.Kill(), cmd.Wait()
	<-disconnected
	if out, err := h.command(dir, l).CombinedOutput(); err != nil {
		t.Fatalf("%v: %s", err, out)
	}
	h.checkRequests("", "bytes=4000-")
	if owner := safefile.Owner(must(os.Stat(dir + "/sandbox/a.jar"))); owner != uid {
		t.Errorf("the artifact was written by user %d, want %d", owner, uid)
	}
}

func TestArtifactRetries(t *testing.T) {
	needs.Time(t)
	h := newArtifactHost(t, func(n int, w http.ResponseWriter, r *http.Request) {
		switch n {
		case 1:
			w.WriteHeader(http.StatusServiceUnavailable)
		case 2:
			servePrefix(w)
		default: // ignores the range
			_, _ = w.Write(artifactData)
		}
	})
	h.install(h.verified("www"))
	h.checkRequests("", "", "bytes=4000-")
}

func TestArtifactRedirectDropsCredentials(t *testing.T) {
	target := newArtifactHost(t, func(_ int, w http.ResponseWriter, r *http.Request) {
		if sent := r.Header.Get("Authorization") + r.Referer(); sent != "" {
			t.Errorf("the redirect target got %q", sent)
		}
		w.Header().Set("Content-Encoding", "gzip") // must not be decoded
		_, _ = w.Write(artifactData)
	})
	h := newArtifactHost(t, func(_ int, w http.ResponseWriter, r *http.Request) {
		if _, password, _ := r.BasicAuth(); password != "hunter2" || r.URL.RawQuery != "sig=a%2Fb" {
			t.Errorf("got password %q and query %q", password, r.URL.RawQuery)
		}
		http.Redirect(w, r, target.server.URL+"/blob", http.StatusFound)
	})
	h.install(h.launch("www", task.Artifact{URL: strings.Replace(h.server.URL, "//", "//u:hunter2@", 1) + "/a.jar?sig=a%2Fb"}))
}

func TestArtifactFromPrivateCA(t *testing.T) {
	h := newArtifactHost(t, serveArtifact)
	secure := httptest.NewTLSServer(h.server.Config.Handler)
	defer secure.Close()
	l := h.launch("www", task.Artifact{URL: secure.URL + "/a.jar"})
	if out, err := h.command(t.TempDir(), l).CombinedOutput(); err == nil || !strings.Contains(string(out), "to trust a private CA") {
		t.Errorf("with an unknown CA: %v: %s", err, out)
	}
	dir := t.TempDir()
	err := errors.Join(os.WriteFile(dir+"/ca.pem", pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: secure.Certificate().Raw}), 0o600),
		os.WriteFile(dir+"/registries.yaml", fmt.Appendf(nil, "ca-file: %s=%s/ca.pem\n", secure.Listener.Addr(), dir), 0o600))
	if err != nil {
		t.Fatal(err)
	}
	h.env = []string{"DEWAR_REGISTRIES=" + dir + "/registries.yaml"}
	h.install(l)
}

func TestArtifactFailures(t *testing.T) {
	h := newArtifactHost(t, func(n int, w http.ResponseWriter, r *http.Request) {
		switch r.URL.Path {
		case "/missing":
			http.NotFound(w, r)
		case "/busy":
			w.Header().Set("Retry-After", "3600")
			w.WriteHeader(http.StatusTooManyRequests)
		case "/endless":
			for err := error(nil); err == nil; {
				_, err = w.Write(artifactData)
			}
		case "/entry.tar":
			archive := tar.NewWriter(w)
			_, _ = archive.WriteHeader(&tar.Header{Name: r.URL.Query().Get("name")}), archive.Close()
		default:
			_, _ = io.WriteString(w, "<html>")
		}
	})
	for _, tc := range []struct{ path, digest, want string }{
		{"/missing?", "", "404 Not Found"},
		{"/busy?", artifactDigest, `{"transient":true}`},
		{"/other?", artifactDigest, "checksum mismatch"},
		{"/login.tgz?", "", "not a tar or zip archive"},
		{"/endless?", artifactDigest, "exceed the task's disk limit of 1MB"},
		{"/entry.tar?name=../x&", "", `entry "../x": the path leaves`},
		{"/entry.tar?name=.logs/x&", "", "reserved for Dewar"},
		{"/entry.tar?name=data/x&", "", "name of the task's storage"},
	} {
		l := h.launch("www", task.Artifact{URL: strings.Replace(h.server.URL, "//", "//u:hunter2@", 1) + tc.path + "sig=hunter2", SHA256: tc.digest})
		l.Task.Resources = &task.Resources{Disk: 1 << 20}
		l.Task.Storage = []task.Storage{{Name: "data", Size: 1 << 20}}
		dir := t.TempDir()
		output, err := h.command(dir, l).CombinedOutput()
		out := string(output)
		if err == nil || !strings.Contains(out, tc.want) || strings.Contains(out, "hunter2") || strings.Contains(out, "transient") != (tc.path == "/busy?") {
			t.Errorf("%s: %v: %s; want %q and no password", tc.path, err, out, tc.want)
		}
		if left := append(must(filepath.Glob(dir+"/*")), must(filepath.Glob(h.cached("www")))...); len(left) > 0 {
			t.Errorf("%s left %q", tc.path, left)
		}
	}
}
