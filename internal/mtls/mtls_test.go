package mtls

import (
	"crypto/x509"
	"encoding/pem"
	"net/http/httptest"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/dewarhq/dewar/internal/safefile"
)

func TestConfigLimitsFileSizes(t *testing.T) {
	server := httptest.NewTLSServer(nil) // only for its certificate and key
	defer server.Close()
	key, err := x509.MarshalPKCS8PrivateKey(server.TLS.Certificates[0].PrivateKey)
	if err != nil {
		t.Fatal(err)
	}
	mark := []byte("\ufeff") // as in two files from Windows that were concatenated
	terminator := []byte{0}  // as programs in C write it
	data := slices.Concat(mark, pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: server.Certificate().Raw}),
		mark, pem.EncodeToMemory(&pem.Block{Type: "PRIVATE KEY", Bytes: key}), terminator)
	small, large := filepath.Join(t.TempDir(), "small.pem"), filepath.Join(t.TempDir(), "large.pem")
	for path, data := range map[string][]byte{small: data, large: append(data, make([]byte, safefile.MaxConfigSize)...)} {
		if err := os.WriteFile(path, data, 0o600); err != nil {
			t.Fatal(err)
		}
	}
	if _, err := (&Loader{Files: Files{small, small, small}}).Config(); err != nil {
		t.Fatal(err)
	}
	for _, files := range []Files{{large, small, small}, {small, large, small}, {small, small, large}} {
		if _, err := (&Loader{Files: files}).Config(); err == nil || !strings.Contains(err.Error(), large+": file is too large") {
			t.Errorf("Config of %+v returned %v, want an error about the size", files, err)
		}
	}
}
