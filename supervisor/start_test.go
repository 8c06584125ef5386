package supervisor

import (
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/dewarhq/dewar/supervisor/machine"
	"github.com/dewarhq/dewar/task"
	"github.com/dewarhq/dewar/test/support/needs"
)

// A process that cannot be started has failed with a reason, and has no exit status.
func TestCannotStart(t *testing.T) {
	needs.FullCheck(t)
	needs.Time(t)
	plain := t.TempDir() + "/plain"
	if err := os.WriteFile(plain, []byte("text"), 0o644); err != nil {
		t.Fatal(err)
	}
	foreign := "unknown user nosuch"
	for name, c := range map[string]struct {
		change   func(*task.Process)
		wantText []string
	}{
		"no such command": {func(p *task.Process) { p.Argv = []string{"nosuch-command"} }, []string{"nosuch-command", "no such file"}},
		"not executable":  {func(p *task.Process) { p.Argv = []string{plain} }, []string{plain, "permission denied"}},
		"an unknown user": {func(p *task.Process) { p.Argv = []string{"true"}; p.User = "nosuch" }, []string{foreign}},
		"a long name":     {func(p *task.Process) { p.Argv = []string{strings.Repeat("x", 100_000)} }, []string{"execute \"xxx"}},
		"total size too large": {func(p *task.Process) {
			p.Argv = append([]string{"true"}, slices.Repeat([]string{strings.Repeat("x", 100_000)}, 100)...)
		}, []string{"argument list too long"}},
	} {
		t.Run(name, func(t *testing.T) {
			p := shellProcess("web", "")
			c.change(&p)
			f := newFixture(t, taskOf(p))
			f.start()
			s := f.waitFinished()
			r := s.Processes[0].History[0]
			if s.State != machine.Failed || r.State != machine.RunFailed || r.Exit != nil || r.Signal != 0 {
				t.Errorf("got %s, %+v; want a failed run without an exit status", s.State, r)
			}
			for _, word := range c.wantText {
				if !strings.Contains(r.Reason, word) {
					t.Errorf("%q does not contain %q", r.Reason, word)
				}
			}
			if len(r.Reason) > 2000 {
				t.Errorf("the reason has %d bytes", len(r.Reason))
			}
		})
	}
}

// Each process runs as its own user, in a sandbox that belongs to the task's user.
func TestUsers(t *testing.T) {
	needs.Root(t)
	const report = `touch "$TMPDIR/$USER" && echo "$(id -un) $(id -G) $USER $LOGNAME $PWD" > "$TMPDIR/said-$DEWAR_PROCESS"`
	own, other := shellProcess("own", report+` && touch "$HOME/mine"`), shellProcess("other", report+` && ! touch "$HOME/yours" 2>/dev/null`)
	other.User = "daemon"
	spec := taskOf(own, other)
	spec.User = "nobody"
	parent := t.TempDir()
	if err := os.Chmod(filepath.Dir(parent), 0o711); err != nil {
		t.Fatal(err)
	}
	f := newFixtureIn(t, parent, spec)
	f.start()
	if s := f.waitFinished(); s.State != machine.Success {
		t.Errorf("the task finished as %s: %s", s.State, s.Reason)
	}
	for process, want := range map[string]string{"own": "nobody 65534 nobody nobody ", "other": "daemon 1 daemon daemon "} {
		if got := f.readFile(".tmp/said-" + process); got != want+f.dir.Sandbox()+"\n" {
			t.Errorf("%s: %q, want %q", process, got, want)
		}
	}
}
