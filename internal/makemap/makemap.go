// Package makemap creates maps for the scheduler's state and leader.
package makemap

// Set returns the set of the given instance numbers.
func Set(instances []int) map[int]bool {
	set := make(map[int]bool, len(instances))
	for _, i := range instances {
		set[i] = true
	}
	return set
}

// IfNil creates the map that m points to, unless it exists.
func IfNil[K comparable, V any](m *map[K]V) {
	if *m == nil {
		*m = map[K]V{}
	}
}
