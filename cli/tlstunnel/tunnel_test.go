package tlstunnel

import (
	"encoding/pem"
	"io"
	"net/http"
	"net/http/httptest"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"github.com/dewarhq/dewar/cli/cmdutil"
	"github.com/dewarhq/dewar/test/support/programs"
)

// TestTunnel starts dewar as programs with an older scheduler/client do.
func TestTunnel(t *testing.T) {
	server := httptest.NewTLSServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		_, _ = io.WriteString(w, "response to "+r.URL.Path) // the client reads it, or the test fails
	}))
	defer server.Close()
	dir := t.TempDir()
	name, caFile := filepath.Join(dir, ProgramName), filepath.Join(dir, "ca.pem")
	if err := os.Symlink(programs.Path(t, "dewar"), name); err != nil {
		t.Fatal(err)
	}
	certificate := pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: server.Certificate().Raw})
	if err := os.WriteFile(caFile, certificate, 0o600); err != nil {
		t.Fatal(err)
	}
	address := strings.TrimPrefix(server.URL, "https://")
	tunnel := exec.Command(name, address, caFile)
	in, err := tunnel.StdinPipe()
	if err != nil {
		t.Fatal(err)
	}
	out, err := tunnel.StdoutPipe()
	if err != nil {
		t.Fatal(err)
	}
	if err := tunnel.Start(); err != nil {
		t.Fatal(err)
	}
	if _, err := io.WriteString(in, "GET /v1 HTTP/1.0\r\n\r\n"); err != nil {
		t.Fatal(err)
	}
	if response, err := io.ReadAll(out); err != nil || !strings.HasSuffix(string(response), "\r\n\r\nresponse to /v1") {
		t.Errorf("got %q, %v; want the response to /v1", response, err)
	}
	if err := tunnel.Wait(); err != nil {
		t.Error(err)
	}
	if output, err := exec.Command(name, "--version").Output(); err != nil || !strings.HasPrefix(string(output), "dewar-tls ") {
		t.Errorf("got %v: %s; want a version line", err, output)
	}
	output, err := exec.Command(name, address).CombinedOutput() // the system does not trust the certificate
	if exit, ok := err.(*exec.ExitError); !ok || exit.ExitCode() != cmdutil.ExitSystem || !strings.Contains(string(output), "certificate") {
		t.Errorf("got %v: %s; want ExitSystem and a certificate error", err, output)
	}
}
