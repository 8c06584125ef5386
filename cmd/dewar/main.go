// Dewar is the command-line interface for tasks on this host and jobs in a cluster. See
// package cli.
package main

import (
	"os"

	"github.com/dewarhq/dewar/cli"
	"github.com/dewarhq/dewar/internal/release"
)

// Set by the linker; see the Makefile.
var version, commit, date string

func main() {
	os.Exit(cli.Main(os.Args, cli.BuildInfo{Version: release.Version(version), Commit: commit, Date: date}))
}
