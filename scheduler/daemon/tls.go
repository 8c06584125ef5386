package daemon

import (
	"cmp"
	"net"

	"github.com/dewarhq/dewar/internal/mtls"
)

// newTLSLoader returns the loader that all connections of this node share, or nil without TLS.
func (s *settings) newTLSLoader() *mtls.Loader {
	verifiesPeers := s.store.Bind != "" && s.caFile != ""
	if s.cert == "" && s.key == "" && !verifiesPeers {
		return nil
	}
	l := &mtls.Loader{Files: mtls.Files{Cert: s.cert, Key: s.key, CAFile: s.caFile}}
	l.Client = verifiesPeers || (s.caFile != "" && s.observers != localLogs)
	if verifiesPeers {
		l.Host, _, _ = net.SplitHostPort(cmp.Or(s.store.Advertise, s.store.Bind)) // the store reports an invalid address
	}
	return l
}
