package doctor

import (
	"context"
	"fmt"
	"os/exec"
	"strings"
	"time"
)

// Programs are the paths of Dewar's own programs, or the errors if they were not
// found.
type Programs struct {
	Shim         string
	Supervisor   string
	Container    string
	Err          error // why the shim or the supervisor was not found
	IsolationErr error // why isolation is not available
}

func (p Programs) facts(version string) []Fact {
	if p.Err != nil {
		return []Fact{bad("programs", p.Err.Error(), "put dewar, dewar-shim and dewar-executor into one directory, or name it in DEWAR_LIBEXEC")}
	}
	facts := []Fact{
		versions("dewar-shim", p.Shim, version, ask(p.Shim, "--version")),
		versions("dewar-executor", p.Supervisor, version, ask(p.Supervisor, "--version")),
	}
	if p.IsolationErr != nil {
		return append(facts, warn("dewar-container", p.IsolationErr.Error(), "needed only by tasks with isolation"))
	}
	return append(facts, versions("dewar-container", p.Container, version, ask(p.Container, "version")))
}

// answer is the output of a program that was asked for its version.
type answer struct {
	text string
	err  error
}

func ask(program string, args ...string) answer {
	ctx, cancel := context.WithTimeout(context.Background(), 5*time.Second)
	defer cancel()
	out, err := exec.CommandContext(ctx, program, args...).Output()
	return answer{string(out), err}
}

// versions compares a text such as "dewar-executor v1.2" with our version.
func versions(name, path, ours string, a answer) Fact {
	if a.err != nil {
		return bad(name, fmt.Sprintf("%s does not run: %v", path, a.err), "install all of Dewar's programs anew")
	}
	fields := strings.Fields(a.text)
	if len(fields) != 2 || fields[0] != name {
		return bad(name, path+" is something else", "install all of Dewar's programs anew")
	}
	if fields[1] != ours {
		return warn(name, fmt.Sprintf("%s is version %s, and this program is %s", path, fields[1], ours), "install all of Dewar's programs together")
	}
	return ok(name, path+", version "+ours)
}
