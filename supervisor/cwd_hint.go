package supervisor

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"

	"github.com/dewarhq/dewar/shim/protocol"
	"github.com/dewarhq/dewar/supervisor/machine"
	"github.com/dewarhq/dewar/task"
	"github.com/dewarhq/dewar/task/shipped"
)

// addCommandHint adds at most one hint to the exit record of a failed run whose command was not found.
func (l *launchedTask) addCommandHint(ended *machine.Ended) {
	reason := ended.Reason
	l.addCwdHint(ended)
	if ended.Reason == reason {
		l.addPathHint(ended)
	}
	l.addShellHint(ended)
}

// addShellHint adds a hint to the exit record of a cmdline whose image or rootfs has no shell.
// dewar-container tries /bin/sh only if there is no bash.
func (l *launchedTask) addShellHint(ended *machine.Ended) {
	if l.processes[ended.Process].Cmdline != "" && protocol.IsNoShellError(ended.Reason) {
		ended.Reason += "; cmdline requires a shell: specify the command as argv"
	}
}

// addCwdHint adds a hint to the exit record of a failed run if its command was not found in the
// sandbox but exists in a shipped directory, next to the task file, or in the directory where
// dewar simplerun was invoked.
func (l *launchedTask) addCwdHint(ended *machine.Ended) {
	p := l.processes[ended.Process]
	if l.SourceDir == "" || l.Task.CwdOf(*p) != "" {
		return
	}
	name := missingCommand(p, ended)
	if !filepath.IsLocal(name) { // do not reveal to a process which files exist elsewhere
		return
	}
	place, fix := l.locateCommand(name)
	if place == "" {
		return
	}
	hint := fmt.Sprintf("%s is %s: add %s", filepath.Clean(name), place, fix)
	if !strings.Contains(name, "/") {
		hint += " and use ./" + name
	}
	if ended.Reason != "" {
		hint = ended.Reason + "; " + hint
	}
	ended.Reason = hint
}

// locateCommand returns where a command that is missing in the sandbox exists instead, and the setting
// that starts a process there. A shipped copy is preferred to its source. Both results are empty if
// the command is not found.
func (l *launchedTask) locateCommand(name string) (place, fix string) {
	if dir := shipped.FindInCopies(l.dir.Sandbox(), &l.Task, name); dir != "" {
		return "in the shipped directory " + dir, "`" + shipped.CwdField(dir) + "`"
	}
	if info, err := os.Stat(filepath.Join(l.SourceDir, name)); err != nil || !info.Mode().IsRegular() {
		return "", ""
	}
	if l.SourceFile == "" {
		return "in the directory where the task was started", "--cwd ."
	}
	return "next to the task file", "`cwd: .`"
}

// addPathHint adds a hint to the exit record of a failed run if its command was not found in PATH.
// Users of dewar run expect the PATH of their shell.
func (l *launchedTask) addPathHint(ended *machine.Ended) {
	p := l.processes[ended.Process]
	name := missingCommand(p, ended)
	notFound := isNotInPath(lastLine(ended.Tail)) || protocol.IsNotFoundError(ended.Reason, name)
	runsOnUsersHost := l.SourceDir != "" && l.Task.ImageOf(*p) == ""
	searchedPath := name != "" && !strings.Contains(name, "/")
	if !runsOnUsersHost || !searchedPath || !notFound {
		return
	}
	hint := "tasks do not inherit PATH: use the absolute path of " + name + ", or set PATH in env"
	ended.Reason = strings.TrimPrefix(ended.Reason+"; "+hint, "; ")
}

// isNotInPath reports whether a line is the error of a program that has searched PATH in vain. Bash says
// "command not found"; its exec and other shells say "not found"; and env, which starts scripts such as
// npm, says "No such file or directory".
func isNotInPath(line string) bool {
	program, _, _ := strings.Cut(line, ": ")
	if filepath.Base(program) == "env" {
		return strings.HasSuffix(line, ": No such file or directory")
	}
	return strings.HasSuffix(line, ": command not found") || strings.HasSuffix(line, ": not found")
}

func lastLine(output string) string { return output[strings.LastIndexByte(output, '\n')+1:] }

// missingCommand returns the name of the command that was not found: either the process's own,
// or the one in the shell's last line of output, as in "bash: line 1: ./serve.sh: No such file
// or directory". It returns "" if the run exited for another reason.
func missingCommand(p *task.Process, ended *machine.Ended) string {
	const exitCommandNotFound = 127 // shell exit status
	switch {
	case ended.Exit == nil && ended.Signal == 0 && len(p.Argv) > 0:
		return p.Argv[0]
	case ended.Exit != nil && *ended.Exit == exitCommandNotFound:
		if parts := strings.Split(lastLine(ended.Tail), ": "); len(parts) > 1 {
			name := strings.TrimPrefix(parts[len(parts)-2], "can't execute ") // from BusyBox's env
			return strings.Trim(name, "'‘’")                                  // env quotes the name
		}
	}
	return ""
}
