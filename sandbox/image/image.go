//go:build linux

package image

import (
	"cmp"
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"golang.org/x/sys/unix"

	"github.com/dewarhq/dewar/internal/safefile"
)

// Image is an image that is there.
type Image struct {
	ID     string    `json:"id"`     // digest of its configuration, "sha256:…", as in Docker
	Names  []string  `json:"-"`      // by which it was pulled
	Layers []string  `json:"layers"` // their directories, the topmost first
	Pulled time.Time `json:"pulled"`

	Command    []string `json:"command,omitempty"` // its entry point, with arguments
	Env        []string `json:"env,omitempty"`     // NAME=value
	Cwd        string   `json:"cwd,omitempty"`
	Volumes    []string `json:"volumes,omitempty"` // directories that it expects to be there
	User       string   `json:"user,omitempty"`    // "uid:gid"; empty: it names none
	Groups     []int    `json:"groups,omitempty"`  // its user's supplementary groups
	Home       string   `json:"home,omitempty"`    // its user's; empty: it has none but /
	StopSignal string   `json:"stop_signal,omitempty"`

	path string
}

// Path returns the file that describes the image, for Use.
func (i *Image) Path() string { return i.path }

// Store is the directory of all images of a machine.
type Store string

// Here returns the store of this machine: DEWAR_IMAGES, or /var/lib/dewar/images. An ordinary user
// has one of its own, beside its tasks.
func Here() Store {
	base := "/var/lib"
	if state := os.Getenv("XDG_STATE_HOME"); os.Geteuid() != 0 && filepath.IsAbs(state) {
		base = state
	} else if home := os.Getenv("HOME"); os.Geteuid() != 0 && filepath.IsAbs(home) {
		base = filepath.Join(home, ".local/state")
	}
	return Store(cmp.Or(os.Getenv("DEWAR_IMAGES"), filepath.Join(base, "dewar/images")))
}

func (s Store) images() string { return filepath.Join(string(s), "images") }
func (s Store) layers() string { return filepath.Join(string(s), "layers") }

// make makes the directories of the store.
func (s Store) make() error {
	for _, dir := range []string{filepath.Dir(string(s)), string(s), s.images(), s.layers()} {
		mode := fs.FileMode(0o700)
		if dir == filepath.Dir(string(s)) {
			mode = 0o755
		}
		if err := os.MkdirAll(dir, mode); err != nil {
			return fmt.Errorf("make the directory of images: %w", err)
		}
	}
	return nil
}

// List returns all images, the newest first.
func (s Store) List() ([]Image, error) {
	entries, err := os.ReadDir(s.images())
	if err != nil && !errors.Is(err, fs.ErrNotExist) {
		return nil, fmt.Errorf("list the images: %w", err)
	}
	names, err := s.names()
	if err != nil {
		return nil, err
	}
	var all []Image
	for _, e := range entries {
		if !strings.HasSuffix(e.Name(), ".json") {
			continue
		}
		i, err := read(filepath.Join(s.images(), e.Name()))
		if errors.Is(err, fs.ErrNotExist) {
			continue // removed meanwhile
		}
		if err != nil {
			return nil, err
		}
		for _, name := range slices.Sorted(maps.Keys(names)) {
			if names[name] == i.ID {
				i.Names = append(i.Names, name)
			}
		}
		all = append(all, i)
	}
	slices.SortFunc(all, func(a, b Image) int { return b.Pulled.Compare(a.Pulled) })
	return all, nil
}

func read(path string) (Image, error) {
	data, err := os.ReadFile(path)
	if err != nil {
		return Image{}, fmt.Errorf("read an image: %w", err)
	}
	i := Image{path: path}
	if err := json.Unmarshal(data, &i); err != nil {
		return Image{}, fmt.Errorf("read the image %s: %w; dewar image pull writes it anew", path, err)
	}
	return i, nil
}

// Find returns the image with a name, an id, or the beginning of an id. The error is fs.ErrNotExist
// if there is none.
func (s Store) Find(name string) (Image, error) {
	all, err := s.List()
	if err != nil {
		return Image{}, err
	}
	const shortest = 6
	bare := strings.TrimPrefix(name, "sha256:")
	for _, i := range all {
		if slices.ContainsFunc(i.Names, func(n string) bool { return sameName(n, name) }) {
			return i, nil
		}
	}
	for _, i := range all {
		if len(bare) >= shortest && strings.HasPrefix(strings.TrimPrefix(i.ID, "sha256:"), bare) {
			return i, nil
		}
	}
	return Image{}, fmt.Errorf("find the image %s: %w", name, fs.ErrNotExist)
}

// sameName reports whether two names mean the same to Docker, as redis and
// docker.io/library/redis:latest do.
func sameName(a, b string) bool { return shortName(a) == shortName(b) }

func shortName(name string) string {
	if strings.HasPrefix(name, "/") {
		return filepath.Clean(name)
	}
	name, digest, bound := strings.Cut(name, "@")
	if host, rest, ok := strings.Cut(name, "/"); ok && strings.TrimPrefix(host, "index.") == "docker.io" {
		name = rest
	}
	name = strings.TrimPrefix(name, "library/")
	if !bound {
		return strings.TrimSuffix(name, ":latest")
	}
	if tag := strings.LastIndexByte(name, ':'); tag > strings.LastIndexByte(name, '/') {
		name = name[:tag]
	}
	return name + "@" + digest
}

// Put records an image whose layers are there, and its names, which no longer mean other images.
func (s Store) Put(i Image) (Image, error) {
	lock, err := flock(s.images(), unix.LOCK_EX)
	if err != nil {
		return Image{}, err
	}
	defer lock.Close()
	if err := s.removeTemporary(); err != nil {
		return Image{}, err
	}
	i.path = filepath.Join(s.images(), strings.TrimPrefix(i.ID, "sha256:")+".json")
	if _, err := read(i.path); err != nil { // otherwise it is the same, and runs may have locked the file
		if err := writeJSON(i.path, i); err != nil {
			return Image{}, err
		}
	}
	names, err := s.names()
	if err != nil {
		return Image{}, err
	}
	for _, name := range i.Names {
		maps.DeleteFunc(names, func(n, _ string) bool { return sameName(n, name) })
		names[name] = i.ID
	}
	return i, writeJSON(s.namesFile(), names)
}

// removeTemporary removes what a program has left that was killed in writeJSON. The caller holds the
// lock of the images, as each writer does.
func (s Store) removeTemporary() error {
	var errs []error
	for _, pattern := range []string{"names.new.*", "images/*.json.new.*"} {
		found, err := fs.Glob(os.DirFS(string(s)), pattern)
		errs = append(errs, err)
		for _, name := range found {
			errs = append(errs, os.Remove(filepath.Join(string(s), name)))
		}
	}
	return errors.Join(errs...)
}

func (s Store) namesFile() string { return filepath.Join(string(s), "names") }

// names returns the ids of images by their names.
func (s Store) names() (map[string]string, error) {
	names := map[string]string{}
	data, err := os.ReadFile(s.namesFile())
	if errors.Is(err, fs.ErrNotExist) {
		return names, nil
	}
	if err == nil {
		err = json.Unmarshal(data, &names)
	}
	if err != nil {
		return nil, fmt.Errorf("read the names of images in %s: %w; without that file, images have to be pulled again by name, and no layer is fetched twice", s.namesFile(), err)
	}
	return names, nil
}

func writeJSON(path string, what any) error {
	data, err := json.MarshalIndent(what, "", "  ")
	if err == nil {
		err = safefile.Replace(path, data, 0o600, true)
	}
	if err != nil {
		return fmt.Errorf("write %s: %w", path, err)
	}
	return nil
}

// flock opens a file or directory and locks it.
func flock(path string, how int) (*os.File, error) {
	f, err := os.Open(path)
	if err != nil {
		return nil, fmt.Errorf("lock %s: %w", path, err)
	}
	for {
		err := unix.Flock(int(f.Fd()), how)
		if err == nil {
			return f, nil
		}
		if !errors.Is(err, unix.EINTR) {
			return nil, errors.Join(fmt.Errorf("lock %s: %w", path, err), f.Close())
		}
	}
}

// lockNew locks what is at a path, which others may remove while this waits. make makes it anew.
func lockNew(path string, make func() error) (*os.File, error) {
	for {
		if err := make(); err != nil && !errors.Is(err, fs.ErrExist) {
			return nil, err
		}
		f, err := flock(path, unix.LOCK_EX)
		if errors.Is(err, fs.ErrNotExist) {
			continue
		}
		if err != nil || named(f, path) {
			return f, err
		}
		f.Close()
	}
}

// named reports whether an open file is still the one at a path.
func named(f *os.File, path string) bool {
	ours, errOurs := f.Stat()
	there, errThere := os.Lstat(path)
	return errOurs == nil && errThere == nil && os.SameFile(ours, there)
}
