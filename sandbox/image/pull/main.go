//go:build linux

package pull

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"os"
	"slices"
	"strconv"
	"strings"

	"golang.org/x/sys/unix"

	"github.com/dewarhq/dewar/internal/text"
	"github.com/dewarhq/dewar/sandbox/image"
	"github.com/dewarhq/dewar/sandbox/nss"
)

const (
	exitUsage  = 100
	exitSystem = 111
)

// userAgent identifies this program to registries. Main appends the version.
var userAgent = "dewar"

// Main runs dewar-image with the arguments of this process and returns the exit status.
func Main(version string) int {
	userAgent = "dewar/" + version
	args := os.Args[1:]
	switch {
	case len(args) == 1 && args[0] == "--version":
		fmt.Println("dewar-image", version)
		return 0
	case len(args) != 2 || !slices.Contains([]string{"pull", "use", "digest", "volumes", "artifacts", "fetch", "copy"}, args[0]):
		fmt.Fprintln(os.Stderr, "dewar-image is an internal command; use \"dewar image pull NAME\"")
		return exitUsage
	}
	if err := cmp.Or(dieWithParent(parentPIDEnv), ensureHome()); err != nil {
		fmt.Fprintln(os.Stderr, "pull image:", err)
		return exitSystem
	}
	if os.Geteuid() != 0 && (args[0] == "pull" || args[0] == "use") {
		return reexecAsRoot()
	}
	unix.Umask(0o022) // for directories that a layer or an archive does not describe
	if err := run(context.Background(), args[0], args[1]); err != nil {
		reportError(args[0], err)
		return exitSystem
	}
	return 0
}

// reportError prints the error of a command. For the commands that executors run, it also reports
// on stdout whether the error is transient.
func reportError(verb string, err error) {
	if errors.Is(err, errReported) {
		return
	}
	if verb != "pull" && verb != "digest" && verb != "volumes" && isTransient(err) {
		fmt.Println(`{"transient":true}`)
	}
	logf("%v", err)
}

// logf prints one line to stderr. The arguments may contain text from a registry.
func logf(format string, args ...any) {
	line := strings.ReplaceAll(fmt.Sprintf(format, args...), "\n", "; ")
	fmt.Fprintln(os.Stderr, text.Printable(text.RedactURLs(line)))
}

// ensureHome sets HOME, where the library looks for credentials. It is unset under Mesos agents
// and systemd services.
func ensureHome() error {
	if os.Getenv("HOME") != "" {
		return nil
	}
	u, err := nss.LookupUser(strconv.Itoa(os.Geteuid()))
	if err != nil {
		return nil // no home directory, so no credentials in it
	}
	return os.Setenv("HOME", u.HomeDir)
}

func run(ctx context.Context, verb, name string) error {
	switch verb {
	case "artifacts":
		return installArtifacts(name)
	case "fetch":
		return fetchArtifacts(ctx, name == "cached")
	case "copy":
		if err := copySource(ctx, name); err != nil {
			return fmt.Errorf("artifact %s failed: %w", name, err)
		}
		return nil
	case "digest":
		digest, err := resolveDigest(ctx, name, logf)
		if err != nil {
			return fmt.Errorf("look up image %s: %w", name, err)
		}
		_, err = fmt.Println(digest) // of the index, if there is one, because agents may differ in CPU architecture
		return err
	case "volumes":
		volumes, err := readVolumes(ctx, name)
		if err != nil {
			return fmt.Errorf("look up image %s: %w", name, err)
		}
		return json.NewEncoder(os.Stdout).Encode(volumes)
	}
	store := image.DefaultStore()
	fetch := func() (image.Image, error) {
		if err := pull(ctx, store, name); err != nil {
			return image.Image{}, fmt.Errorf("pull image %s: %w", name, err)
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
