//go:build linux

// Command dewar-image pulls images into this host's store. See package sandbox/image/pull.
package main

import (
	"os"

	"github.com/dewarhq/dewar/internal/release"
	"github.com/dewarhq/dewar/sandbox/image/pull"
)

// version is set by the linker.
var version string

func main() { os.Exit(pull.Main(release.Version(version))) }
