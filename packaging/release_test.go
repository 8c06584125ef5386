package packaging_test

import (
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"

	"github.com/dewarhq/dewar/internal/release"
	"github.com/dewarhq/dewar/test/support/needs"
)

// repository is a git repository in which release.sh is tested.
type repository struct {
	*testing.T
	dir, script string
}

func newRepository(t *testing.T) repository {
	needs.Program(t, "git")
	script, err := filepath.Abs("release.sh")
	if err != nil {
		t.Fatal(err)
	}
	r := repository{t, t.TempDir(), script}
	r.sh("git init --quiet")
	return r
}

func (r repository) sh(command string, env ...string) string {
	r.Helper()
	cmd := exec.Command("bash", "-euc", command)
	cmd.Dir, cmd.Env = r.dir, append(os.Environ(), env...)
	out, err := cmd.CombinedOutput()
	if err != nil {
		r.Fatalf("%s: %v: %s", command, err, out)
	}
	return strings.TrimRight(string(out), "\n")
}

// commit makes a commit at this minute after three.
func (r repository) commit(subject, minute string) {
	r.Helper()
	at := "2026-01-02T03:" + minute + ":00+02:00"
	r.sh("git -c user.name=somebody -c user.email=somebody@example.com commit --quiet --allow-empty -m '"+subject+"'",
		"GIT_AUTHOR_DATE="+at, "GIT_COMMITTER_DATE="+at)
}

func (r repository) checkVersion(want string) {
	r.Helper()
	got := r.sh(`. ` + r.script + `; echo "${VERSION/${COMMIT:0:7}/COMMIT}"`)
	if got != want {
		r.Errorf("version %q, want %q", got, want)
	}
}

func TestVersions(t *testing.T) {
	r := newRepository(t)
	r.commit("Begin", "01")
	r.checkVersion(release.Number + "~git20260102010100.COMMIT")
	r.sh("git tag v1.2.0-rc.1; git tag other")
	r.checkVersion("1.2.0~rc.1")
	r.sh("git tag v1.2.0")
	r.checkVersion("1.2.0")
	r.commit("Go on", "02")
	r.checkVersion("1.2.0+git20260102010200.COMMIT")
	r.sh("git tag --delete v1.2.0 v1.2.0-rc.1; git tag v0.0.1 HEAD~")
	r.checkVersion(release.Number + "~git20260102010200.COMMIT")
	r.sh("git tag v" + release.Number + "-rc.1 HEAD~")
	r.checkVersion(release.Number + "~rc.1+git20260102010200.COMMIT")
	r.sh("git tag v" + release.Number + " HEAD~")
	r.checkVersion(release.Number + "+git20260102010200.COMMIT")

	r.sh("git clone --quiet --depth=1 file://$PWD shallow")
	r.dir = filepath.Join(r.dir, "shallow")
	r.checkVersion(release.Number + "~git20260102010200.COMMIT")
	r.sh("touch file")
	r.checkVersion(release.Number + "~git20260102010200.COMMIT")
	r.sh("git add file")
	r.checkVersion(release.Number + "~git20260102010200.COMMIT+changed")
}

func TestChangelog(t *testing.T) {
	r := newRepository(t)
	r.commit("Begin", "01")
	r.sh("git tag v1.9.0")
	r.commit("Have a second thing", "02")
	r.commit("Say \"yes\": # and - to a third", "03")
	r.sh("git tag v1.10.0")
	r.commit("Mend the second thing", "04")
	const of = "\n  packager: Dewar maintainers <dewarhq@users.noreply.github.com>\n  deb: {urgency: medium, distributions: [unstable]}\n  changes:\n"
	want := `- semver: "1.10.1"
  date: 2026-01-02T01:04:00Z` + of + `    - note: |-
        Mend the second thing
- semver: "1.10.0"
  date: 2026-01-02T01:03:00Z` + of + `    - note: |-
        Say "yes": # and - to a third
    - note: |-
        Have a second thing
- semver: "1.9.0"
  date: 2026-01-02T01:01:00Z` + of + `    - note: First release.`
	got := r.sh(`VERSION=1.10.1; . ` + r.script + `; changelog`)
	if diff := cmp.Diff(want, got); diff != "" {
		t.Errorf("changelog mismatch (-want +got):\n%s", diff)
	}
}
