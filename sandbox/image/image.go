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

	"github.com/dewarhq/dewar/internal/filelock"
	"github.com/dewarhq/dewar/internal/safefile"
)

// Image describes an image in the store.
type Image struct {
	ID     string    `json:"id"`     // digest of its configuration, "sha256:…", as in Docker
	Names  []string  `json:"-"`      // names under which it was pulled
	Layers []string  `json:"layers"` // layer directory names, topmost first
	Pulled time.Time `json:"pulled"`

	Command    []string `json:"command,omitempty"` // entry point and arguments
	Env        []string `json:"env,omitempty"`     // NAME=value
	Cwd        string   `json:"cwd,omitempty"`
	Volumes    []string `json:"volumes,omitempty"` // directories that the image expects to exist
	User       string   `json:"user,omitempty"`    // "uid:gid"; empty if unspecified
	Groups     []int    `json:"groups,omitempty"`  // the user's supplementary groups
	Home       string   `json:"home,omitempty"`    // the user's home directory; empty if there is none other than /
	StopSignal string   `json:"stop_signal,omitempty"`

	path string
}

// Path returns the file that describes the image, for Use.
func (i *Image) Path() string { return i.path }

// Store is the directory that holds all images on a host.
type Store string

// DefaultStore returns this host's store: DEWAR_IMAGES, or /var/lib/dewar/images. An unprivileged user
// has a separate store next to its tasks.
func DefaultStore() Store {
	base := "/var/lib"
	if state := os.Getenv("XDG_STATE_HOME"); os.Geteuid() != 0 && filepath.IsAbs(state) {
		base = state
	} else if home := os.Getenv("HOME"); os.Geteuid() != 0 && filepath.IsAbs(home) {
		base = filepath.Join(home, ".local/state")
	}
	return Store(cmp.Or(os.Getenv("DEWAR_IMAGES"), filepath.Join(base, "dewar/images")))
}

func (s Store) imagesDir() string { return filepath.Join(string(s), "images") }
func (s Store) layersDir() string { return filepath.Join(string(s), "layers") }

// createDirs creates the store's directories.
func (s Store) createDirs() error {
	err := safefile.MkdirSearchable(filepath.Dir(string(s))) // by default also the parent of the task root
	if err == nil {
		err = errors.Join(os.MkdirAll(s.imagesDir(), 0o700), os.MkdirAll(s.layersDir(), 0o700))
	}
	if err != nil {
		return fmt.Errorf("create the image store: %w", err)
	}
	return nil
}

// List returns all images, the newest first.
func (s Store) List() ([]Image, error) {
	entries, err := os.ReadDir(s.imagesDir())
	if err != nil && !errors.Is(err, fs.ErrNotExist) {
		return nil, fmt.Errorf("list images: %w", err)
	}
	names, err := s.readNames()
	if err != nil {
		return nil, err
	}
	var images []Image
	for _, e := range entries {
		if id, isJSON := strings.CutSuffix(e.Name(), ".json"); !isJSON || !isHex(id, digestLen) {
			continue
		}
		img, err := readImage(filepath.Join(s.imagesDir(), e.Name()))
		if errors.Is(err, fs.ErrNotExist) {
			continue // removed concurrently
		}
		if err != nil {
			return nil, err
		}
		for _, name := range slices.Sorted(maps.Keys(names)) {
			if names[name] == img.ID {
				img.Names = append(img.Names, name)
			}
		}
		images = append(images, img)
	}
	slices.SortFunc(images, func(a, b Image) int { return b.Pulled.Compare(a.Pulled) })
	return images, nil
}

func readImage(path string) (Image, error) {
	data, err := os.ReadFile(path)
	if err != nil {
		return Image{}, fmt.Errorf("read image metadata: %w", err)
	}
	i := Image{path: path}
	if err := json.Unmarshal(data, &i); err != nil {
		return Image{}, fmt.Errorf("read image metadata %s: %w; run \"dewar image pull\" to replace it", path, err)
	}
	return i, nil
}

// Find returns the image with the given name, ID or ID prefix. The error is fs.ErrNotExist if
// there is none.
func (s Store) Find(name string) (Image, error) {
	images, err := s.List()
	if err != nil {
		return Image{}, err
	}
	const minPrefixLen = 6
	bare := strings.TrimPrefix(name, "sha256:")
	for _, img := range images {
		if slices.ContainsFunc(img.Names, func(n string) bool { return sameName(n, name) }) {
			return img, nil
		}
	}
	for _, img := range images {
		if len(bare) >= minPrefixLen && strings.HasPrefix(strings.TrimPrefix(img.ID, "sha256:"), bare) {
			return img, nil
		}
	}
	return Image{}, fmt.Errorf("find image %s: %w", name, fs.ErrNotExist)
}

// sameName reports whether two names are equivalent under Docker's rules, such as redis and
// docker.io/library/redis:latest.
func sameName(a, b string) bool { return normalizeName(a) == normalizeName(b) }

func normalizeName(name string) string {
	if strings.HasPrefix(name, "/") {
		return filepath.Clean(name)
	}
	name, digest, hasDigest := strings.Cut(name, "@")
	if host, rest, ok := strings.Cut(name, "/"); ok && strings.TrimPrefix(host, "index.") == "docker.io" {
		name = rest
	}
	name = strings.TrimPrefix(name, "library/")
	if !hasDigest {
		return strings.TrimSuffix(name, ":latest")
	}
	if tag := strings.LastIndexByte(name, ':'); tag > strings.LastIndexByte(name, '/') {
		name = name[:tag]
	}
	return name + "@" + digest
}

// Put records an image whose layers are in the store, and points its names at it.
func (s Store) Put(img Image) (Image, error) {
	lock, err := filelock.Open(s.imagesDir(), filelock.Exclusive)
	if err != nil {
		return Image{}, err
	}
	defer lock.Close()
	if err := s.removeTemporary(); err != nil {
		return Image{}, err
	}
	img.path = filepath.Join(s.imagesDir(), strings.TrimPrefix(img.ID, "sha256:")+".json")
	if _, err := readImage(img.path); err != nil { // an existing file is identical, and runs may hold a lock on it
		if err := writeJSON(img.path, img); err != nil {
			return Image{}, err
		}
	}
	names, err := s.readNames()
	if err != nil {
		return Image{}, err
	}
	for _, name := range img.Names {
		maps.DeleteFunc(names, func(n, _ string) bool { return sameName(n, name) })
		names[name] = img.ID
	}
	return img, writeJSON(s.namesFile(), names)
}

// removeTemporary removes temporary files left by a process that was killed in writeJSON. Like
// every writer, the caller must hold the images lock.
func (s Store) removeTemporary() error {
	var errs []error
	for _, pattern := range []string{"names.new.[0-9]*", "images/" + hexPattern(digestLen) + ".json.new.[0-9]*"} {
		found, err := fs.Glob(os.DirFS(string(s)), pattern)
		errs = append(errs, err)
		for _, name := range found {
			errs = append(errs, os.Remove(filepath.Join(string(s), name)))
		}
	}
	return errors.Join(errs...)
}

func (s Store) namesFile() string { return filepath.Join(string(s), "names") }

// readNames returns the map from image name to ID.
func (s Store) readNames() (map[string]string, error) {
	names := map[string]string{}
	data, err := os.ReadFile(s.namesFile())
	if errors.Is(err, fs.ErrNotExist) {
		return names, nil
	}
	if err == nil {
		err = json.Unmarshal(data, &names)
	}
	if err != nil {
		return nil, fmt.Errorf("read image names from %s: %w; remove the file and pull the images again (existing layers are reused)", s.namesFile(), err)
	}
	return names, nil
}

func writeJSON(path string, v any) error {
	data, err := json.MarshalIndent(v, "", "  ")
	if err == nil {
		err = safefile.Replace(path, data, 0o600, safefile.Sync)
	}
	if err != nil {
		return fmt.Errorf("write %s: %w", path, err)
	}
	return nil
}

// createAndLock calls create and locks path, retrying if another process removes path while it
// waits.
func createAndLock(path string, create func() error) (*os.File, error) {
	for {
		if err := create(); err != nil && !errors.Is(err, fs.ErrExist) {
			return nil, err
		}
		f, err := filelock.Open(path, filelock.Exclusive)
		if errors.Is(err, fs.ErrNotExist) {
			continue
		}
		if err != nil || isAtPath(f, path) {
			return f, err
		}
		f.Close()
	}
}

// isAtPath reports whether path still refers to the open file.
func isAtPath(f *os.File, path string) bool {
	openInfo, openErr := f.Stat()
	pathInfo, pathErr := os.Lstat(path)
	return openErr == nil && pathErr == nil && os.SameFile(openInfo, pathInfo)
}
