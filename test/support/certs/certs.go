package certs

import (
	"crypto/ed25519"
	"crypto/rand"
	"crypto/tls"
	"crypto/x509"
	"crypto/x509/pkix"
	"encoding/pem"
	"net"
	"os"
	"testing"
	"time"
)

// Host is the address for which certificates are valid.
const Host = "127.0.0.1"

// MesosDefaults returns the protocol version and the ciphers that Mesos has by default, as far as Go
// supports them. The server must have an RSA key, as that of package httptest does.
func MesosDefaults() *tls.Config {
	return &tls.Config{
		MaxVersion:   tls.VersionTLS12,
		CipherSuites: []uint16{tls.TLS_RSA_WITH_AES_128_CBC_SHA, tls.TLS_RSA_WITH_AES_256_CBC_SHA},
	}
}

// CA signs certificates.
type CA struct {
	cert *x509.Certificate
	key  ed25519.PrivateKey
}

// Options describes a certificate.
type Options struct {
	After    time.Duration      // from now until it becomes valid
	For      time.Duration      // its lifetime
	Usages   []x509.ExtKeyUsage // nil allows all
	Nameless bool               // it does not name Host
	DNSNames []string           // host names for which it is also valid
}

// NewCA returns a CA that is valid from now on.
func NewCA(tb testing.TB, lifetime time.Duration) *CA {
	tb.Helper()
	return newCA(tb, lifetime, nil)
}

// NewIntermediate is like NewCA, but ca signs the new CA's certificate.
func (ca *CA) NewIntermediate(tb testing.TB, lifetime time.Duration) *CA {
	tb.Helper()
	return newCA(tb, lifetime, ca)
}

func newCA(tb testing.TB, lifetime time.Duration, issuer *CA) *CA {
	tb.Helper()
	template := &x509.Certificate{IsCA: true, BasicConstraintsValid: true, KeyUsage: x509.KeyUsageCertSign}
	cert, key := sign(tb, template, Options{For: lifetime}, issuer)
	return &CA{cert: cert, key: key}
}

// Issue writes a new certificate and its key.
func (ca *CA) Issue(tb testing.TB, certFile, keyFile string, o Options) {
	tb.Helper()
	template := &x509.Certificate{ExtKeyUsage: o.Usages, DNSNames: o.DNSNames}
	if !o.Nameless {
		template.IPAddresses = []net.IP{net.ParseIP(Host)}
	}
	cert, key := sign(tb, template, o, ca)
	der, err := x509.MarshalPKCS8PrivateKey(key)
	if err != nil {
		tb.Fatal(err)
	}
	writePEM(tb, certFile, "CERTIFICATE", cert.Raw)
	writePEM(tb, keyFile, "PRIVATE KEY", der)
}

// KeyPair is like Issue, but returns the key and a chain that includes ca.
func (ca *CA) KeyPair(tb testing.TB, o Options) *tls.Certificate {
	tb.Helper()
	dir := tb.TempDir()
	ca.Issue(tb, dir+"/cert.pem", dir+"/key.pem", o)
	pair, err := tls.LoadX509KeyPair(dir+"/cert.pem", dir+"/key.pem")
	if err != nil {
		tb.Fatal(err)
	}
	pair.Certificate = append(pair.Certificate, ca.cert.Raw)
	return &pair
}

// WriteCAs writes a CA file.
func WriteCAs(tb testing.TB, file string, cas ...*CA) {
	tb.Helper()
	var blocks [][]byte
	for _, ca := range cas {
		blocks = append(blocks, ca.cert.Raw)
	}
	writePEM(tb, file, "CERTIFICATE", blocks...)
}

// sign completes template and signs it, with its own key if ca is nil.
func sign(tb testing.TB, template *x509.Certificate, o Options, ca *CA) (*x509.Certificate, ed25519.PrivateKey) {
	tb.Helper()
	public, key, err := ed25519.GenerateKey(nil)
	if err != nil {
		tb.Fatal(err)
	}
	template.Subject = pkix.Name{CommonName: rand.Text()}
	template.NotBefore = time.Now().Add(o.After - time.Second)
	template.NotAfter = template.NotBefore.Add(o.For)
	if ca == nil {
		ca = &CA{cert: template, key: key}
	}
	der, err := x509.CreateCertificate(rand.Reader, template, ca.cert, public, ca.key)
	if err != nil {
		tb.Fatal(err)
	}
	cert, err := x509.ParseCertificate(der)
	if err != nil {
		tb.Fatal(err)
	}
	return cert, key
}

func writePEM(tb testing.TB, file, kind string, blocks ...[]byte) {
	tb.Helper()
	var data []byte
	for _, block := range blocks {
		data = append(data, pem.EncodeToMemory(&pem.Block{Type: kind, Bytes: block})...)
	}
	if err := os.WriteFile(file, data, 0o600); err != nil {
		tb.Fatal(err)
	}
}
