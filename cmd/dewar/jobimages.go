package main

import (
	"context"
	"errors"
	"fmt"
	"os/exec"
	"strings"

	"github.com/dewarhq/dewar/internal/launch"
	"github.com/dewarhq/dewar/task/file"
)

// boundJobsOf returns the jobs of a file as a scheduler takes them: each image in a registry has the
// digest that its tag has now. Jobs with the same tag get the same digest.
func (a *app) boundJobsOf(ctx context.Context, path string, keys, bind []string) ([]file.Entry, error) {
	entries, err := a.jobsOf(path, keys, bind)
	if err != nil {
		return nil, err
	}
	digests := map[string]string{}
	for _, e := range entries {
		for _, name := range e.Job.Task.UnboundImages() {
			if digests[name] == "" {
				if digests[name], err = a.digestOf(ctx, name); err != nil {
					return nil, err
				}
			}
			e.Job.Task.BindImage(name, digests[name])
		}
	}
	return entries, nil
}

func (a *app) digestOf(ctx context.Context, name string) (string, error) {
	if strings.Contains(name, "{{") || strings.HasPrefix(name, ".") {
		return "", misuse(fmt.Errorf("the image %s is not the same for all instances: write a name in a registry, or an absolute path on the agents", name))
	}
	program, err := launch.FindProgram("dewar-image", a.env("DEWAR_LIBEXEC"), a.env("PATH"))
	if err != nil {
		return "", err
	}
	out, err := exec.CommandContext(ctx, program, "digest", name).Output()
	if exit, ok := errors.AsType[*exec.ExitError](err); ok && exit.Exited() {
		return "", fmt.Errorf("%s; a name with @sha256:… is not looked up", strings.TrimSpace(string(exit.Stderr)))
	}
	if err != nil {
		return "", fmt.Errorf("look up the image %s: %w", name, err)
	}
	return strings.TrimSpace(string(out)), nil
}
