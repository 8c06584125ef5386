package web

import (
	"time"

	"github.com/dewarhq/dewar/scheduler/fsm"
	"github.com/dewarhq/dewar/scheduler/service"
)

// agentNotices are the hosts that the home page announces: those that are lost, unreachable,
// avoided or drained.
type agentNotices struct {
	Hosts []*hostRow // the worst first
	More  int        // hosts that are not shown
}

func (req *pageRequest) readAgentNotices() (notices agentNotices) {
	const maxNotices = 4
	suspects := map[string]bool{}
	for host := range req.lostHosts() {
		suspects[host] = true
	}
	req.reader.View(func(s *fsm.State) {
		now := time.Now()
		for host := range s.Drains {
			suspects[host] = true
		}
		for _, a := range s.Agents {
			if a.Avoided.After(now) {
				suspects[a.Host] = true
			}
		}
		for _, host := range s.HostsWithLostTasks() {
			suspects[host] = true
		}
	})
	if len(suspects) == 0 {
		return notices
	}
	hosts, _ := req.readHosts(suspects, "")
	for _, row := range hosts {
		if row.severity > service.SeverityOK {
			notices.More++
			notices.Hosts = insertBounded(notices.Hosts, row, worstHostFirst)
		}
	}
	notices.Hosts = notices.Hosts[:min(len(notices.Hosts), maxNotices)]
	notices.More -= len(notices.Hosts)
	return notices
}

// staleWarning explains why the tasks of the cluster, or of the page's job, may have another status
// than the page shows. It returns "" if the page is current.
func (req *pageRequest) staleWarning() string {
	stale := service.ClusterStale(req.staleness)
	if key := fsm.Key(req.jobPath()); len(req.staleness.Unconfirmed[key]) > 0 {
		req.reader.View(func(s *fsm.State) { stale = service.JobStale(s, key, req.staleness) })
	}
	if stale == nil {
		return ""
	}
	return "The status of tasks is " + sanitize(stale.String())
}
