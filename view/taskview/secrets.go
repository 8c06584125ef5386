package taskview

import (
	"fmt"
	"maps"
	"slices"
)

// DescribeOutdatedSecrets returns one line for each process in a result of View.OutdatedSecrets, with the
// command that restarts it.
func DescribeOutdatedSecrets(id string, outdated map[string][]string) (notes []string) {
	for _, process := range slices.Sorted(maps.Keys(outdated)) {
		names := AbbreviateList(outdated[process])
		notes = append(notes, fmt.Sprintf(`%s runs with an outdated secret (%s); run "dewar restart %s %s"`, process, names, id, process))
	}
	return notes
}
