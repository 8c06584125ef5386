package mtls

import (
	"crypto/tls"
	"crypto/x509"
	"encoding/pem"
	"fmt"

	"github.com/dewarhq/dewar/internal/safefile"
)

// Files holds the paths of PEM files: a certificate, its key, and the CA certificates.
type Files struct{ Cert, Key, CAFile string }

// LoadKeyPair is tls.LoadX509KeyPair for files that safefile.ReadPEM accepts.
func LoadKeyPair(certFile, keyFile string) (tls.Certificate, error) {
	cert, err := safefile.ReadPEM(certFile)
	if err != nil {
		return tls.Certificate{}, err
	}
	key, err := safefile.ReadPEM(keyFile)
	if err != nil {
		return tls.Certificate{}, err
	}
	pair, err := tls.X509KeyPair(cert, key)
	if err == nil && pair.Leaf == nil { // GODEBUG can turn it off
		pair.Leaf, err = x509.ParseCertificate(pair.Certificate[0])
	}
	if err != nil {
		return tls.Certificate{}, fmt.Errorf("%s and %s: %w", certFile, keyFile, err)
	}
	return pair, nil
}

// loadCAs returns the certificates in a file. Like x509.CertPool, it skips what it cannot parse.
func loadCAs(file string) ([]*x509.Certificate, error) {
	data, err := safefile.ReadPEM(file)
	if err != nil {
		return nil, err
	}
	var cas []*x509.Certificate
	for block, rest := pem.Decode(data); block != nil; block, rest = pem.Decode(rest) {
		if ca, err := x509.ParseCertificate(block.Bytes); err == nil && block.Type == "CERTIFICATE" {
			cas = append(cas, ca)
		}
	}
	if len(cas) == 0 {
		return nil, fmt.Errorf("no certificates found in %s", file)
	}
	return cas, nil
}

func newPool(certs []*x509.Certificate) *x509.CertPool {
	pool := x509.NewCertPool()
	for _, c := range certs {
		pool.AddCert(c)
	}
	return pool
}
