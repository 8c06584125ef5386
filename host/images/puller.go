package images

import (
	"context"
	"errors"
	"fmt"
	"os/exec"
	"path/filepath"
	"strings"

	"github.com/dewarhq/dewar/host/cmdio"
	"github.com/dewarhq/dewar/host/launch"
	"github.com/dewarhq/dewar/sandbox/image"
	"github.com/dewarhq/dewar/task"
)

// Puller pulls images into the default store.
type Puller struct {
	IO     *cmdio.IOStreams // stderr receives the progress and errors of dewar-image
	Getenv func(string) string
}

// Pull pulls an image, even if it is already present.
func (p *Puller) Pull(ctx context.Context, name string) (image.Image, error) {
	program, err := launch.FindProgram("dewar-image", p.Getenv("DEWAR_LIBEXEC"), p.Getenv("PATH"))
	if err != nil {
		return image.Image{}, err
	}
	if strings.HasPrefix(name, ".") {
		name, err = filepath.Abs(name)
		if err != nil {
			return image.Image{}, err
		}
	}
	cmd := exec.CommandContext(ctx, program, "pull", name)
	cmd.Stderr = p.IO.ErrOut
	err = cmd.Run()
	if exitErr, ok := errors.AsType[*exec.ExitError](err); ok && exitErr.Exited() { // dewar-image printed the cause
		return image.Image{}, fmt.Errorf("failed to pull image %s", name)
	}
	if err != nil {
		return image.Image{}, fmt.Errorf("pull image %s: %w", name, err)
	}
	return image.DefaultStore().Find(name)
}

// Resolve returns an image for a task. A registry image is pulled only if it is missing.
func (p *Puller) Resolve(ctx context.Context, name string) (task.Image, error) {
	return image.DefaultStore().ForTask(name, func() (image.Image, error) { return p.Pull(ctx, name) })
}

// ResolveAll resolves the images of l, which was prepared from request; see launch.ResolveImages.
func (p *Puller) ResolveAll(ctx context.Context, request launch.Request, l *task.Launch) error {
	return launch.ResolveImages(l, request, func(name string) (task.Image, error) { return p.Resolve(ctx, name) })
}
