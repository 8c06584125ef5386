package web

import (
	"strings"

	"github.com/dewarhq/dewar/internal/text"
)

// CommandLine returns a command that is given as a shell script or as arguments, as one would
// type it.
func CommandLine(script string, argv []string) string {
	for _, arg := range argv {
		script += text.ShellQuote(arg) + " "
	}
	return strings.TrimSpace(script)
}
