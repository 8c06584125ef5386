package file

import (
	"path"
	"regexp"
	"strings"

	"github.com/dewarhq/dewar/task"
)

// shellTokenRE matches a comment, a word with its quotes and redirections, or a character that
// ends a command.
var shellTokenRE = regexp.MustCompile(`#.*|(?:'[^']*'|"(?:\\(?s:.)|[^"\\])*"|\\.|[<>]&|&>|[^\s;|&()'"\\])+|[\n;|&()]`)

// checkWrapper warns about a last command that cuts a graceful stop short.
func (c *entryChecker) checkWrapper(p *task.Process, at task.Path) {
	if p.Final { // a stop does not signal it
		return
	}
	program := lastProgram(p.Cmdline)
	if len(p.Argv) > 0 {
		program = p.Argv[0]
	}
	if name := path.Base(program); name == "su" || name == "runuser" {
		c.warn(at, "process %s runs under %s, which kills its child two seconds after SIGTERM, regardless of stop_timeout: set user on the process instead",
			task.Quote(p.Name), name)
	}
}

// lastProgram returns the program of the last command in a shell script. It does not look into
// compound commands, for which it returns a word such as "fi".
func lastProgram(script string) string {
	script = strings.ReplaceAll(script, "\\\n", "")
	program := ""
	inArguments := false
	for _, token := range shellTokenRE.FindAllString(script, -1) {
		switch {
		case len(token) == 1 && strings.ContainsAny(token, "\n;|&()"):
			inArguments = false
		case inArguments, token[0] == '#', token == "exec", strings.Contains(token, "="):
		default:
			program = token
			inArguments = true
		}
	}
	return program
}
