//go:build linux

package main

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"math/rand/v2"
	"net"
	"net/http"
	"net/http/httptest"
	"os"
	"os/exec"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	v1 "github.com/google/go-containerregistry/pkg/v1"
	"github.com/google/go-containerregistry/pkg/v1/empty"
	"github.com/google/go-containerregistry/pkg/v1/layout"
	"github.com/google/go-containerregistry/pkg/v1/mutate"
	"github.com/google/go-containerregistry/pkg/v1/tarball"
	"golang.org/x/sys/unix"

	"github.com/dewarhq/dewar/sandbox/image"
	"github.com/dewarhq/dewar/test/needs"
	"github.com/dewarhq/dewar/test/soak"
)

// shell runs a script in a directory, and returns its output.
func shell(t testing.TB, dir, script string) string {
	t.Helper()
	cmd := exec.Command("sh", "-ec", script)
	cmd.Dir = dir
	out, err := cmd.CombinedOutput()
	if err != nil {
		t.Fatalf("%s: %v: %s", script, err, out)
	}
	return string(out)
}

func puller(s image.Store, from string) *exec.Cmd {
	cmd := exec.Command("/proc/self/exe", "pull", from)
	cmd.Env = append(os.Environ(), "DEWAR_TEST_IS_IMAGE=yes", "GORACE=atexit_sleep_ms=0", "DEWAR_IMAGES="+string(s))
	return cmd
}

// smallStore returns a store on a file system of its own, so that syncs do not wait for other tests.
func smallStore(t *testing.T, size string) (s image.Store, mount string) {
	s = newStore(t)
	mount = strings.TrimSuffix(string(s), "/images")
	if err := unix.Mount("tmpfs", mount, "tmpfs", 0, "size="+size); err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() {
		if err := unix.Unmount(mount, unix.MNT_DETACH); err != nil {
			t.Error(err)
		}
	})
	return s, mount
}

// contents lists all that is in a store.
func contents(t *testing.T, s image.Store) string {
	t.Helper()
	return shell(t, string(s), "{ find . -printf '%p %y %m\n'; find layers -type f -exec cksum {} +; } | sort")
}

// After each kill the next pull leaves exactly what an undisturbed one does.
func TestKilledPulls(t *testing.T) {
	needs.Time(t)
	s, _ := smallStore(t, "64m")
	from := newRegistry(t, example(), nil)
	begun := time.Now()
	must(puller(s, from).Output())
	span, want := time.Since(begun), contents(t, s)
	kills, halfMade := soak.Promised(t, 40, 200), 0
	soak.Note(t, "SIGKILL to dewar-image while it pulls and unpacks", kills, "the next pull leaves exactly what an undisturbed one does")
	for killed := 0; killed < kills; {
		if err := os.RemoveAll(string(s)); err != nil {
			t.Fatal(err)
		}
		cmd := puller(s, from)
		if err := cmd.Start(); err != nil {
			t.Fatal(err)
		}
		time.Sleep(rand.N(span)) // not a wait for an event: any delay will do
		if err := cmd.Process.Kill(); err != nil {
			t.Fatal(err)
		}
		if cmd.Wait() == nil { // too late
			span -= span / 10
			continue
		}
		if _, err := os.Stat(string(s) + "/layers"); err != nil { // too early
			span += span / 10
			continue
		}
		if killed++; strings.Contains(contents(t, s), ".part") {
			halfMade++
		}
		check(t, s, from)
		if got := contents(t, s); got != want {
			t.Fatalf("after kill %d the store has\n%s\nwant\n%s", killed, got, want)
		}
	}
	t.Logf("%d kills, %d of them with a layer in progress", kills, halfMade)
	if mounts := must(os.ReadFile("/proc/thread-self/mountinfo")); strings.Contains(string(mounts), string(s)) {
		t.Errorf("mounts are left:\n%s", mounts)
	}
	// Few kills hit the moment in which these exist.
	shell(t, string(s), "touch names.new.1 images/a.json.new.2")
	if check(t, s, from); contents(t, s) != want {
		t.Errorf("temporary files are left:\n%s", contents(t, s))
	}
}

// The disk fills up during the download, or while the layer is unpacked. It does not stay full.
func TestFullDisk(t *testing.T) {
	from := newRegistry(t, example(), nil)
	for _, size := range []string{"512k", "1536k"} {
		s, mount := smallStore(t, size)
		if err := pull(t.Context(), s, from); !errors.Is(err, unix.ENOSPC) || len(must(s.List())) > 0 {
			t.Errorf("with %s: %v", size, err)
		}
		if left := shell(t, mount, "find . -type f -size +8k"); left != "" {
			t.Errorf("with %s there is left %s", size, left)
		}
		if err := unix.Mount("", mount, "", unix.MS_REMOUNT, "size=8m"); err != nil {
			t.Fatal(err)
		}
		check(t, s, from)
	}
}

func TestProgramsShareAPull(t *testing.T) {
	s, i := newStore(t), example()
	big := must(must(i.Layers())[1].Digest()).String()
	var fetched atomic.Int32
	from := newRegistry(t, i, func(h http.Handler) http.Handler {
		return http.HandlerFunc(func(w http.ResponseWriter, q *http.Request) {
			if strings.HasSuffix(q.URL.Path, big) {
				fetched.Add(1)
			}
			h.ServeHTTP(w, q)
		})
	})
	ends := make(chan error, 6)
	for range cap(ends) {
		cmd := puller(s, from)
		cmd.Stderr = os.Stderr
		go func() { ends <- cmd.Run() }()
	}
	for range cap(ends) {
		if err := <-ends; err != nil {
			t.Error(err)
		}
	}
	if check(t, s, from); fetched.Load() != 1 {
		t.Errorf("the layer was fetched %d times", fetched.Load())
	}
}

// The second time the store has no room for a layer, not even for a moment.
func TestSecondPullCostsNoDisk(t *testing.T) {
	dir, i := t.TempDir(), example()
	must(layout.Write(dir+"/layout", mutate.AppendManifests(empty.Index, mutate.IndexAddendum{Add: i}, mutate.IndexAddendum{Add: i})))
	shell(t, dir, "tar -C layout -cf layout.tar . && gzip -1k layout.tar && mkdir root && head -c 1M /dev/urandom > root/noise")
	for _, from := range []string{newRegistry(t, i, nil), dir + "/layout", dir + "/layout.tar", dir + "/layout.tar.gz", dir + "/root"} {
		s, mount := smallStore(t, "8m")
		if err := errors.Join(pull(t.Context(), s, from), unix.Mount("", mount, "", unix.MS_REMOUNT, "size=1100k")); err != nil {
			t.Fatalf("%s: %v", from, err)
		}
		const look = "du -s .; find layers -printf '%p %i %C@\n'"
		before := shell(t, string(s), look)
		if err := pull(t.Context(), s, from); err != nil || shell(t, string(s), look) != before || !strings.Contains(before, "/noise") {
			t.Errorf("%s: %v; the store had\n%s\nand has\n%s", from, err, before, shell(t, string(s), look))
		}
	}
}

func TestPullForAnotherProcessor(t *testing.T) {
	s, i := newStore(t), example()
	c := must(i.ConfigFile()).DeepCopy()
	c.Architecture = "s390x"
	if err := pull(t.Context(), s, newRegistry(t, must(mutate.ConfigFile(i, c)), nil)); !strings.Contains(fmt.Sprint(err), "it is for linux/s390x") {
		t.Error(err)
	}
}

func TestSilentRegistry(t *testing.T) {
	s := httptest.NewServer(http.HandlerFunc(func(_ http.ResponseWriter, q *http.Request) { <-q.Context().Done() }))
	defer s.Close()
	if _, err := (&http.Client{Transport: impatient(50 * time.Millisecond), Timeout: time.Minute}).Get(s.URL); !errors.Is(err, os.ErrDeadlineExceeded) {
		t.Error(err)
	}
}

func TestLoginsOnlyByTLS(t *testing.T) {
	errDialled := errors.New("the request was let through")
	transport := loginsByTLS{&http.Transport{DialContext: func(context.Context, string, string) (net.Conn, error) { return nil, errDialled }}}
	for _, c := range []struct {
		method, url, login string
		sent               bool
	}{
		{"GET", "https://192.0.2.1/v2/", "Basic eDp5", true},
		{"GET", "http://127.0.0.1:5000/v2/", "Basic eDp5", true},
		{"GET", "http://localhost:5000/v2/", "Basic eDp5", true},
		{"GET", "http://192.0.2.1/v2/", "", true},
		{"GET", "http://192.0.2.1/v2/", "Basic eDp5", false},
		{"POST", "http://192.0.2.1/token", "", false},
	} {
		r := must(http.NewRequest(c.method, c.url, nil))
		r.Header.Set("Authorization", c.login)
		if _, err := transport.RoundTrip(r); errors.Is(err, errDialled) != c.sent {
			t.Errorf("%+v: %v", c, err)
		}
	}
}

func TestProgressWithoutATerminal(t *testing.T) {
	r, w := io.Pipe()
	p := &progress{name: "web", stop: make(chan struct{}), over: make(chan struct{})}
	p.size.Add(3e6)
	p.add(1e6)
	go p.show(w, false, time.Millisecond)
	defer p.Close()
	defer r.Close()
	const want = "web: fetched 1.0 of 3.0 MB\n"
	if got := must(io.ReadAll(io.LimitReader(r, int64(len(want))))); string(got) != want {
		t.Errorf("it says %q", got)
	}
}

// BenchmarkUnpack compares a pull of Go's own files, from an OCI layout, with tar. A pull also checks
// the digest, and has the layer on the disk at its end.
func BenchmarkUnpack(b *testing.B) {
	needs.Root(b)
	dir := b.TempDir()
	shell(b, dir, `tar -C "$(go env GOROOT)" -cf - . | gzip -1 > layer.tgz`)
	i := must(mutate.AppendLayers(must(mutate.ConfigFile(empty.Image, &v1.ConfigFile{})), must(tarball.LayerFromFile(dir+"/layer.tgz"))))
	must(layout.Write(dir+"/layout", mutate.AppendManifests(empty.Index, mutate.IndexAddendum{Add: i})))
	var ours, tar, synced time.Duration
	for n := 0; b.Loop(); n++ {
		shell(b, dir, "sync -f .")
		begun := time.Now()
		shell(b, dir, fmt.Sprintf("mkdir %d && tar -C %[1]d -xzf layer.tgz", n))
		tar += time.Since(begun)
		shell(b, dir, "sync -f .")
		synced += time.Since(begun)
		begun = time.Now()
		must(puller(image.Store(fmt.Sprint(dir, "/store", n)), dir+"/layout").Output())
		ours += time.Since(begun)
	}
	b.ReportMetric(ours.Seconds()/float64(b.N), "s/pull")
	b.ReportMetric(ours.Seconds()/tar.Seconds(), "x-tar")
	b.ReportMetric(ours.Seconds()/synced.Seconds(), "x-tar+sync")
}

// gzip can only be read from the beginning, which for each layer would take minutes.
func TestCompressedArchiveIsNotReadForEachLayer(t *testing.T) {
	s, i, dir := newStore(t), example(), t.TempDir()
	for n := range 20 {
		i = must(mutate.AppendLayers(i, layerOf(fmt.Sprint(n), nil)))
	}
	saved, files := tarball.Descriptor{Config: "config.json"}, map[string][]byte{"config.json": must(i.RawConfigFile())}
	for n, l := range must(i.Layers()) {
		saved.Layers = append(saved.Layers, fmt.Sprintf("%02d.tar", n))
		files[saved.Layers[n]] = must(io.ReadAll(must(l.Uncompressed())))
	}
	files["manifest.json"] = must(json.Marshal(tarball.Manifest{saved}))
	for name, data := range files {
		if err := os.WriteFile(dir+"/"+name, data, 0o644); err != nil {
			t.Fatal(err)
		}
	}
	shell(t, dir, "tar -czf saved.tar.gz *.tar *.json")
	read := func() (bytes int) {
		must(fmt.Sscanf(string(must(os.ReadFile("/proc/self/io"))), "rchar: %d", &bytes))
		return bytes
	}
	before := read()
	if err := pull(t.Context(), s, dir+"/saved.tar.gz"); err != nil {
		t.Fatal(err)
	}
	if times := (read() - before) >> 20; times > 12 { // it has a megabyte
		t.Errorf("it was read %d times", times)
	}
}
