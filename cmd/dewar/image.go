package main

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"github.com/dewarhq/dewar/internal/cli/show"
	"github.com/dewarhq/dewar/internal/launch"
	"github.com/dewarhq/dewar/sandbox/image"
	"github.com/dewarhq/dewar/task"
)

func (a *app) imageCommand() *cobra.Command {
	c := verbsOnly(&cobra.Command{
		Use:   "image",
		Short: "Pull, list and remove the images of this machine",
		Long: `A task with image: NAME has the files of an image as its root. NAME is that of an
image in a registry, as for Docker, or the absolute path of an archive of docker save,
of an OCI layout, or of a directory with a root file system. dewar run pulls an image that
is not there. Logins are Docker's: ~/.docker/config.json, or config.json in $DOCKER_CONFIG.

Images are in /var/lib/dewar/images, those of an ordinary user in
~/.local/state/dewar/images (environment: DEWAR_IMAGES).`,
	})
	var json bool
	list := &cobra.Command{
		Use: "list", Short: "List the images, the newest first", Args: between(0, 0, "no arguments"),
		RunE: func(*cobra.Command, []string) error { return a.listImages(json) },
	}
	jsonFlag(list, &json)
	c.AddCommand(
		&cobra.Command{
			Use: "pull NAME…", Short: "Fetch images, also newer ones for the same names", Args: atLeast(1, "NAME…"),
			RunE: func(c *cobra.Command, names []string) error {
				for _, name := range names {
					if _, err := a.pullImage(c.Context(), name); err != nil {
						return err
					}
				}
				return nil
			},
		},
		list,
		&cobra.Command{
			Use: "rm NAME…", Short: "Remove images that no task uses", Args: atLeast(1, "NAME…"),
			RunE: func(_ *cobra.Command, names []string) error { return a.removeImages(names) },
		},
	)
	return c
}

// pullImage lets dewar-image pull an image, and returns it.
func (a *app) pullImage(ctx context.Context, name string) (image.Image, error) {
	s := image.Here()
	program, err := launch.FindProgram("dewar-image", a.env("DEWAR_LIBEXEC"), a.env("PATH"))
	if err != nil {
		return image.Image{}, err
	}
	if strings.HasPrefix(name, ".") {
		if name, err = filepath.Abs(name); err != nil {
			return image.Image{}, err
		}
	}
	cmd := exec.CommandContext(ctx, program, "pull", name)
	cmd.Stderr = a.err
	err = cmd.Run()
	if exit := (*exec.ExitError)(nil); errors.As(err, &exit) && exit.Exited() { // it has said why
		return image.Image{}, fmt.Errorf("the image %s was not pulled", name)
	}
	if err != nil {
		return image.Image{}, fmt.Errorf("pull the image %s: %w", name, err)
	}
	return s.Find(name)
}

// imageFor returns an image for a task. One from a registry that is there is not pulled again.
func (a *app) imageFor(ctx context.Context, name string) (task.Image, error) {
	return image.Here().ForTask(name, func() (image.Image, error) { return a.pullImage(ctx, name) })
}

// listed is what `dewar image list --json` prints for each image.
type listed struct {
	ID     string    `json:"id"`
	Names  []string  `json:"names"`
	Pulled time.Time `json:"pulled"`
}

func (a *app) listImages(json bool) error {
	s := image.Here()
	all, err := s.List()
	if err != nil {
		return err
	}
	for _, i := range all {
		if json {
			err = a.json(listed{i.ID, i.Names, i.Pulled})
		} else {
			const short = len("sha256:") + 12
			err = a.print("%s  pulled %s ago  %s\n", i.ID[len("sha256:"):short], show.Span(time.Since(i.Pulled)), strings.Join(i.Names, " "))
		}
		if err != nil {
			return err
		}
	}
	return nil
}

func (a *app) removeImages(names []string) error {
	s := image.Here()
	var ids []string
	for _, name := range names {
		i, err := s.Find(name)
		if errors.Is(err, fs.ErrNotExist) {
			return misuse(fmt.Errorf("there is no image %s: dewar image list shows those that are there", name))
		}
		if err != nil {
			return err
		}
		ids = append(ids, i.ID)
	}
	removed, err := s.Collect(false, func(i image.Image) bool { return !slices.Contains(ids, i.ID) })
	if errors.Is(err, image.ErrPulling) {
		return held(err)
	}
	if err != nil {
		return err
	}
	for n, id := range ids {
		if !slices.ContainsFunc(removed, func(i image.Image) bool { return i.ID == id }) {
			return held(fmt.Errorf("the image %s stays: a task uses it", names[n]))
		}
	}
	return nil
}

// gcImages removes images that no task of this machine names, and that were pulled long ago.
func (a *app) gcImages(f *gcFlags, now time.Time) error {
	if f.age == 0 {
		return nil
	}
	views, err := a.list()
	if err != nil {
		return err
	}
	named := map[string]bool{}
	for _, v := range views {
		if v.Launch == nil { // nobody knows what it needs
			return nil
		}
		for _, i := range v.Launch.Images {
			named[i.Path] = true
		}
	}
	removed, err := image.Here().Collect(f.dry, func(i image.Image) bool {
		return named[i.Path()] || now.Sub(i.Pulled) < time.Duration(f.age)
	})
	if errors.Is(err, image.ErrPulling) {
		a.detail("no image is removed: %v", err)
		return nil
	}
	errs := []error{err}
	for _, i := range removed {
		c := launch.Choice{Old: launch.Old{ID: "image " + strings.Join(append(i.Names, i.ID), " ")}, Reason: "no task has it"}
		errs = append(errs, a.tellRemoved(f, c))
	}
	return errors.Join(errs...)
}
