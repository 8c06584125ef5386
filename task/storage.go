package task

import (
	"cmp"
	"errors"
	"fmt"
	"math"
	"slices"
	"strings"
)

// Storage is a directory that outlives the task. It appears in the sandbox under Name.
type Storage struct {
	Name string `json:"name,omitempty" since:"3" secret:"no"`
	Size Size   `json:"size,omitempty" since:"3"`             // not included in Resources.Disk
	Path string `json:"path,omitempty" since:"3" secret:"no"` // where it is also mounted in an image or a root file system
	User string `json:"user,omitempty" since:"5" secret:"no"` // the owner of the directory; default: the task's user
}

const (
	maxStorageEntries = 8
	maxStorageName    = 63
	minStorageSize    = Size(1 << 20) // Mesos counts disk in megabytes

	// storagePrefix keeps the names of storage apart from the files of a task directory.
	storagePrefix = "dewar-storage-"
)

// ContainerPath returns the name under which the storage is linked or mounted in the task's
// directory. Under Mesos, it is the container_path of the persistent volume.
func (s Storage) ContainerPath() string { return storagePrefix + s.Name }

// Variable returns the name of the environment variable that holds the path of the storage.
func (s Storage) Variable() string {
	return "DEWAR_STORAGE_" + strings.ToUpper(strings.ReplaceAll(s.Name, "-", "_"))
}

// Megabytes returns Size in the unit of a Mesos disk resource, rounded up.
func (s Storage) Megabytes() float64 { return math.Ceil(float64(s.Size) / (1 << 20)) }

// VolumeOwner returns the task name to which the volumes of a task of "dewar run" belong.
func (l *Launch) VolumeOwner() string { return cmp.Or(l.VolumesOf, l.Task.Name) }

// RefersToStorage reports whether a string in the task names one of its volumes by a template, a
// variable or its path. The templates must not be bound yet.
func (t *Task) RefersToStorage() bool {
	withoutStorage := *t
	withoutStorage.Storage = nil
	found := false
	mapStrings(toJSONObject(&withoutStorage), func(text string) string {
		for variable := range Bindings(nil).Variables(text) {
			found = found || StorageOf(variable) != ""
		}
		for _, s := range t.Storage {
			found = found || strings.Contains(text, s.Variable()) || strings.Contains(text, "{{"+SandboxVariable+"}}/"+s.Name)
			found = found || containsPath(text, s.Path)
		}
		return text
	})
	return found
}

// containsPath reports whether a word in text is the absolute path dir, or one below it. dir may be empty.
func containsPath(text, dir string) bool {
	isSeparator := func(r rune) bool { return strings.ContainsRune(" \t\n=:,;\"'", r) }
	isInDir := func(word string) bool { return strings.HasPrefix(word+"/", dir+"/") }
	return dir != "" && slices.ContainsFunc(strings.FieldsFunc(text, isSeparator), isInDir)
}

// CheckStorageName returns an error if name is not a valid name of storage.
func CheckStorageName(name string) error {
	switch {
	case name == "":
		return errors.New("is empty")
	case len(name) > maxStorageName:
		return fmt.Errorf("is too long: %d bytes (limit %d)", len(name), maxStorageName)
	case strings.Trim(name, "abcdefghijklmnopqrstuvwxyz0123456789-_") != "" || name[0] == '-' || name[0] == '_':
		return errors.New("is invalid: use lowercase letters, digits, dash and underscore, and start with a letter or a digit")
	}
	return nil
}

func (v *validator) storage() {
	if len(v.Storage) > maxStorageEntries {
		v.add(Path{"storage"}, "storage has too many entries: %d (limit %d)", len(v.Storage), maxStorageEntries)
		return
	}
	for n, s := range v.Storage {
		at := Path{"storage", n}
		v.addErr(at.With("name"), CheckStorageName(s.Name), "storage name %s", Quote(s.Name))
		if s.Size < minStorageSize {
			v.add(at.With("size"), "storage size must be at least %s, not %s", minStorageSize, s.Size)
		}
		for _, earlier := range v.Storage[:n] {
			if earlier.Name == s.Name {
				v.add(at.With("name"), "duplicate storage name %s", Quote(s.Name))
			}
		}
		if s.Path != "" {
			v.storagePath(at.With("path"), s.Path, v.Storage[:n])
		}
	}
}

// storagePath validates the mount point of storage. Storage is mounted before the volumes of
// the isolation, which may therefore be inside it but must not cover it.
func (v *validator) storagePath(at Path, path string, earlier []Storage) {
	within := func(inner, outer string) bool { return inner == outer || strings.HasPrefix(inner, outer+"/") }
	switch err := checkPath(path); {
	case len(v.ImageNames()) == 0 && (v.Isolation == nil || v.Isolation.RootFS == ""):
		v.add(at, "storage path requires an image or a rootfs: remove it, and use the directory in the sandbox")
	case path == "/":
		v.add(at, "storage path must not be /: use a path below it")
	case err != nil:
		v.addErr(at, err, "storage path %s", Quote(path))
	case within(path, "/proc") || within(path, "/sys") || within(path, "/dev"):
		v.add(at, "storage path %s is reserved for the kernel", Quote(path))
	}
	for _, other := range earlier {
		if other.Path != "" && within(other.Path, path) {
			v.add(at, "storage path %s would cover storage %s at %s", Quote(path), Quote(other.Name), Quote(other.Path))
		}
	}
	if v.Isolation == nil {
		return
	}
	for _, volume := range v.Isolation.Volumes {
		if within(path, volume.Target) {
			v.add(at, "storage path %s would be covered by the volume at %s", Quote(path), Quote(volume.Target))
		}
	}
	for _, hidden := range v.Isolation.Hidden {
		if within(path, hidden) {
			v.add(at, "storage path %s is inside the hidden path %s", Quote(path), Quote(hidden))
		}
	}
}
