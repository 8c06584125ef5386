package images

import (
	"context"
	"encoding/json"
	"maps"
	"slices"
	"strings"

	"github.com/dewarhq/dewar/launch"
	"github.com/dewarhq/dewar/sandbox/image"
	"github.com/dewarhq/dewar/task"
)

// CopySources copies the local artifacts of a request into the artifact cache, and sets their
// digests in l, which was prepared from it. PopulateSandbox then installs them like cached downloads.
func (p *Puller) CopySources(ctx context.Context, request launch.Request, l *task.Launch) error {
	if len(l.Task.Artifacts) == 0 {
		return nil
	}
	sources, err := request.ArtifactSources()
	if err != nil {
		return err
	}
	for _, i := range slices.Sorted(maps.Keys(sources)) {
		artifact := &l.Task.Artifacts[i]
		input, err := json.Marshal(image.CopyRequest{
			User:    l.User,
			SHA256:  artifact.SHA256,
			Limit:   image.ArtifactLimit(&l.Task),
			Exclude: []string{request.Root, launch.HostSecretsDir()},
		})
		if err != nil {
			return err
		}
		digest, err := p.runArtifactCommand(ctx, l.Task.Name, input, "copy", sources[i])
		if err != nil {
			return err
		}
		artifact.SHA256 = strings.TrimSpace(digest)
	}
	return nil
}
