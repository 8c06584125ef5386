package sorting

import "sort"

// Stable is slices.SortStableFunc for lists whose sorting time does not matter. That function is
// compiled again for each struct type, which adds about 20 kB to a program each time.
func Stable[S ~[]E, E any](s S, compare func(a, b E) int) {
	sort.SliceStable(s, func(i, j int) bool { return compare(s[i], s[j]) < 0 })
}
