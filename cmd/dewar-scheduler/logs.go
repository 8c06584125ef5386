package main

import (
	"context"
	"strings"

	"github.com/dewarhq/dewar/internal/mtls"
	"github.com/dewarhq/dewar/observer/remote"
	"github.com/dewarhq/dewar/scheduler/pages"
)

// localLogs is the value of --observers for agents whose directories are on this machine.
const localLogs = "local"

// logs returns how pages get the logs of tasks; nil if they cannot.
func (s *settings) logs() pages.Logs {
	if s.observers == localLogs {
		return func(ctx context.Context, host string, q remote.Query) (*remote.Log, error) {
			return remote.Read(ctx, strings.ReplaceAll(s.mesosRoot, "{host}", host), q)
		}
	}
	if s.cert == "" || s.authority == "" {
		return nil
	}
	return remote.NewClient(s.observers, mtls.Files{Cert: s.cert, Key: s.key, Authority: s.authority}).Read
}
