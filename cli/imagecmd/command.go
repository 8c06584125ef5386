// Package imagecmd implements "dewar image".
package imagecmd

import (
	"errors"
	"fmt"
	"io/fs"
	"slices"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"github.com/dewarhq/dewar/cli/cmdutil"
	"github.com/dewarhq/dewar/host/cmdio"
	"github.com/dewarhq/dewar/host/images"
	"github.com/dewarhq/dewar/sandbox/image"
	"github.com/dewarhq/dewar/view/format"
)

// NewCommand returns "dewar image".
func NewCommand(streams *cmdio.IOStreams, puller *images.Puller) *cobra.Command {
	cmd := cmdutil.RequireSubcommand(&cobra.Command{
		Use:   "image",
		Short: "Manage container images on this host",
		Long: `Manage the container images that tasks use as their root file system (image: NAME).

NAME is a registry reference, as in Docker, or the absolute path of a "docker save"
archive, an OCI layout or a root file system directory. "dewar run" pulls missing
images. Registry credentials come from Docker's config.json in $DOCKER_CONFIG or
~/.docker. Mirrors and CA certificates are set in /etc/dewar/registries.yaml.

Images are stored in $DEWAR_IMAGES, by default /var/lib/dewar/images for root and
~/.local/state/dewar/images for other users.`,
		Example: "  dewar image pull redis:7",
	})
	cmd.AddCommand(newPullCommand(puller), newListCommand(streams), newRemoveCommand())
	return cmd
}

func newPullCommand(puller *images.Puller) *cobra.Command {
	return &cobra.Command{
		Use:   "pull NAME...",
		Short: "Pull or update images",
		Args:  cmdutil.MinArgs(1, "NAME..."),
		RunE: func(cmd *cobra.Command, names []string) error {
			for _, name := range names {
				if _, err := puller.Pull(cmd.Context(), name); err != nil {
					return err
				}
			}
			return nil
		},
	}
}

// listEntry is the output of "dewar image list --json" for one image.
type listEntry struct {
	ID     string    `json:"id"`
	Names  []string  `json:"names"`
	Pulled time.Time `json:"pulled"`
}

func newListCommand(streams *cmdio.IOStreams) *cobra.Command {
	var asJSON bool
	cmd := &cobra.Command{
		Use:   "list",
		Short: "List images, newest first",
		Args:  cmdutil.NoArgs,
		RunE:  func(*cobra.Command, []string) error { return listImages(streams, asJSON) },
	}
	cmdutil.AddJSONFlag(cmd, &asJSON)
	return cmd
}

func listImages(streams *cmdio.IOStreams, asJSON bool) error {
	const shortIDLength = 12
	stored, err := image.DefaultStore().List()
	if err != nil {
		return err
	}
	for _, img := range stored {
		if asJSON {
			err = streams.PrintJSON(listEntry{img.ID, img.Names, img.Pulled})
		} else {
			shortID := strings.TrimPrefix(img.ID, "sha256:")[:shortIDLength]
			err = streams.Printf("%s  pulled %s ago  %s\n", shortID, format.Duration(time.Since(img.Pulled)), strings.Join(img.Names, " "))
		}
		if err != nil {
			return err
		}
	}
	return nil
}

func newRemoveCommand() *cobra.Command {
	return &cobra.Command{
		Use:   "rm NAME...",
		Short: "Remove unused images",
		Args:  cmdutil.MinArgs(1, "NAME..."),
		RunE:  func(_ *cobra.Command, names []string) error { return removeImages(names) },
	}
}

func removeImages(names []string) error {
	store := image.DefaultStore()
	var ids []string
	for _, name := range names {
		img, err := store.Find(name)
		if errors.Is(err, fs.ErrNotExist) {
			return cmdio.UsageError(fmt.Errorf(`image %s not found; see "dewar image list"`, name))
		}
		if err != nil {
			return err
		}
		ids = append(ids, img.ID)
	}
	removed, err := store.Collect(false, func(img image.Image) bool { return !slices.Contains(ids, img.ID) })
	if errors.Is(err, image.ErrPulling) {
		return cmdio.ConflictError(err)
	}
	if err != nil {
		return err
	}
	for i, id := range ids {
		if !slices.ContainsFunc(removed, func(img image.Image) bool { return img.ID == id }) {
			return cmdio.ConflictError(fmt.Errorf("cannot remove image %s: in use by a task", names[i]))
		}
	}
	return nil
}
