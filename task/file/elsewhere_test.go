package file

import (
	"regexp"
	"strings"
	"testing"
)

// What is said about the fields of other tools has fields of ours, and is about no field
// that we have, too.
func TestElsewhere(t *testing.T) {
	fields := map[string]bool{}
	for _, d := range schemaOf(t)["$defs"].(map[string]any) {
		for field := range d.(map[string]any)["properties"].(map[string]any) {
			fields[field] = true
		}
	}
	for of, table := range elsewhere {
		ours := definition(t, strings.Fields(of)[1])
		for theirs, here := range table {
			if ours[theirs] != nil {
				t.Errorf("%s has a field %s", of, theirs)
			}
			for _, field := range regexp.MustCompile(`([a-z_]+): `).FindAllStringSubmatch(here, -1) {
				if !fields[field[1]] {
					t.Errorf("%s of %s: there is no field %s", theirs, of, field[1])
				}
			}
		}
	}
}
