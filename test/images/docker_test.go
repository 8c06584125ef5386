package images

import (
	"archive/tar"
	"errors"
	"os"
	"strings"
	"testing"

	"github.com/dewarhq/dewar/test/needs"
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

// layerOfBusybox returns a layer with one file, a copy of busybox.
func layerOfBusybox(t *testing.T, h tar.Header) string {
	program, errRead := os.ReadFile(needs.Program(t, "busybox"))
	f, err := os.Create(t.TempDir() + "/layer.tar")
	if err := errors.Join(errRead, err); err != nil {
		t.Fatal(err)
	}
	w := tar.NewWriter(f)
	h.Mode, h.Size = 0o755, int64(len(program))
	errHeader := w.WriteHeader(&h)
	_, err = w.Write(program)
	if err := errors.Join(errHeader, err, w.Close(), f.Close()); err != nil {
		t.Fatal(err)
	}
	return f.Name()
}

// The kernel refuses to execute a program whose capabilities are not in the bounding set.
func TestProgramWithCapabilities(t *testing.T) {
	needed(t)
	const bindService = "\x01\x00\x00\x02\x00\x04\x00\x00\x00\x00\x00\x00\x00\x00\x00\x00\x00\x00\x00\x00" // cap_net_bind_service+ep
	image := pushed(t, registry.Config{User: "web"}, layerOfBusybox(t, tar.Header{Name: "grep", PAXRecords: map[string]string{"SCHILY.xattr.security.capability": bindService}}))
	const script, none = "grep CapEff /proc/self/status; /grep CapEff /proc/self/status", "CapEff: 0000000000000000 "
	each(t, allWays, func(_ *testing.T, h *home) {
		h.same("by default", h.output("a", image, "", script), none+"CapEff: 0000000000000000")
		h.same("with new privileges", h.output("b", image, "no_new_privs: false", script), none+"CapEff: 0000000000000400")
		if h.way == asRoot {
			h.same("with a list", h.output("c", image, "isolation: {capabilities: []}", "grep CapBnd /proc/self/status"), "CapBnd: 0000000000000000")
		}
	})
}

func TestGroupsAndHomeOfTheImage(t *testing.T) {
	needed(t)
	image := pushed(t, registry.Config{User: "web"}, pack(t, `mkdir etc; echo web:x:12:34::/home/web:/bin/sh > etc/passwd
printf 'web:x:34:web\ncert:x:56:web\nother:x:57:\nfar:x:70000:web\n' > etc/group; echo key > key; chown 0:56 key; chmod 640 key`))
	each(t, allWays, func(_ *testing.T, h *home) {
		h.same("what its user has", h.output("a", image, "", "id -G; cat /key; echo $HOME $DEWAR_SANDBOX"), "34 56 key /home/web "+h.dir+"/tasks/a/sandbox")
		if h.way == asRoot {
			h.same("what another user has", h.output("b", image, `user: "77:78"`, "id -G; echo $HOME"), "78 "+h.dir+"/tasks/b/sandbox")
		}
	})
}

// An ordinary user cannot give a file any owner or attribute that the builder's machine had.
func TestFilesOfAnotherMachine(t *testing.T) {
	needed(t)
	image := pushed(t, registry.Config{},
		layerOfBusybox(t, tar.Header{Name: "far", Uid: 1000650000, Gid: 34}),
		layerOfBusybox(t, tar.Header{Name: "labelled", PAXRecords: map[string]string{"SCHILY.xattr.trusted.word": "here", "SCHILY.xattr.security.ima": "\x03"}}))
	each(t, allWays, func(_ *testing.T, h *home) {
		h.same("the owners", h.output("a", image, "", "stat -c %u:%g /far /labelled"), "65534:34 0:0")
	})
}

// Java and Go size their heaps and pools by what they find there.
func TestControlGroupsInOwnNetwork(t *testing.T) {
	image := small(t, "")
	each(t, []way{asRoot, asOrdinary}, func(_ *testing.T, h *home) {
		const script = `ls /sys/fs/cgroup; echo writable: $(grep -c " /sys/fs/cgroup[^ ]* rw" /proc/self/mountinfo)`
		want := h.output("a", image, "", script)
		h.same("with network: none", h.output("b", image, "isolation: {network: none}", script), want)
	})
}

func TestWritesIntoTheImageCountAsDisk(t *testing.T) {
	image := small(t, "")
	each(t, []way{asRoot, asOrdinary}, func(_ *testing.T, h *home) {
		h.start("a", "name: t\nimage: "+image+"\nresources: {disk: 1MB}\nprocesses: [{name: main, argv: [sh, -c, 'cp /bin/busybox /a; cp /a /b; exec sleep 600']}]")
		h.until("the task has failed", func() bool { out, _ := h.try("status", "a"); return strings.Contains(out, "FAILED") })
		h.says("disk", "why", "a")
	})
}
