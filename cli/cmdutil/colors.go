package cmdutil

import (
	"os"

	"github.com/charmbracelet/colorprofile"
)

// HasColors reports whether output to stdout should have colors. That is so on a terminal that
// supports them, unless NO_COLOR has any value.
func HasColors(s *IOStreams) bool {
	return os.Getenv("NO_COLOR") == "" && colorprofile.Detect(s.Out, os.Environ()) >= colorprofile.ANSI
}
