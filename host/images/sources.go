package images

import (
	"context"
	"encoding/json"
	"fmt"
	"maps"
	"slices"

	"github.com/dewarhq/dewar/host/launch"
	"github.com/dewarhq/dewar/sandbox/image"
	"github.com/dewarhq/dewar/task"
)

// CopySources copies the local artifacts of a request into the artifact cache, and sets their
// digests in l, which was prepared from it. PopulateSandbox then installs them like cached downloads.
func (p *Puller) CopySources(ctx context.Context, request launch.Request, l *task.Launch) error {
	return p.readSources(ctx, request, l, image.CopyRequest{})
}

// DigestSources is like CopySources, but writes nothing.
func (p *Puller) DigestSources(ctx context.Context, request launch.Request, l *task.Launch) error {
	return p.readSources(ctx, request, l, image.CopyRequest{DigestOnly: true})
}

// Resolver returns the function with which package launch identifies the code of a request.
func (p *Puller) Resolver(ctx context.Context, request launch.Request) launch.Resolver {
	return func(l *task.Launch) error {
		if err := p.ResolveAll(ctx, request, l); err != nil {
			return err
		}
		return p.DigestSources(ctx, request, l)
	}
}

// readSources completes copyRequest for each local artifact, and records the results in l.
func (p *Puller) readSources(ctx context.Context, request launch.Request, l *task.Launch, copyRequest image.CopyRequest) error {
	if len(l.Task.Artifacts) == 0 {
		return nil
	}
	sources, err := request.ArtifactSources()
	if err != nil {
		return err
	}
	copyRequest.User = l.User
	copyRequest.Limit = image.ArtifactLimit(&l.Task)
	copyRequest.Exclude = []string{request.Root, launch.HostSecretsDir()}
	l.DirectoryDigests = make(map[int]string)
	for _, i := range slices.Sorted(maps.Keys(sources)) {
		artifact := &l.Task.Artifacts[i]
		copyRequest.SHA256 = artifact.SHA256
		input, err := json.Marshal(copyRequest)
		if err != nil {
			return err
		}
		output, err := p.runArtifactCommand(ctx, l.Task.Name, input, "copy", sources[i])
		if err != nil {
			return err
		}
		var result image.CopyResult
		if err := json.Unmarshal([]byte(output), &result); err != nil {
			return fmt.Errorf("read the digest of %s: %w", sources[i], err)
		}
		artifact.SHA256 = result.SHA256
		if result.DirectoryDigest != "" {
			l.DirectoryDigests[i] = result.DirectoryDigest
		}
	}
	return nil
}
