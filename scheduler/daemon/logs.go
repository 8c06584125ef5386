package daemon

import (
	"github.com/dewarhq/dewar/observer/remote"
	"github.com/dewarhq/dewar/scheduler/joblogs"
	"github.com/dewarhq/dewar/scheduler/service"
	"github.com/dewarhq/dewar/scheduler/web"
)

// localLogs is the value of --observers for agents whose directories are on this host.
const localLogs = "local"

// observerClient reaches the observers of all agents.
type observerClient interface {
	web.Logs
	web.Overviews
	joblogs.Observers
	service.UsageReader
	service.VolumeReader
	service.TaskExplainer
	service.TaskQuoter
	service.OverviewReader
	service.SecretsChecker
}

// newObserverClient returns nil if access to the observers is not configured.
func (s *settings) newObserverClient() observerClient {
	if s.observers == localLogs {
		return &remote.MeteredLocal{Local: remote.Local(s.mesosRoot)}
	}
	if s.cert == "" || s.caFile == "" {
		return nil
	}
	return remote.NewClient(s.observers, s.tls)
}
