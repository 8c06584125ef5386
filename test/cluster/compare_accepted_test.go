package cluster

import "slices"

// acceptedHarms are the intended costs of changes since a release. An entry names a cause, and recognizes it
// by the settings of a scenario and by its outcomes. It has no access to the seed, and lapses with the next release.
var acceptedHarms = []struct {
	release string
	reason  string
	harms   []harm
	applies func(comparison) bool
}{}

func (c comparison) accepts(h harm) bool {
	for _, a := range acceptedHarms {
		if a.release == c.release && slices.Contains(a.harms, h) && a.applies(c) {
			return true
		}
	}
	return false
}
