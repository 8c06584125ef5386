package client

import (
	"crypto/x509"
	"fmt"
	"os"
	"sync"

	"github.com/dewarhq/dewar/internal/safefile"
)

// caLoader reads Client.CAFile. It reads a regular file for each request, so that a long-lived client
// follows a new CA. It keeps the certificates from a pipe, which can be read only once.
type caLoader struct {
	mu      sync.Mutex
	pipe    string // the path that pipeCAs came from
	pipeCAs *x509.CertPool
}

func (l *caLoader) load(path string) (*x509.CertPool, error) {
	l.mu.Lock()
	defer l.mu.Unlock()
	if path == l.pipe {
		return l.pipeCAs, nil
	}
	pem, err := safefile.ReadPEM(path)
	if err != nil {
		return nil, fmt.Errorf("read CA file: %w", err)
	}
	cas := x509.NewCertPool()
	if !cas.AppendCertsFromPEM(pem) {
		return nil, fmt.Errorf("no certificates found in %s", path)
	}
	if info, err := os.Stat(path); err == nil && !info.Mode().IsRegular() {
		l.pipe = path
		l.pipeCAs = cas
	}
	return cas, nil
}
