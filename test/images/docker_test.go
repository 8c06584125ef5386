package images

import (
	"testing"

	"github.com/dewarhq/dewar/test/registry"
)

// pushed returns the name of an image of busybox and further layers.
func pushed(t *testing.T, c registry.Config, layers ...string) string {
	r := registry.Start(t)
	r.PushLayers("web", c, append([]string{busybox(t)}, layers...)...)
	return r.Host + "/web"
}

// output runs a script in an image, in a task with more fields, and returns what it printed.
func (h *home) output(id, image, fields, script string) string {
	h.t.Helper()
	h.start(id, "name: t\nimage: "+image+"\n"+fields+"\nprocesses: [{name: main, stderr: stdout, argv: [sh, -c, '"+script+"; true']}]")
	h.dewar("wait", id)
	return h.printed(id, "main")
}

// Builders keep the slash of WORKDIR /srv/app/, and not all make the directories that they name.
func TestDirectoriesOfTheImage(t *testing.T) {
	needed(t)
	image := pushed(t, registry.Config{WorkingDir: "/srv/app/", Volumes: map[string]struct{}{"/var/data": {}, "/home/web": {}, "/dev/shm": {}, "/ro/below": {}}})
	each(t, []way{asRoot, asOrdinary}, func(_ *testing.T, h *home) {
		volumes := "isolation: {volumes: [{source: " + h.dir + "/volume, target: /ro, read_only: true}]}"
		h.same("its directories", h.output("a", image, volumes, "pwd; stat -c %u:%a . /var/data /home/web"), "/srv/app 0:755 0:755 12:700")
	})
}
