package doctor

import (
	"context"
	"fmt"
	"os/exec"
	"runtime/debug"
	"slices"
	"strings"
	"time"

	"github.com/dewarhq/dewar/internal/release"
)

// Programs holds the paths of Dewar's binaries, or the errors from looking them up.
type Programs struct {
	Shim         string
	Supervisor   string
	Container    string
	Err          error // why the shim or the supervisor was not found
	IsolationErr error // why isolation is not available

	SettingsProblems []string // the errors that the supervisor finds in its settings file
}

func (p Programs) checkSettings() []Fact {
	if len(p.SettingsProblems) == 0 {
		return nil
	}
	return []Fact{warnFact("settings", strings.Join(p.SettingsProblems, "; "),
		"correct the file; until then, new tasks are rejected, and running ones keep their settings")}
}

func (p Programs) checkVersions(version string) []Fact {
	if p.Err != nil {
		return []Fact{badFact("programs", p.Err.Error(), "install dewar, dewar-shim and dewar-executor in the same directory, or set DEWAR_LIBEXEC")}
	}
	facts := []Fact{
		versionFact("dewar-shim", p.Shim, version, shimVersion(p.Shim)),
		versionFact("dewar-executor", p.Supervisor, version, queryVersion(p.Supervisor, "--version")),
	}
	if p.IsolationErr != nil {
		return append(facts, warnFact("dewar-container", p.IsolationErr.Error(), "needed only by tasks with isolation"))
	}
	fact := versionFact("dewar-container", p.Container, version, queryVersion(p.Container, "version"))
	if defects := containerBuildDefects(p.Container); fact.State == OK && len(defects) > 0 {
		fact = warnFact(fact.Name, p.Container+" "+strings.Join(defects, ", and "),
			`install a release, or build it with "make" (requires a C compiler and libseccomp-dev)`)
	}
	return append(facts, fact)
}

// shimVersion returns the version of a shim, with the commit that it omits after "go install".
func shimVersion(path string) versionOutput {
	out := queryVersion(path, "--version")
	if info, err := readExecutable(path); err == nil && out.text == "dewar-shim "+release.Number+"\n" {
		out.text = "dewar-shim " + release.OfModule(info.Main.Version)
	}
	return out
}

// containerBuildDefects describes what a dewar-container cannot do because of how it was built,
// as by a plain "go install". A file that is not a Go binary, such as a wrapper script, has none.
func containerBuildDefects(path string) (defects []string) {
	info, err := readExecutable(path)
	if err != nil {
		return nil
	}
	hasSeccompTag := func(s debug.BuildSetting) bool {
		return s.Key == "-tags" && slices.Contains(strings.Split(s.Value, ","), "seccomp")
	}
	if !slices.ContainsFunc(info.Settings, hasSeccompTag) {
		defects = append(defects, `was built without seccomp, so isolated tasks fail unless they set "seccomp: none"`)
	}
	if info.isDynamic {
		defects = append(defects, "is linked dynamically, so tasks with an image or rootfs fail")
	}
	return defects
}

// versionOutput is the result of running a binary to print its version.
type versionOutput struct {
	text string
	err  error
}

func queryVersion(program string, args ...string) versionOutput {
	ctx, cancel := context.WithTimeout(context.Background(), 5*time.Second)
	defer cancel()
	out, err := exec.CommandContext(ctx, program, args...).Output()
	return versionOutput{string(out), err}
}

// versionFact compares output such as "dewar-executor v1.2" with our own version.
func versionFact(name, path, ours string, out versionOutput) Fact {
	if out.err != nil {
		return badFact(name, fmt.Sprintf("cannot run %s: %v", path, out.err), "reinstall all Dewar binaries")
	}
	fields := strings.Fields(out.text)
	if len(fields) != 2 || fields[0] != name {
		return badFact(name, path+" is not "+name, "reinstall all Dewar binaries")
	}
	if fields[1] != ours {
		return warnFact(name, fmt.Sprintf("%s is version %s, but this binary is version %s", path, fields[1], ours), "install the same version of all Dewar binaries")
	}
	return okFact(name, path+", version "+ours)
}
