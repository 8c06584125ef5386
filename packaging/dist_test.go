package packaging_test

import (
	"testing"

	"github.com/dewarhq/dewar/test/support/needs"
)

func TestDistRemovesOnlyItsOutputs(t *testing.T) {
	needs.Program(t, "bash")
	out := t.TempDir()
	shell(t, out, "touch SHA256SUMS dewar-agent_0.1_amd64.{deb,cdx.json} dewar-aurora-0.1-1.noarch.rpm notes other_1_all.deb")
	// Without an architecture, the script fails after it has prepared the directory.
	shell(t, "..", "! VERSION=1 COMMIT=c SOURCE_DATE_EPOCH=0 packaging/dist.sh -arch '' -out "+out)
	shell(t, out, `ls; test "$(echo *)" = "notes other_1_all.deb"`)
}
