//go:build linux

// dewar-image pulls images into the store of this machine, sandbox/image. It is a program of its own
// because of the library that knows registries, and runs only while it pulls. dewar run and dewar
// image start it.
//
//	dewar-image pull NAME
//	dewar-image --version
//
// NAME is that of an image in a registry, as for Docker, or the absolute path of an archive (docker
// save, or an OCI layout in a tar) or of a directory with an OCI layout. Logins are those of Docker:
// config.json in $DOCKER_CONFIG or ~/.docker, with the helpers that it names.
//
// stderr has the progress and, at the end, what went wrong. Interrupted at any time, even by KILL, it
// leaves complete layers, which are not fetched again, and the beginnings of others, with which the
// next pull goes on.
//
// Exit status: 0, 100 for a misuse, or 111.
package main

import (
	"context"
	"fmt"
	"os"

	"golang.org/x/sys/unix"

	"github.com/dewarhq/dewar/sandbox/image"
)

const (
	exitMisuse = 100
	exitSystem = 111
)

// version is set by the linker.
var version = "dev"

func main() {
	args := os.Args[1:]
	switch {
	case len(args) == 1 && args[0] == "--version":
		fmt.Println("dewar-image", version)
		return
	case len(args) != 2 || args[0] != "pull":
		fmt.Fprintln(os.Stderr, "dewar-image is started by dewar: use dewar image pull NAME")
		os.Exit(exitMisuse)
	}
	if os.Geteuid() != 0 {
		os.Exit(againAsRoot())
	}
	unix.Umask(0o022) // for directories that a layer does not describe
	if err := pull(context.Background(), image.Here(), args[1]); err != nil {
		fmt.Fprintf(os.Stderr, "pull the image %s: %v\n", args[1], err)
		os.Exit(exitSystem)
	}
}
