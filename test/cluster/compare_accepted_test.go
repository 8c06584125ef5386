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
		release: "4a1cf97",
		reason:  "A release that stops serving after its watch is now rolled back, so the old revision keeps its capacity.",
		harms:   []harm{neighborWaits, neighborRunsLess},
		applies: func(c comparison) bool {
			isRolledBack := c.got.Status != 0 && c.got.New+c.got.Broken == 0
			return c.want.Broken > 0 && isRolledBack && c.got.Old > c.want.Old+c.want.New
		},
	},
	{
		release: "4a1cf97",
		reason:  "An update obeys an explicit sla_policy by default, so it waits or fails instead of stopping more instances.",
		harms:   []harm{workingReleaseFails, downtimeIsLonger, takesLonger},
		applies: func(c comparison) bool {
			hasPolicy := strings.Contains(c.after.jobFields(), "sla_policy") && !slices.Contains(c.after.settings, "sla_aware: true")
			return hasPolicy && c.got.Fewest > c.want.Fewest
		},
	},
	{
		release: "4a1cf97",
		reason:  "A larger revision without room waits for start_timeout, instead of stopping the service and failing sooner.",
		harms:   []harm{takesLonger},
		applies: func(c comparison) bool {
			isLarger := c.before != nil && c.after.cpu > c.before.cpu
			return isLarger && c.got.Status != 0 && c.got.Fewest > c.want.Fewest
		},
	},
	{
		release: "4a1cf97",
		reason:  "The last serving instance stays while a returned host tries a broken release, so the rollback comes later.",
		harms:   []harm{downtimeIsLonger, takesLonger},
		applies: func(c comparison) bool {
			isRecovery := func(i incident) bool { return strings.HasPrefix(i.action, "recover ") }
			isRolledBack := c.got.Status != 0 && c.want.Status != 0 && c.got.Old == c.want.Old
			return slices.ContainsFunc(c.incidents, isRecovery) && isRolledBack && c.got.Fewest > 0 && c.want.Fewest == 0
		},
	},
	{
		release: "4a1cf97",
		reason:  "A revert without --to exits with status 5 if the newest deployment has left nothing to undo.",
		harms:   []harm{laterStatusDiffers},
		applies: comparison.onlyRejectsReverts,
	},
	{
		release: "4a1cf97",
		reason:  "A second revert does not go further back without --to.",
		harms:   []harm{wrongVersionServes, workingReleaseFails},
		applies: comparison.rejectsSecondRevert,
	},
	{
		release: "4a1cf97",
		reason:  "A second revert is rejected, so nothing replaces the tasks that an outage has left unready.",
		harms:   []harm{brokenReleaseSucceeds, downtimeIsLonger, fewerServeAtEnd},
		applies: func(c comparison) bool { return c.rejectsSecondRevert() && slices.Contains(c.followUps, "outage") },
	},
	{
		release: "4a1cf97",
		reason:  "A repeated --atomic that has nothing to change keeps a promoted release, even if the database was never ready.",
		harms:   []harm{wrongVersionServes},
		applies: func(c comparison) bool {
			return c.hasDatabase && c.got.Status == cmdutil.ExitCanaries && c.intended == c.before.version
		},
	},
}

// onlyRejectsReverts reports whether the scenario ends with a revert that is now rejected, and all other later
// commands have the same exit status or are such reverts too.
func (c comparison) onlyRejectsReverts() bool {
	statuses := c.got.LaterStatuses
	if !slices.Contains(c.followUps, revertAction) || statuses[len(statuses)-1] != cmdutil.ExitConflict {
		return false
	}
	commands := slices.DeleteFunc(slices.Clone(c.followUps), func(action string) bool { return !strings.HasPrefix(action, "dewar ") })
	for i, command := range commands {
		isRejectedRevert := command == revertAction && statuses[i] == cmdutil.ExitConflict
		if statuses[i] != c.want.LaterStatuses[i] && !isRejectedRevert {
			return false
		}
	}
	return true
}

func (c comparison) rejectsSecondRevert() bool {
	return c.onlyRejectsReverts() && c.followUps[len(c.followUps)-2] == revertAction
}

func (c comparison) accepts(h harm) bool {
	for _, a := range acceptedHarms {
		if a.release == c.release && slices.Contains(a.harms, h) && a.applies(c) {
			return true
		}
	}
	return false
}
