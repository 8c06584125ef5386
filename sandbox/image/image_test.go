//go:build linux

package image

import (
	"archive/tar"
	"bytes"
	"crypto/sha256"
	"encoding/hex"
	"errors"
	"io"
	"io/fs"
	"os"
	"os/exec"
	"slices"
	"strings"
	"sync"
	"testing"

	"golang.org/x/sys/unix"

	"github.com/dewarhq/dewar/test/support/needs"
)

// layer returns a tar. Each file is "name=content"; a name that ends with / is a directory, and
// "name>target" a hard link.
func layer(t *testing.T, files ...string) []byte {
	t.Helper()
	var b bytes.Buffer
	w := tar.NewWriter(&b)
	for _, f := range files {
		name, content, _ := strings.Cut(f, "=")
		h := &tar.Header{Name: name, Typeflag: tar.TypeReg, Mode: 0o644, Size: int64(len(content))}
		if strings.HasSuffix(name, "/") {
			h.Typeflag, h.Mode = tar.TypeDir, 0o755
		} else if link, dst, ok := strings.Cut(name, ">"); ok {
			h.Name, h.Linkname, h.Typeflag = link, dst, tar.TypeLink
		}
		if err := w.WriteHeader(h); err != nil {
			t.Fatal(err)
		}
		if _, err := io.WriteString(w, content); err != nil {
			t.Fatal(err)
		}
	}
	if err := w.Close(); err != nil {
		t.Fatal(err)
	}
	return b.Bytes()
}

func digest(content []byte) string {
	sum := sha256.Sum256(content)
	return "sha256:" + hex.EncodeToString(sum[:])
}

// pull puts an image of these layers into the store, and returns how many it has unpacked.
func pull(s Store, name string, layers ...[]byte) (Image, int, error) {
	p, err := s.Pull()
	if err != nil {
		return Image{}, 0, err
	}
	defer p.Close()
	unpacked := 0
	for _, content := range layers {
		l, err := p.Next(digest(content))
		if err != nil {
			return Image{}, 0, err
		}
		err = l.Add(func() (io.ReadCloser, error) {
			unpacked++
			return io.NopCloser(bytes.NewReader(content)), nil
		})
		if err := errors.Join(err, l.Close()); err != nil {
			return Image{}, 0, err
		}
	}
	i, err := s.Put(Image{ID: digest([]byte(strings.Join(p.Layers(), " "))), Names: []string{name}, Layers: p.Layers()})
	return i, unpacked, err
}

// runInImage mounts an image and runs a script in it.
func runInImage(t *testing.T, i Image, stateDir, script string) string {
	t.Helper()
	target := t.TempDir()
	if err := i.Mount(target, stateDir, nil); err != nil {
		t.Fatal(err)
	}
	defer unix.Unmount(target, unix.MNT_DETACH)
	out, err := exec.Command("sh", "-c", "cd $0 && "+script, target).CombinedOutput()
	if err != nil {
		t.Fatalf("%s: %v: %s", script, err, out)
	}
	return strings.Join(strings.Fields(string(out)), " ")
}

func TestImage(t *testing.T) {
	needs.Root(t)
	s := Store(t.TempDir() + "/images")
	base := layer(t, "a/", "a/old=1", "a/kept=2", "b=3")
	first, n, err := pull(s, "first", base, layer(t, "a/.wh.old=", "c>b", "a/new=4"))
	if err != nil || n != 2 {
		t.Fatalf("unpacked %d, %v", n, err)
	}
	second, n, err := pull(s, "second", base, layer(t, "a/.wh..wh..opq=", "a/only=5"))
	if err != nil || n != 1 {
		t.Fatalf("unpacked %d, %v", n, err)
	}
	if _, n, err := pull(s, "again", base, layer(t, "a/.wh.old=", "c>b", "a/new=4")); err != nil || n != 0 {
		t.Fatalf("unpacked %d, %v", n, err)
	}
	stateDir := t.TempDir()
	const script = "find . -type f | sort; stat -c %h c b 2>/dev/null; cat c b"
	if got, want := runInImage(t, first, stateDir+"/1", script), "./a/kept ./a/new ./b ./c 2 2 33"; got != want {
		t.Errorf("first has %s, want %s", got, want)
	}
	if got, want := runInImage(t, second, stateDir+"/2", "find . -type f | sort; rm b; echo mine > a/mine"), "./a/only ./b"; got != want {
		t.Errorf("second has %s, want %s", got, want)
	}
	if got, want := runInImage(t, second, stateDir+"/2", "find . -type f | sort"), "./a/mine ./a/only"; got != want {
		t.Errorf("its next run has %s, want %s", got, want)
	}
	if got, want := runInImage(t, second, stateDir+"/3", "find . -type f | sort"), "./a/only ./b"; got != want {
		t.Errorf("another process has %s, want %s", got, want)
	}
	found, err := s.Find("again")
	if err != nil {
		t.Fatalf("find by name: %v", err)
	}
	if found.ID != first.ID {
		t.Errorf("ID = %q, want %q", found.ID, first.ID)
	}
	if want := []string{"again", "first"}; !slices.Equal(found.Names, want) {
		t.Errorf("Names = %q, want %q", found.Names, want)
	}
	if found, err := s.Find(first.ID[7:20]); err != nil || found.ID != first.ID {
		t.Errorf("found %+v, %v", found, err)
	}
}

func TestCollect(t *testing.T) {
	needs.Root(t)
	s := Store(t.TempDir() + "/images")
	base := layer(t, "a=1")
	runs, _, err := pull(s, "runs", base, layer(t, "b=1"))
	if err != nil {
		t.Fatal(err)
	}
	for _, name := range []string{"kept", "old"} {
		if _, _, err := pull(s, name, base, layer(t, name+"=1")); err != nil {
			t.Fatal(err)
		}
	}
	if err := os.MkdirAll(s.layersDir()+"/0123456789abcdef01234567.part/files", 0o700); err != nil {
		t.Fatal(err)
	}
	_, lock, err := Use(runs.Path())
	if err != nil {
		t.Fatal(err)
	}
	keep := func(i Image) bool { return slices.Contains(i.Names, "kept") }
	collect := func(dryRun bool, want string, layers int) {
		t.Helper()
		removed, err := s.Collect(dryRun, keep)
		entries, dirErr := os.ReadDir(s.layersDir())
		var names []string
		for _, i := range removed {
			names = append(names, i.Names...)
		}
		if got := strings.Join(names, " "); got != want || len(entries) != layers || errors.Join(err, dirErr) != nil {
			t.Errorf("removed %q, want %q; %d layers are there, want %d; %v, %v", got, want, len(entries), layers, err, dirErr)
		}
	}
	collect(true, "old", 5)
	collect(false, "old", 3)
	if err := lock.Close(); err != nil {
		t.Fatal(err)
	}
	collect(false, "runs", 2)
	if _, _, err := Use(runs.Path()); err == nil || !strings.Contains(err.Error(), "was removed") {
		t.Errorf("a removed image is used: %v", err)
	}
	if _, err := s.Find("runs"); !errors.Is(err, fs.ErrNotExist) {
		t.Errorf("a removed image is found: %v", err)
	}
	p, err := s.Pull()
	if err != nil {
		t.Fatal(err)
	}
	defer p.Close()
	if _, err := s.Collect(false, keep); !errors.Is(err, ErrPulling) {
		t.Errorf("layers are removed while an image is pulled: %v", err)
	}
}

// A truncated layer or one with the wrong digest is not stored, and the next pull unpacks it
// again.
func TestBadLayers(t *testing.T) {
	needs.Root(t)
	s := Store(t.TempDir() + "/images")
	valid := layer(t, "a=1", "b="+strings.Repeat("x", 10000))
	for name, bad := range map[string][]byte{"cut off": valid[:5000], "another": layer(t, "a=2"), "no tar": []byte("hello"), "more": append(slices.Clone(valid), 1)} {
		p, err := s.Pull()
		if err != nil {
			t.Fatal(err)
		}
		l, err := p.Next(digest(valid))
		if err != nil || l.Ready() {
			t.Fatalf("%s: ready %t, %v", name, l.Ready(), err)
		}
		err = l.Add(func() (io.ReadCloser, error) { return io.NopCloser(bytes.NewReader(bad)), nil })
		t.Log(name, err)
		if err == nil || len(p.Layers()) != 0 {
			t.Errorf("%s: got %v, %v; want an error and no layers", name, p.Layers(), err)
		}
		if err := errors.Join(l.Close(), p.Close()); err != nil {
			t.Error(err)
		}
	}
	if _, n, err := pull(s, "good", valid); err != nil || n != 1 {
		t.Errorf("unpacked %d, %v", n, err)
	}
}

// Several pulls of the same layers unpack each once.
func TestConcurrentPulls(t *testing.T) {
	needs.Root(t)
	s := Store(t.TempDir() + "/images")
	layers := [][]byte{layer(t, "a=1"), layer(t, "b=1"), layer(t, "c=1")}
	var wg sync.WaitGroup
	unpacked := make([]int, 8)
	for i := range unpacked {
		wg.Go(func() {
			_, n, err := pull(s, "name", layers...)
			if err != nil {
				t.Error(err)
			}
			unpacked[i] = n
		})
	}
	wg.Wait()
	sum := 0
	for _, n := range unpacked {
		sum += n
	}
	if sum != len(layers) {
		t.Errorf("unpacked %d layers, want %d", sum, len(layers))
	}
}

// Where overlayfs cannot write, as on another overlayfs, a process gets a copy.
func TestCopiedImage(t *testing.T) {
	needs.Root(t)
	s := Store(t.TempDir() + "/images")
	i, _, err := pull(s, "copied", layer(t, "a/", "a/old=1", "b=2"), layer(t, "a/.wh.old=", "a/new=3"))
	if err != nil {
		t.Fatal(err)
	}
	at := t.TempDir()
	if err := i.Mount(at, t.TempDir(), nil); err != nil {
		t.Fatal(err)
	}
	defer unix.Unmount(at, unix.MNT_DETACH)
	stateDir := at + "/own"
	if got, want := runInImage(t, i, stateDir, "find . -type f | sort; echo mine > mine"), "./a/new ./b"; got != want {
		t.Errorf("the copy has %s, want %s", got, want)
	}
	if _, err := os.Lstat(stateDir + "/whole"); err != nil {
		t.Skipf("%san overlayfs that cannot be on another: %v", needs.Prefix, err)
	}
	if got, want := runInImage(t, i, stateDir, "find . -type f | sort"), "./a/new ./b ./mine"; got != want {
		t.Errorf("the next run has %s, want %s", got, want)
	}
}

// Pulling under one spelling of a name also updates its equivalent spellings.
func TestEquivalentNames(t *testing.T) {
	needs.Root(t)
	s := Store(t.TempDir() + "/images")
	if err := s.createDirs(); err != nil {
		t.Fatal(err)
	}
	same := [][2]string{{"host:5000/web", "host:5000/web:latest"}, {"host:5000/web:1@sha256:1", "host:5000/web@sha256:1"}, {"host/web:1", "host/web:1"},
		{"web:1", "docker.io/library/web:1"}, {"index.docker.io/me/web", "me/web"}, {"/web:latest", "/web:latest"}, {"/web", "/web/"}}
	for _, names := range same {
		for _, name := range names {
			if _, err := s.Put(Image{ID: digest([]byte(name)), Names: []string{name}}); err != nil {
				t.Fatal(err)
			}
		}
	}
	for _, names := range same {
		if found, err := s.Find(names[0]); err != nil || !slices.Equal(found.Names, names[1:]) {
			t.Errorf("%s is %v, %v", names[0], found.Names, err)
		}
	}
}
