//go:build linux && cgo

// Command dewar-container runs the commands of a task in isolation. See package
// sandbox/container/runtime for its command line.
package main

import (
	"github.com/dewarhq/dewar/internal/release"
	"github.com/dewarhq/dewar/sandbox/container/runtime"
)

// version is set by the linker.
var version string

func main() { runtime.Main(release.Version(version)) }
