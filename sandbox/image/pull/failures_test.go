//go:build linux

package pull

import (
	"encoding/json"
	"errors"
	"fmt"
	"io"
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
	"github.com/dewarhq/dewar/test/support/needs"
	"github.com/dewarhq/dewar/test/support/soak"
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

func pullCommand(s image.Store, imageName string) *exec.Cmd {
	cmd := exec.Command("/proc/self/exe", "pull", imageName)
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

// listStore lists everything in a store.
func listStore(t *testing.T, s image.Store) string {
	t.Helper()
	return shell(t, string(s), "{ find . -printf '%p %y %m\n'; find layers -type f -exec cksum {} +; } | sort")
}

// After each kill, the next pull produces the same store as an uninterrupted one.
func TestKilledPulls(t *testing.T) {
	needs.FullCheck(t)
	needs.Time(t)
	s, _ := smallStore(t, "64m")
	imageName := newRegistry(t, exampleImage(), nil)
	start := time.Now()
	must(pullCommand(s, imageName).Output())
	span, want := time.Since(start), listStore(t, s)
	kills, partial := soak.Promised(t, 40, 200), 0
	soak.Record(t, "SIGKILL to dewar-image while it pulls and unpacks", kills, "the next pull leaves exactly what an undisturbed one does")
	rng := soak.NewRand(t)
	for killed := 0; killed < kills; {
		if err := os.RemoveAll(string(s)); err != nil {
			t.Fatal(err)
		}
		cmd := pullCommand(s, imageName)
		if err := cmd.Start(); err != nil {
			t.Fatal(err)
		}
		time.Sleep(rng.Duration(span)) // not a wait for an event: any delay will do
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
		killed++
		if strings.Contains(listStore(t, s), ".part") {
			partial++
		}
		mustPull(t, s, imageName)
		if got := listStore(t, s); got != want {
			t.Fatalf("after kill %d the store has\n%s\nwant\n%s", killed, got, want)
		}
	}
	t.Logf("%d kills, %d of them with a layer in progress", kills, partial)
	if mounts := must(os.ReadFile("/proc/thread-self/mountinfo")); strings.Contains(string(mounts), string(s)) {
		t.Errorf("mounts are left:\n%s", mounts)
	}
	// Few kills hit the moment in which these exist.
	shell(t, string(s), "touch names.new.1 images/"+strings.Repeat("a", 64)+".json.new.2")
	mustPull(t, s, imageName)
	if listStore(t, s) != want {
		t.Errorf("temporary files are left:\n%s", listStore(t, s))
	}
}

// The disk fills up during the download, or while the layer is unpacked. It does not stay full.
func TestFullDisk(t *testing.T) {
	imageName := newRegistry(t, exampleImage(), nil)
	for _, size := range []string{"512k", "1536k"} {
		s, mount := smallStore(t, size)
		if err := pull(t.Context(), s, imageName); !errors.Is(err, unix.ENOSPC) || len(must(s.List())) > 0 {
			t.Errorf("with %s: %v", size, err)
		}
		if left := shell(t, mount, "find . -type f -size +8k"); left != "" {
			t.Errorf("with %s: files left: %s", size, left)
		}
		if err := unix.Mount("", mount, "", unix.MS_REMOUNT, "size=8m"); err != nil {
			t.Fatal(err)
		}
		mustPull(t, s, imageName)
	}
}

func TestConcurrentPullsDownloadOnce(t *testing.T) {
	s, i := newStore(t), exampleImage()
	big := must(must(i.Layers())[1].Digest()).String()
	var fetched atomic.Int32
	imageName := newRegistry(t, i, func(h http.Handler) http.Handler {
		return http.HandlerFunc(func(w http.ResponseWriter, req *http.Request) {
			if strings.HasSuffix(req.URL.Path, big) {
				fetched.Add(1)
			}
			h.ServeHTTP(w, req)
		})
	})
	results := make(chan error, 6)
	for range cap(results) {
		cmd := pullCommand(s, imageName)
		cmd.Stderr = os.Stderr
		go func() { results <- cmd.Run() }()
	}
	for range cap(results) {
		if err := <-results; err != nil {
			t.Error(err)
		}
	}
	mustPull(t, s, imageName)
	if fetched.Load() != 1 {
		t.Errorf("the layer was fetched %d times", fetched.Load())
	}
}

// During the second pull, the store has no free space for a layer, even temporarily.
func TestSecondPullUsesNoDisk(t *testing.T) {
	dir, i := t.TempDir(), exampleImage()
	must(layout.Write(dir+"/layout", mutate.AppendManifests(empty.Index, mutate.IndexAddendum{Add: i}, mutate.IndexAddendum{Add: i})))
	shell(t, dir, "tar -C layout -cf layout.tar . && gzip -1k layout.tar && mkdir root && head -c 1M /dev/urandom > root/noise")
	for _, imageName := range []string{newRegistry(t, i, nil), dir + "/layout", dir + "/layout.tar", dir + "/layout.tar.gz", dir + "/root"} {
		s, mount := smallStore(t, "8m")
		if err := errors.Join(pull(t.Context(), s, imageName), unix.Mount("", mount, "", unix.MS_REMOUNT, "size=1100k")); err != nil {
			t.Fatalf("%s: %v", imageName, err)
		}
		const script = "du -s .; find layers -printf '%p %i %C@\n'"
		before := shell(t, string(s), script)
		if !strings.Contains(before, "/noise") {
			t.Errorf("%s: the store has\n%s\nwant a file named noise", imageName, before)
		}
		if err := pull(t.Context(), s, imageName); err != nil {
			t.Errorf("%s: second pull: %v", imageName, err)
		}
		if after := shell(t, string(s), script); after != before {
			t.Errorf("%s: after the second pull, the store has\n%s\nwant\n%s", imageName, after, before)
		}
	}
}

func TestPullRejectsOtherArchitecture(t *testing.T) {
	s, i := newStore(t), exampleImage()
	c := must(i.ConfigFile()).DeepCopy()
	c.Architecture = "s390x"
	if err := pull(t.Context(), s, newRegistry(t, must(mutate.ConfigFile(i, c)), nil)); !strings.Contains(fmt.Sprint(err), "the image is for linux/s390x") {
		t.Error(err)
	}
}

func TestRegistryIdleTimeout(t *testing.T) {
	s := httptest.NewServer(http.HandlerFunc(func(_ http.ResponseWriter, req *http.Request) { <-req.Context().Done() }))
	defer s.Close()
	transport := newGuardedTransport(s.Listener.Addr().String(), nil, allowList{})
	transport.idleTimeout = 50 * time.Millisecond
	if _, err := (&http.Client{Transport: transport, Timeout: time.Minute}).Get(s.URL); !errors.Is(err, os.ErrDeadlineExceeded) {
		t.Error(err)
	}
}

func TestProgressWithoutTerminal(t *testing.T) {
	r, w := io.Pipe()
	p := &progress{name: "web", stop: make(chan struct{}), stopped: make(chan struct{})}
	p.size.Add(3e6)
	p.add(1e6)
	go p.show(w, false, time.Millisecond)
	defer p.Close()
	defer r.Close()
	const want = "web: downloaded 1.0 of 3.0 MB\n"
	if got := must(io.ReadAll(io.LimitReader(r, int64(len(want))))); string(got) != want {
		t.Errorf("got %q, want %q", got, want)
	}
}

// BenchmarkUnpack compares pulling GOROOT from an OCI layout with running tar. A pull also
// verifies the digest and syncs the layer to disk.
func BenchmarkUnpack(b *testing.B) {
	needs.Root(b)
	dir := b.TempDir()
	shell(b, dir, `tar -C "$(go env GOROOT)" -cf - . | gzip -1 > layer.tgz`)
	i := must(mutate.AppendLayers(must(mutate.ConfigFile(empty.Image, &v1.ConfigFile{})), must(tarball.LayerFromFile(dir+"/layer.tgz"))))
	must(layout.Write(dir+"/layout", mutate.AppendManifests(empty.Index, mutate.IndexAddendum{Add: i})))
	var ours, tar, synced time.Duration
	for n := 0; b.Loop(); n++ {
		shell(b, dir, "sync -f .")
		start := time.Now()
		shell(b, dir, fmt.Sprintf("mkdir %d && tar -C %[1]d -xzf layer.tgz", n))
		tar += time.Since(start)
		shell(b, dir, "sync -f .")
		synced += time.Since(start)
		start = time.Now()
		must(pullCommand(image.Store(fmt.Sprint(dir, "/store", n)), dir+"/layout").Output())
		ours += time.Since(start)
	}
	b.ReportMetric(ours.Seconds()/float64(b.N), "s/pull")
	b.ReportMetric(ours.Seconds()/tar.Seconds(), "x-tar")
	b.ReportMetric(ours.Seconds()/synced.Seconds(), "x-tar+sync")
}

// A gzip stream is not seekable, and rereading it for each layer would take minutes.
func TestCompressedArchiveIsNotReadForEachLayer(t *testing.T) {
	s, i, dir := newStore(t), exampleImage(), t.TempDir()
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
		t.Errorf("the archive was read %d times", times)
	}
}
