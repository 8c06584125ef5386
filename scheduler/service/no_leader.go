package service

import (
	"fmt"
	"slices"

	"github.com/dewarhq/dewar/scheduler/api/v1"
	"github.com/dewarhq/dewar/scheduler/store"
)

// explainNoLeader describes why a node knows no leader, and what to do if that is for lack of a
// quorum. outage is the node's store.Store.Outage, and may be nil.
func explainNoLeader(outage error, peers []store.Peer) []v1.Cause {
	var causes []v1.Cause
	if outage != nil {
		causes = append(causes, v1.Cause{Code: v1.CauseNoLeader, Message: outage.Error()})
	}
	voters := slices.DeleteFunc(slices.Clone(peers), func(p store.Peer) bool { return !p.Voter })
	survivors := slices.DeleteFunc(slices.Clone(voters), func(p store.Peer) bool { return p.Trouble != "" })
	if len(survivors) == 0 || len(survivors) > len(voters)/2 {
		return causes
	}
	newest := slices.MaxFunc(survivors, func(a, b store.Peer) int { return a.LastLog.Compare(b.LastLog) })
	backup := fmt.Sprintf(`run "dewar cluster backup --scheduler %s FILE"`, newest.URL)
	if !newest.Ready {
		backup = `stop it and run "dewar-scheduler recover --dir DIR FILE" there`
	}
	missing := fmt.Sprintf("%d of %d nodes do not respond at their stored addresses; start them there. Tasks keep running meanwhile", len(voters)-len(survivors), len(voters))
	recovery := fmt.Sprintf("if that is impossible, restore a backup of %s into a new cluster. Of the nodes that respond, it has the newest log: %s", newest.ID, backup)
	return append(causes, v1.Cause{Code: v1.CauseNoQuorum, Message: missing}, v1.Cause{Code: v1.CauseNoQuorum, Message: recovery})
}
