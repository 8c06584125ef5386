package daemon

import (
	"fmt"
	"log/slog"

	"github.com/dewarhq/dewar/scheduler/admintoken"
)

// requireAdminToken closes a node that has neither --tokens nor --insecure. The store must be open,
// so that its directory exists and no other node uses it.
func (s *settings) requireAdminToken(log *slog.Logger) {
	if s.service.Tokens != "" || s.insecure {
		return
	}
	token, err := admintoken.Ensure(s.store.Dir)
	s.service.AdminToken = token
	s.service.AdminTokenPath = admintoken.Path(s.store.Dir)
	if err != nil { // the node can still replicate the log, and lead once it has space
		log.Error(fmt.Sprintf("%v; this node rejects all clients until you fix that and restart it", err))
		return
	}
	log.Info("--tokens is not set, so the API accepts only the admin token in " + s.service.AdminTokenPath)
}
