package launch

import (
	"github.com/dewarhq/dewar/task"
)

// UseImages gives a launch the images that its task names, and the task what it leaves to them. pull
// returns an image by its name. With users: host the images' users are users of the machine, and are
// not used if the caller has named one.
func UseImages(l *task.Launch, o Request, pull func(name string) (task.Image, error)) error {
	for _, name := range l.Task.ImageNames() {
		i, err := pull(name)
		if err != nil {
			return err
		}
		if o.User != "" && !l.Task.PrivateUsers() {
			i.User = ""
		}
		if name == l.Task.Image && l.Task.User == "" && i.User != "" && !l.Task.PrivateUsers() {
			l.User = i.User // the sandbox belongs to it
		}
		if l.Images == nil {
			l.Images = map[string]task.Image{}
		}
		l.Images[name] = i
	}
	l.Task.UseImages(l.Images)
	return l.Task.CheckCommands()
}
