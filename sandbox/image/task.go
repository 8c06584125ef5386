//go:build linux

package image

import (
	"errors"
	"fmt"
	"io/fs"
	"strings"

	"github.com/dewarhq/dewar/task"
)

// ForTask returns an image as a launch describes it. It calls pull if the image is not there, or if
// the name is a path, whose content may have changed.
func (s Store) ForTask(name string, pull func() (Image, error)) (task.Image, error) {
	i, err := s.Find(name)
	if errors.Is(err, fs.ErrNotExist) || strings.HasPrefix(name, "/") {
		i, err = pull()
	}
	if err != nil {
		return task.Image{}, err
	}
	signal := task.Signal("")
	if i.StopSignal != "" {
		if signal, err = task.ParseSignal(i.StopSignal); err != nil {
			return task.Image{}, fmt.Errorf("use the image %s: %w", name, err)
		}
	}
	return task.Image{Path: i.Path(), Command: i.Command, Env: i.Env, Cwd: i.Cwd, User: i.User, Groups: i.Groups, Home: i.Home, StopSignal: signal}, nil
}
