package mesosapi

import (
	"crypto/tls"
	"crypto/x509"
	"errors"
	"fmt"
	"io/fs"
	"net"
	"os"
	"path/filepath"

	"github.com/dewarhq/dewar/internal/mtls"
	"github.com/dewarhq/dewar/internal/safefile"
)

// TLS has the settings for authentication. The zero value requires a certificate from one of the
// system's CAs, for the host name or address that was dialed.
type TLS struct {
	SkipVerify bool   // accept any certificate
	ReverseDNS bool   // also accept a certificate for a name that the peer's address resolves to
	CAPath     string // PEM file of CA certificates, or a directory of them; empty: the system's
	CASetting  string // how users set CAPath, for error messages
	Cert, Key  string // PEM files with the client certificate and key, in case the peer requests them

	Loader *mtls.Loader // if not nil, it is used instead of Cert and Key
}

// Config returns the configuration for connections to host; peerName names the peer in error
// messages. Files are read only when a handshake requires them.
func (t TLS) Config(peerName, host string) *tls.Config {
	return &tls.Config{
		ServerName:             host,
		MinVersion:             tls.VersionTLS12,
		CipherSuites:           cipherSuites(),
		NextProtos:             []string{"http/1.1"},
		SessionTicketsDisabled: true,
		InsecureSkipVerify:     true, // VerifyConnection verifies it
		VerifyConnection: func(c tls.ConnectionState) error {
			if t.SkipVerify {
				return nil
			}
			if err := t.verifyChain(c.PeerCertificates, host); err != nil {
				return fmt.Errorf("the %s's certificate %w", peerName, err)
			}
			return nil
		},
		GetClientCertificate: func(*tls.CertificateRequestInfo) (*tls.Certificate, error) {
			if t.Loader != nil {
				return t.Loader.Certificate()
			}
			if t.Cert == "" {
				return new(tls.Certificate), nil
			}
			pair, err := mtls.LoadKeyPair(t.Cert, t.Key)
			if err != nil {
				return nil, fmt.Errorf("load the client certificate that the %s requested: %w", peerName, err)
			}
			return &pair, nil
		},
	}
}

// cipherSuites returns Go's secure cipher suites, and the only two that Go has in common with the
// defaults of Mesos (LIBPROCESS_SSL_CIPHERS). Those lack forward secrecy; crypto/tls offers them last.
func cipherSuites() []uint16 {
	var ids []uint16
	for _, suite := range tls.CipherSuites() {
		ids = append(ids, suite.ID)
	}
	return append(ids, tls.TLS_RSA_WITH_AES_128_CBC_SHA, tls.TLS_RSA_WITH_AES_256_CBC_SHA)
}

// verifyChain checks that a certificate is trusted and valid for host. The caller prefixes an error
// with the certificate's name.
func (t TLS) verifyChain(chain []*x509.Certificate, host string) error {
	roots, err := t.roots()
	if err != nil {
		return fmt.Errorf("cannot be verified: %w", err)
	}
	options := x509.VerifyOptions{Roots: roots, Intermediates: x509.NewCertPool()}
	for _, c := range chain[1:] {
		options.Intermediates.AddCert(c)
	}
	if _, err := chain[0].Verify(options); err != nil {
		if errors.As(err, new(x509.UnknownAuthorityError)) && t.CASetting != "" {
			return fmt.Errorf("is not trusted: %w; set %s to a file with the certificate of its CA", err, t.CASetting)
		}
		return fmt.Errorf("is not trusted: %w", err)
	}
	hostErr := chain[0].VerifyHostname(host)
	if hostErr == nil {
		return nil
	}
	if t.ReverseDNS {
		names, _ := net.LookupAddr(host) // without names, the error about the address is returned
		for _, name := range names {
			if chain[0].VerifyHostname(name) == nil {
				return nil
			}
		}
	}
	return fmt.Errorf("does not match the host name: %w; issue one that includes %s", hostErr, host)
}

// roots returns nil for the system's certificates.
func (t TLS) roots() (*x509.CertPool, error) {
	if t.CAPath == "" {
		return nil, nil
	}
	pool, found := x509.NewCertPool(), false
	err := filepath.WalkDir(t.CAPath, func(path string, p fs.DirEntry, err error) error {
		if err != nil || p.IsDir() {
			return err
		}
		if info, err := os.Stat(path); err == nil && info.Size() > safefile.MaxConfigSize && path != t.CAPath {
			return nil // a CA directory may also hold revocation lists, which can be large
		}
		pem, err := safefile.ReadPEM(path)
		found = pool.AppendCertsFromPEM(pem) || found
		return err
	})
	if err == nil && !found {
		err = errors.New("no certificates found")
	}
	if err != nil {
		return nil, fmt.Errorf("read CA certificates from %s: %w", t.CAPath, err)
	}
	return pool, nil
}
