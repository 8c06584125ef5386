package main

import (
	"github.com/dewarhq/dewar/internal/mtls"
	"github.com/dewarhq/dewar/observer/remote"
	"github.com/dewarhq/dewar/scheduler/pages"
)

// localLogs is the value of --observers for agents whose directories are on this machine.
const localLogs = "local"

// logs returns how pages get the logs of tasks; nil if they cannot.
func (s *settings) logs() pages.Logs {
	if s.observers == localLogs {
		return remote.Local(s.mesosRoot)
	}
	if s.cert == "" || s.authority == "" {
		return nil
	}
	return remote.NewClient(s.observers, mtls.Files{Cert: s.cert, Key: s.key, Authority: s.authority})
}
