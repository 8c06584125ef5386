package why

import (
	"fmt"
	"slices"

	"github.com/dewarhq/dewar/internal/proc"
	"github.com/dewarhq/dewar/internal/text"
)

// explainSurroundings looks outside a process for the cause of a failure that has no hint.
func (x *explainer) explainSurroundings(o *output) {
	process := o.id.Process
	members := x.liveMembers(x.process(process))
	isBlocked := slices.ContainsFunc(members, func(s proc.Stat) bool { return s.State == 'D' })
	if !isBlocked { // or reading the task's files could block too
		definition := definitionText(x.view)
		x.explainCertificates(o, definition)
		if full := describeNamedFullDisk(x.view, process, definition); full != "" && !x.view.State.DiskFull { // which is reported as a problem
			x.add("disk", full)
		}
	}
	if x.view.Finished() {
		return
	}
	x.explainLocks(members)
	x.explainPeers()
	if x.slowProbe && len(members) > 0 {
		x.explainThrottling()
		x.addDetail("next", fmt.Sprintf(`run "dewar evidence %s %s" to see what it is doing`, x.ID, text.ShellQuote(process)))
	}
}
