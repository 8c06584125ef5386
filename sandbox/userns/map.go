package userns

import (
	"fmt"
	"maps"
	"slices"
	"strings"
)

// Size is the number of ids in a range.
const Size = 1 << 16

// noID follows the greatest id.
const noID = 1<<32 - 1

// Map says which users and groups outside those of a namespace are.
type Map struct {
	UIDs IDs `json:"uids"`
	GIDs IDs `json:"gids"`
}

// Range returns the map of a range without exceptions.
func Range(first int) Map { return Map{IDs{First: first}, IDs{First: first}} }

// IDs maps users, or groups: the ids below Size to a range, with exceptions.
type IDs struct {
	First  int         `json:"first"`
	Except map[int]int `json:"except,omitempty"` // ids outside, by those inside
}

// Outside returns what an id is outside, if it is mapped.
func (m IDs) Outside(inside int) (int, bool) {
	if outside, ok := m.Except[inside]; ok {
		return outside, true
	}
	return m.First + inside, inside >= 0 && inside < Size
}

// Add maps an id to one outside. It returns what that is inside, which is another id if it was added
// before, and false if the wanted id already means something else.
func (m *IDs) Add(inside, outside int) (int, bool) {
	for in, out := range m.Except {
		if out == outside {
			return in, true
		}
	}
	if _, taken := m.Except[inside]; taken {
		return 0, false
	}
	if m.Except == nil {
		m.Except = map[int]int{}
	}
	m.Except[inside] = outside
	return inside, true
}

// Extent is a line of uid_map or gid_map, user_namespaces(7).
type Extent struct{ Inside, Outside, Count int }

// Extents returns the map as the kernel wants it, sorted by the ids inside.
func (m IDs) Extents() []Extent {
	var all []Extent
	next := 0
	rangeUpTo := func(end int) {
		if end > next {
			all = append(all, Extent{next, m.First + next, end - next})
		}
	}
	for _, inside := range slices.Sorted(maps.Keys(m.Except)) {
		rangeUpTo(min(inside, Size))
		all = append(all, Extent{inside, m.Except[inside], 1})
		next = inside + 1
	}
	rangeUpTo(Size)
	return all
}

// Swapped returns a map of all ids that exchanges two ranges, and changes no other id.
func Swapped(a, b int) []Extent {
	a, b = min(a, b), max(a, b)
	all := []Extent{{0, 0, a}, {a, b, Size}, {a + Size, a + Size, b - a - Size}, {b, a, Size}, {b + Size, b + Size, noID - b - Size}}
	return slices.DeleteFunc(all, func(e Extent) bool { return e.Count == 0 })
}

func text(extents []Extent) string {
	var lines strings.Builder
	for _, e := range extents {
		fmt.Fprintln(&lines, e.Inside, e.Outside, e.Count)
	}
	return lines.String()
}
