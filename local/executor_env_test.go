package local

import (
	"path/filepath"
	"testing"
)

func TestExecutorsGetSecretsDir(t *testing.T) {
	dir := t.TempDir()
	t.Chdir(dir)
	t.Setenv("DEWAR_SECRETS", "secrets")
	if got, want := executorEnv()["DEWAR_SECRETS"], filepath.Join(dir, "secrets"); got != want {
		t.Errorf("DEWAR_SECRETS = %q, want %q", got, want)
	}
}
