//go:build linux

package userns

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"slices"
	"strings"
)

// grant is a line of a file like subuid(5).
type grant struct {
	name         string
	first, count int
}

func grants(file string) (all []grant, err error) {
	data, err := os.ReadFile(file)
	if err != nil && !errors.Is(err, fs.ErrNotExist) {
		return nil, fmt.Errorf("read the subordinate ids: %w", err)
	}
	for line := range strings.Lines(string(data)) {
		name, numbers, _ := strings.Cut(line, ":")
		g := grant{name: name}
		if _, err := fmt.Sscanf(numbers, "%d:%d", &g.first, &g.count); err == nil && !strings.HasPrefix(name, "#") {
			all = append(all, g)
		}
	}
	return all, nil
}

// subordinate returns the first entry of a user in a file like subuid(5) that holds a whole range,
// or else the largest. count is 0 if there is none.
func subordinate(file string, names ...string) (first, count int, err error) {
	all, err := grants(file)
	for _, g := range all {
		if slices.Contains(names, g.name) && g.count > count && count < Size {
			first, count = g.first, g.count
		}
	}
	return first, count, err
}
