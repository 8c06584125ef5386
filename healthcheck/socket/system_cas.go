package socket

import (
	"crypto/tls"
	"crypto/x509"
	"os"
	"strings"
	"sync"

	"golang.org/x/sys/unix"
)

// These are the locations from which crypto/x509 loads the system's CA certificates on Linux: the
// first readable bundle, and all files in all directories.
var (
	defaultCABundles = []string{
		"/etc/ssl/certs/ca-certificates.crt",                // Debian
		"/etc/pki/tls/certs/ca-bundle.crt",                  // RHEL
		"/etc/ssl/ca-bundle.pem",                            // openSUSE
		"/etc/pki/tls/cacert.pem",                           // OpenELEC
		"/etc/pki/ca-trust/extracted/pem/tls-ca-bundle.pem", // RHEL
		"/etc/ssl/cert.pem",                                 // Alpine
	}
	defaultCADirs = []string{"/etc/ssl/certs", "/etc/pki/tls/certs"}
)

// systemCAs is shared by all probers, so that a process holds each certificate once.
var systemCAs systemCAStore

// systemCAStore verifies servers with the system's CA certificates. crypto/x509 loads those once per
// process, but a supervisor can outlive a CA. So before the store rejects a server, it adds the
// certificates that a new process would load. It never removes one: a bundle that is missing or
// half written must not fail a healthy server.
type systemCAStore struct {
	mu    sync.Mutex
	roots *x509.CertPool // nil until a verification has failed, which selects the pool of crypto/x509

	// loaded holds the files that the last refresh found and that are in roots. They are not read
	// again, so a server that stays untrusted costs only a stat(2) of each.
	loaded map[fileVersion]bool
}

// verify checks a server's certificates as crypto/tls does, and returns the same type of error.
func (s *systemCAStore) verify(chain []*x509.Certificate, serverName string) error {
	s.mu.Lock()
	defer s.mu.Unlock()
	options := x509.VerifyOptions{DNSName: serverName, Roots: s.roots, Intermediates: x509.NewCertPool()}
	for _, intermediate := range chain[1:] {
		options.Intermediates.AddCert(intermediate)
	}
	if _, err := chain[0].Verify(options); err == nil {
		return nil
	}
	// An unknown CA is not the only reason to refresh: an expired one may have been renewed.
	err := s.refresh()
	if err == nil {
		options.Roots = s.roots
		_, err = chain[0].Verify(options)
	}
	if err != nil {
		return &tls.CertificateVerificationError{UnverifiedCertificates: chain, Err: err}
	}
	return nil
}

// refresh adds the certificates of new and changed files to s.roots. Like crypto/x509, it skips what
// it cannot read, and fails only if that leaves no certificate.
func (s *systemCAStore) refresh() error {
	if s.roots == nil {
		roots, err := x509.SystemCertPool() // the copy shares the certificates
		if err != nil {
			return x509.SystemRootsError{Err: err}
		}
		s.roots = roots
	}
	previous := s.loaded
	s.loaded = make(map[fileVersion]bool, len(previous))
	for _, bundle := range caBundles() {
		err := s.addFile(bundle, previous)
		if err == nil {
			break
		}
	}
	for _, dir := range caDirs() {
		entries, _ := os.ReadDir(dir) // most hosts have only one of the directories
		for _, entry := range entries {
			_ = s.addFile(dir+"/"+entry.Name(), previous) // the next refresh tries again
		}
	}
	return nil
}

// addFile adds the certificates of a file to s.roots, unless its version is in previous or s.loaded.
// It treats anything but a regular file as empty, because reading that could block.
func (s *systemCAStore) addFile(path string, previous map[fileVersion]bool) error {
	var st unix.Stat_t
	if err := unix.Stat(path, &st); err != nil {
		return err
	}
	if st.Mode&unix.S_IFMT != unix.S_IFREG {
		return nil
	}
	version := newFileVersion(&st)
	if !previous[version] && !s.loaded[version] {
		pem, err := os.ReadFile(path)
		if err != nil {
			return err
		}
		s.roots.AppendCertsFromPEM(pem) // it skips duplicates
	}
	s.loaded[version] = true
	return nil
}

func caBundles() []string {
	if file := os.Getenv("SSL_CERT_FILE"); file != "" {
		return []string{file}
	}
	return defaultCABundles
}

func caDirs() []string {
	if dirs := os.Getenv("SSL_CERT_DIR"); dirs != "" {
		return strings.Split(dirs, ":")
	}
	return defaultCADirs
}
