//go:build linux

package userns

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"os/exec"
	"slices"
	"strings"

	"github.com/dewarhq/dewar/sandbox/nss"
)

// subIDEntry is a line of subuid(5) or subgid(5).
type subIDEntry struct {
	name         string
	first, count int
}

func readSubIDFile(file string) (entries []subIDEntry, err error) {
	data, err := os.ReadFile(file)
	if err != nil && !errors.Is(err, fs.ErrNotExist) {
		return nil, fmt.Errorf("read subordinate IDs: %w", err)
	}
	for line := range strings.Lines(string(data)) {
		name, numbers, _ := strings.Cut(line, ":")
		entry := subIDEntry{name: name}
		if _, err := fmt.Sscanf(numbers, "%d:%d", &entry.first, &entry.count); err == nil && !strings.HasPrefix(name, "#") {
			entries = append(entries, entry)
		}
	}
	return entries, nil
}

// findSubIDRange returns the user's first entry in a subuid(5) or subgid(5) file that holds a
// full range, or else the largest. count is 0 if there is none.
func findSubIDRange(file string, names ...string) (first, count int, err error) {
	entries, err := readSubIDFile(file)
	first, count = chooseRange(entries, names)
	return first, count, err
}

func chooseRange(entries []subIDEntry, names []string) (first, count int) {
	for _, entry := range entries {
		if slices.Contains(names, entry.name) && entry.count > count && count < Size {
			first, count = entry.first, entry.count
		}
	}
	return first, count
}

// findOwnRange is findSubIDRange for the caller, whose IDs may also come from a directory. kind is
// "uid" or "gid", and names is the result of ownNames.
func findOwnRange(kind string, names []string) (first, count int, err error) {
	ranges, inDirectory, err := nss.SubordinateIDs(kind, names[0])
	if !inDirectory || errors.Is(err, exec.ErrNotFound) { // a shadow without getsubids reads only the files
		return findSubIDRange("/etc/sub"+kind, names...)
	}
	var entries []subIDEntry
	for _, r := range ranges {
		entries = append(entries, subIDEntry{name: names[0], first: r[0], count: r[1]})
	}
	first, count = chooseRange(entries, names)
	return first, count, err
}
