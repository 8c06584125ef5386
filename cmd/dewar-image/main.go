//go:build linux

// dewar-image pulls images into the store of this machine, sandbox/image. It is a program of its own
// because of the library that knows registries, and runs only while it pulls. dewar and
// executors start it.
//
//	dewar-image pull NAME
//	dewar-image use NAME      pulls it unless it is there, and prints task.Image as JSON
//	dewar-image digest NAME   prints the digest that NAME has in its registry; no store is needed
//	dewar-image --version
//
// NAME is that of an image in a registry, as for Docker, or the absolute path of an archive (docker
// save, or an OCI layout in a tar) or of a directory with an OCI layout or a root file system.
// Logins are those of Docker: config.json in $DOCKER_CONFIG or ~/.docker, with the helpers that it names.
//
// stderr has the progress and, at the end, what went wrong. Interrupted at any time, even by KILL, it
// leaves complete layers, which are not fetched again, and the beginnings of others, with which the
// next pull goes on.
//
// Exit status: 0, 100 for a misuse, or 111.
package main

import (
	"cmp"
	"context"
	"encoding/json"
	"fmt"
	"os"
	"os/user"
	"slices"
	"strconv"
	"strings"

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
	case len(args) != 2 || !slices.Contains([]string{"pull", "use", "digest"}, args[0]):
		fmt.Fprintln(os.Stderr, "dewar-image is started by dewar: use dewar image pull NAME")
		os.Exit(exitMisuse)
	}
	if err := cmp.Or(dieWithParent(), findHome()); err != nil {
		fmt.Fprintln(os.Stderr, "pull an image:", err)
		os.Exit(exitSystem)
	}
	if os.Geteuid() != 0 && args[0] != "digest" {
		os.Exit(againAsRoot())
	}
	unix.Umask(0o022) // for directories that a layer does not describe
	if err := run(context.Background(), args[0], args[1]); err != nil {
		fmt.Fprintln(os.Stderr, strings.ReplaceAll(err.Error(), "\n", "; "))
		os.Exit(exitSystem)
	}
}

// findHome sets HOME, where the library looks for logins. Mesos agents and systemd's services have none.
func findHome() error {
	if os.Getenv("HOME") != "" {
		return nil
	}
	u, err := user.LookupId(strconv.Itoa(os.Geteuid()))
	if err != nil {
		return nil // it has no home, and so no logins there
	}
	return os.Setenv("HOME", u.HomeDir)
}

func run(ctx context.Context, verb, name string) error {
	if verb == "digest" {
		_, found, err := lookUp(ctx, name)
		if err != nil {
			return fmt.Errorf("look up the image %s: %w", name, err)
		}
		_, err = fmt.Println(found.Digest) // of the index, if there is one: agents may differ in their processors
		return err
	}
	store := image.Here()
	fetch := func() (image.Image, error) {
		if err := pull(ctx, store, name); err != nil {
			return image.Image{}, fmt.Errorf("pull the image %s: %w", name, err)
		}
		return store.Find(name)
	}
	if verb == "pull" {
		_, err := fetch()
		return err
	}
	i, err := store.ForTask(name, fetch)
	if err != nil {
		return err
	}
	return json.NewEncoder(os.Stdout).Encode(i)
}
