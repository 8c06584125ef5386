package daemon

import (
	"os/exec"
	"strings"
	"testing"

	"github.com/dewarhq/dewar/internal/program"
	"github.com/dewarhq/dewar/test/support/programs"
)

// Each error comes from dewar-local, except for the last, so it shows that the arguments arrive.
func TestLocalExecutesDewarLocal(t *testing.T) {
	for _, test := range []struct {
		argv, libexec string
		status        int
		want          string
	}{
		{"dewar-scheduler local --agents 0", "", program.ExitUsage, "dewar-scheduler: invalid --agents 0"},
		{"dewar-scheduler local --demo", "", program.ExitUsage, "--demo requires a job FILE; see dewar-scheduler local --help"},
		{"dewar-scheduler local kil-agent", "", program.ExitUsage, "did you mean kill-agent?"},
		{"dewar local --demo", "", program.ExitUsage, "dewar: --demo requires a job FILE; see dewar local --help"}, // as released versions of dewar do
		{"dewar-scheduler local --agents 0", t.TempDir(), program.ExitSystem, "requires dewar-local"},
	} {
		cmd := exec.Command(programs.Path(t, "dewar-scheduler"))
		cmd.Args = strings.Fields(test.argv)
		cmd.Env = []string{"DEWAR_LIBEXEC=" + test.libexec}
		output, err := cmd.CombinedOutput()
		if cmd.ProcessState.ExitCode() != test.status || !strings.Contains(string(output), test.want) {
			t.Errorf("%s: got %v and %q, want status %d and %q", test.argv, err, output, test.status, test.want)
		}
	}
}
