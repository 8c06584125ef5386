package cmdutil

import (
	"os"

	"github.com/charmbracelet/colorprofile"

	"github.com/dewarhq/dewar/host/cmdio"
)

// HasColors reports whether output to stdout should have colors. That is so on a terminal that
// supports them, unless NO_COLOR has any value.
func HasColors(s *cmdio.IOStreams) bool {
	return os.Getenv("NO_COLOR") == "" && colorprofile.Detect(s.Out, os.Environ()) >= colorprofile.ANSI
}
