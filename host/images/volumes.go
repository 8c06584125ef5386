package images

import (
	"context"
	"encoding/json"
	"os/exec"
	"strings"
	"time"

	"github.com/dewarhq/dewar/host/launch"
	"github.com/dewarhq/dewar/sandbox/image"
)

// The functions in this file return the VOLUMEs that an image declares, or nil if they cannot read it.
// That is not an error: the images of a job may exist only on its agents.

// lookupTimeout limits the retries for a registry that only the agents can reach.
const lookupTimeout = 10 * time.Second

// StoredVolumes reads an image that has been pulled.
func StoredVolumes(name string) []string {
	stored, _ := image.DefaultStore().Find(name)
	return stored.Volumes
}

// LocalVolumes reads an image that is a path, or has been pulled.
func (p *Puller) LocalVolumes(ctx context.Context, name string) []string {
	if strings.HasPrefix(name, "/") {
		return p.readVolumes(ctx, name)
	}
	return StoredVolumes(name)
}

// Volumes is like LocalVolumes, but reads any other image from its registry, without its layers.
func (p *Puller) Volumes(ctx context.Context, name string) []string {
	if strings.HasPrefix(name, "/") {
		return p.readVolumes(ctx, name)
	}
	if stored, err := image.DefaultStore().Find(name); err == nil {
		return stored.Volumes
	}
	ctx, cancel := context.WithTimeout(ctx, lookupTimeout)
	defer cancel()
	return p.readVolumes(ctx, name)
}

func (p *Puller) readVolumes(ctx context.Context, name string) (volumes []string) {
	program, err := launch.FindProgram("dewar-image", p.Getenv("DEWAR_LIBEXEC"), p.Getenv("PATH"))
	var out []byte
	if err == nil {
		out, err = exec.CommandContext(ctx, program, "volumes", name).Output()
	}
	if err == nil {
		err = json.Unmarshal(out, &volumes)
	}
	if err != nil {
		p.IO.Debugf("read the volumes of image %s: %v", name, err)
	}
	return volumes
}
