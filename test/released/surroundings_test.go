package released

import (
	"fmt"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/dewarhq/dewar/test/support/needs"
	"github.com/dewarhq/dewar/test/support/programs"
)

// describeCommand prints the surroundings of a process: its environment, umask and limits, and where
// its directories really are. It uses only builtins of bash, so that it hardly delays a workload.
const describeCommand = `export -p; umask; ulimit -a; for dir in PWD HOME TMPDIR; do cd -P ${!dir} && echo real $dir $PWD; done`

var (
	taskIDVariable = regexp.MustCompile(`DEWAR_TASK_ID="(.+)"`)

	// generatedName matches the IDs of Mesos, and the names of links and sockets.
	generatedName = regexp.MustCompile(`[0-9a-f][0-9a-f-]{11,}`)
)

// parseSurroundings returns the lines that describeCommand has printed, with placeholders for the names
// that differ between any two systems.
func (w *workspace) parseSurroundings(text string) []string {
	id := taskIDVariable.FindStringSubmatch(text)
	if id == nil {
		w.t.Fatalf("a process of %s has no DEWAR_TASK_ID:\n%s", w.bin, text)
	}
	text = strings.NewReplacer(w.dir, "WORKSPACE", w.bin, "BIN", id[1], "TASK").Replace(text)
	text = generatedName.ReplaceAllString(text, "ID")
	return strings.Split(strings.TrimSpace(text), "\n")
}

// checkSurroundings fails for each line that only one of the versions has, unless that is declared.
func checkSurroundings(t *testing.T, release, tree []string) {
	t.Helper()
	differences := loadDifferences(t)
	checkSubset := func(version string, lines, others []string) {
		for _, line := range lines {
			report := fmt.Sprintf("only in the %s: %s", version, line)
			if !slices.Contains(others, line) && !differences.Accept(comparisonPrefix+t.Name(), report) {
				t.Errorf("this difference is not declared in %s: %s", DifferencesFile, report)
			}
		}
	}
	checkSubset("release", release, tree)
	checkSubset("tree", tree, release)
}

// Workloads get the same environment, limits and directories as with the last release.
func TestSameSurroundings(t *testing.T) {
	needs.Time(t)
	tests := map[string]struct {
		start   func(*testing.T, string) system
		command string
	}{
		"host":    {startHost, "run --detach --wait --task web --bind version=1 jobs.yaml"},
		"cluster": {startCluster, "job run --bind version=1 jobs.yaml"},
	}
	for name, tt := range tests {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			describe := func(bin string) []string {
				sys := tt.start(t, bin)
				defer sys.stop()
				sys.mustRun(strings.Fields(tt.command)...)
				return sys.settle().surroundings
			}
			want := describe(programs.LastRelease().AllPrograms(t))
			if len(want) == 0 {
				t.Fatal("the release has started no workload")
			}
			checkSurroundings(t, want, describe(programs.Dir(t)))
		})
	}
}

// TestSameSurroundingsInIsolation also compares PID 1, which is one of Dewar's programs only with pid: private.
func TestSameSurroundingsInIsolation(t *testing.T) {
	needs.Time(t)
	needs.Root(t)
	programs.Container(t)
	describe := func(bin string) []string {
		h := host{newWorkspace(t, bin)}
		defer h.stop()
		const format = `{name: isolated, isolation: {pid: private}, processes: [{name: describe, cmdline: %q}]}`
		h.write("isolated.yaml", fmt.Sprintf(format, describeCommand+"; xargs -0 echo PID 1 is </proc/1/cmdline"))
		h.mustRun("run", "isolated.yaml")
		return h.parseSurroundings(h.mustRun("logs", "isolated", "describe"))
	}
	want := describe(programs.LastRelease().AllPrograms(t))
	t.Logf("the release's surroundings:\n%s", strings.Join(want, "\n"))
	checkSurroundings(t, want, describe(programs.Dir(t)))
}
