package launch

import (
	"fmt"
	"strings"

	"github.com/dewarhq/dewar/task"
)

// ResolveImages resolves the task's images with pull, records them in l, and applies their defaults
// to the task. With "users: host", an image's user refers to a host user and is ignored if the
// request specifies one.
func ResolveImages(l *task.Launch, req Request, pull func(name string) (task.Image, error)) error {
	for _, name := range l.Task.ImageNames() {
		image, err := pull(name)
		if err != nil {
			return err
		}
		if req.User != "" && !l.Task.PrivateUsers() {
			image.User = ""
		}
		if name == l.Task.Image && l.Task.User == "" && image.User != "" && !l.Task.PrivateUsers() {
			l.User = image.User // this user owns the sandbox
		}
		if l.Images == nil {
			l.Images = map[string]task.Image{}
		}
		l.Images[name] = image
	}
	l.Task.UseImages(l.Images)
	if err := l.Task.CheckCommands(); err != nil || len(l.Images) == 0 {
		return err
	}
	if err := l.Task.Validate().Err(); err != nil {
		return fmt.Errorf("invalid settings in image %s: %w", strings.Join(l.Task.ImageNames(), " or "), err)
	}
	return nil
}
