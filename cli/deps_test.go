package cli

import (
	"os"
	"os/exec"
	"slices"
	"strings"
	"testing"

	"github.com/dewarhq/dewar/test/support/needs"
	"github.com/dewarhq/dewar/test/support/programs"
)

// TestLinkedPackages checks which packages dewar links, because it is started often and must
// start fast.
func TestLinkedPackages(t *testing.T) {
	cmd := exec.Command(needs.Go(t), "list", "-deps", "../cmd/dewar")
	cmd.Env = append(os.Environ(), "CGO_ENABLED=0")
	out, err := cmd.Output()
	if err != nil {
		t.Fatal(err)
	}
	deps := strings.Fields(string(out))
	for pkg, reason := range map[string]string{
		"github.com/dewarhq/dewar/supervisor": "dewar does not run tasks itself",
		"encoding/gob":                        "nothing needs it",
		"log/slog":                            "the CLI does not use structured logging",
		"testing":                             "only tests may import it",
	} {
		if slices.Contains(deps, pkg) {
			t.Errorf("dewar links %s: %s", pkg, reason)
		}
	}
	for _, dep := range deps {
		if strings.HasPrefix(dep, "github.com/prometheus/") || strings.HasPrefix(dep, "google.golang.org/") {
			t.Errorf("dewar links %s, which only the observer needs", dep)
		}
	}
}

// TestBinarySize limits the size of the stripped program. Release 0.9 has 17 MiB and a task field
// adds about 4 kB, so the limit leaves room for years of features, but not for a very large library.
func TestBinarySize(t *testing.T) {
	const maxSize = 24 << 20
	info, err := os.Stat(programs.Path(t, "dewar"))
	if err != nil {
		t.Fatal(err)
	}
	if info.Size() > maxSize {
		t.Errorf("dewar is %d bytes, want at most %d; find what grew with \"go tool nm -size -sort size\" on an unstripped build, and raise maxSize if it is needed", info.Size(), maxSize)
	}
}
