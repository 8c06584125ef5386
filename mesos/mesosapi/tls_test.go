package mesosapi

import (
	"crypto/tls"
	"encoding/pem"
	"net/http/httptest"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/dewarhq/dewar/internal/safefile"
	"github.com/dewarhq/dewar/test/support/certs"
)

func TestTLSLimitsFileSizes(t *testing.T) {
	server := httptest.NewTLSServer(nil) // only for its certificate
	defer server.Close()
	dir := t.TempDir()
	large := filepath.Join(dir, "revoked.crl")
	for path, data := range map[string][]byte{
		filepath.Join(dir, "ca.pem"): pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: server.Certificate().Raw}),
		large:                        make([]byte, safefile.MaxConfigSize+1),
	} {
		if err := os.WriteFile(path, data, 0o600); err != nil {
			t.Fatal(err)
		}
	}
	if _, err := (TLS{CAPath: dir}).roots(); err != nil {
		t.Errorf("a large file in the CA directory was not skipped: %v", err)
	}
	_, caErr := TLS{CAPath: large}.roots()
	_, pairErr := TLS{Cert: large, Key: large}.Config("master", "localhost").GetClientCertificate(nil)
	for _, err := range []error{caErr, pairErr} {
		if err == nil || !strings.Contains(err.Error(), "file is too large") {
			t.Errorf("got %v, want an error about the size", err)
		}
	}
}

// The ciphers of Mesos follow all that Go offers by default for TLS 1.2.
func TestMesosCiphersAreOfferedLast(t *testing.T) {
	offers := make(chan []uint16, 1)
	server := httptest.NewUnstartedServer(nil)
	server.TLS = &tls.Config{GetConfigForClient: func(hello *tls.ClientHelloInfo) (*tls.Config, error) {
		offers <- hello.CipherSuites
		return nil, nil
	}}
	server.StartTLS()
	defer server.Close()
	offerOf := func(config *tls.Config) []uint16 {
		config.MaxVersion = tls.VersionTLS12
		conn, err := tls.Dial("tcp", server.Listener.Addr().String(), config)
		if err != nil {
			t.Fatal(err)
		}
		defer conn.Close()
		return <-offers
	}
	want := slices.Concat(offerOf(&tls.Config{InsecureSkipVerify: true}), certs.MesosDefaults().CipherSuites)
	if got := offerOf(TLS{SkipVerify: true}.Config("master", certs.Host)); !slices.Equal(got, want) {
		t.Errorf("offered %x, want %x", got, want)
	}
}

// A directory of CA certificates may have files that were saved on Windows, and some that are not text.
func TestCADirectoryWithOtherEncodings(t *testing.T) {
	server := httptest.NewTLSServer(nil) // only for its certificate
	defer server.Close()
	der := server.Certificate().Raw
	dir := t.TempDir()
	for name, data := range map[string][]byte{
		"ca.der": der,
		"ca.pem": append([]byte("\ufeff"), pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: der})...),
	} {
		if err := os.WriteFile(filepath.Join(dir, name), data, 0o600); err != nil {
			t.Fatal(err)
		}
	}
	if _, err := (TLS{CAPath: dir}).roots(); err != nil {
		t.Error(err)
	}
}
