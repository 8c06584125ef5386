package cluster

import (
	"slices"
	"strings"

	"github.com/dewarhq/dewar/cli/cmdutil"
)

// acceptedHarms are the intended costs of changes since a release. An entry names a cause, and recognizes it
// by the settings of a scenario and by its outcomes. It has no access to the seed, and lapses with the next release.
var acceptedHarms = []struct {
	release string
	reason  string
	harms   []harm
	applies func(comparison) bool
}{
	{
		release: "09304f3",
		reason:  "a held instance whose task has exited now serves again, so it stops together with the rest of its batch",
		harms:   []harm{fewerServeMeanwhile},
		applies: func(c comparison) bool {
			isHeld := c.after.cpu > hostCPUs
			hasBatches := slices.ContainsFunc(c.after.settings, func(s string) bool { return strings.HasPrefix(s, "batch_size") })
			return isHeld && hasBatches && c.hasIncident("exit") && c.hasIncident("add-host") && c.got.Served > c.want.Served
		},
	},
	{
		release: "09304f3",
		reason: "a job with instances: all now gets its old host back, so the command no longer times out. If the revision " +
			"crashes only there, that goes unnoticed, as it always has on a cluster with spare capacity",
		harms: []harm{brokenReleaseSucceeds, neighborRunsLess},
		applies: func(c comparison) bool {
			lackedHost := c.after.instances == "all" && c.want.Status == cmdutil.ExitSystem && c.got.Broken > c.want.Broken
			return lackedHost && c.hasIncident("add-host") && strings.Contains(c.after.behavior, "on=host1")
		},
	},
}

// hasIncident reports whether the scenario has an incident with the given verb.
func (s scenario) hasIncident(verb string) bool {
	return slices.ContainsFunc(s.incidents, func(i incident) bool { return strings.HasPrefix(i.action, verb+" ") })
}

func (c comparison) accepts(h harm) bool {
	for _, a := range acceptedHarms {
		if a.release == c.release && slices.Contains(a.harms, h) && a.applies(c) {
			return true
		}
	}
	return false
}
