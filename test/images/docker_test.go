package images

import (
	"archive/tar"
	"errors"
	"os"
	"strings"
	"testing"

	"github.com/dewarhq/dewar/test/support/needs"
	"github.com/dewarhq/dewar/test/support/registry"
)

// pushImage pushes an image of busybox and further layers, and returns its name.
func pushImage(t *testing.T, c registry.Config, layers ...string) string {
	r := registry.Start(t)
	r.PushLayers("web", c, append([]string{busyboxLayer(t)}, layers...)...)
	return r.Host + "/web"
}

// runScript runs a script in an image, in a task with additional fields, and returns its
// output.
func (f *fixture) runScript(id, image, fields, script string) string {
	f.t.Helper()
	f.start(id, "name: t\nimage: "+image+"\n"+fields+"\nprocesses: [{name: main, stderr: stdout, argv: [sh, -c, '"+script+"; true']}]")
	f.dewar("wait", id)
	return f.waitForOutput(id, "main")
}

// Builders keep the trailing slash of WORKDIR /srv/app/, and not all of them create the
// directories that they name.
func TestImageDirectories(t *testing.T) {
	requireImages(t)
	image := pushImage(t, registry.Config{WorkingDir: "/srv/app/", Volumes: map[string]struct{}{"/var/data": {}, "/home/web": {}, "/dev/shm": {}, "/ro/below": {}}})
	forEachMode(t, []mode{asRoot, asOrdinary}, func(_ *testing.T, f *fixture) {
		volumes := "isolation: {volumes: [{source: " + f.dir + "/volume, target: /ro, read_only: true}]}"
		f.checkEqual("its directories", f.runScript("a", image, volumes, "pwd; stat -c %u:%a . /var/data /home/web"), "/srv/app 0:755 0:755 12:700")
	})
}

// singleFileLayer returns a layer with one file, a copy of busybox.
func singleFileLayer(t *testing.T, header tar.Header) string {
	program, readErr := os.ReadFile(needs.Program(t, "busybox"))
	file, err := os.Create(t.TempDir() + "/layer.tar")
	if err := errors.Join(readErr, err); err != nil {
		t.Fatal(err)
	}
	w := tar.NewWriter(file)
	header.Mode, header.Size = 0o755, int64(len(program))
	headerErr := w.WriteHeader(&header)
	_, err = w.Write(program)
	if err := errors.Join(headerErr, err, w.Close(), file.Close()); err != nil {
		t.Fatal(err)
	}
	return file.Name()
}

// The kernel refuses to execute a program whose capabilities are not in the bounding set.
func TestProgramWithCapabilities(t *testing.T) {
	requireImages(t)
	const bindService = "\x01\x00\x00\x02\x00\x04\x00\x00\x00\x00\x00\x00\x00\x00\x00\x00\x00\x00\x00\x00" // cap_net_bind_service+ep
	image := pushImage(t, registry.Config{User: "web"}, singleFileLayer(t, tar.Header{Name: "grep", PAXRecords: map[string]string{"SCHILY.xattr.security.capability": bindService}}))
	const script, none = "grep CapEff /proc/self/status; /grep CapEff /proc/self/status", "CapEff: 0000000000000000 "
	forEachMode(t, allModes, func(_ *testing.T, f *fixture) {
		f.checkEqual("by default", f.runScript("a", image, "", script), none+"CapEff: 0000000000000000")
		f.checkEqual("with new privileges", f.runScript("b", image, "no_new_privs: false", script), none+"CapEff: 0000000000000400")
		if f.mode == asRoot {
			f.checkEqual("with a list", f.runScript("c", image, "isolation: {capabilities: []}", "grep CapBnd /proc/self/status"), "CapBnd: 0000000000000000")
		}
	})
}

func TestImageGroupsAndHome(t *testing.T) {
	requireImages(t)
	image := pushImage(t, registry.Config{User: "web"}, packLayer(t, `mkdir etc; echo web:x:12:34::/home/web:/bin/sh > etc/passwd
printf 'web:x:34:web\ncert:x:56:web\nother:x:57:\nfar:x:70000:web\n' > etc/group; echo key > key; chown 0:56 key; chmod 640 key`))
	forEachMode(t, allModes, func(_ *testing.T, f *fixture) {
		f.checkEqual("what its user has", f.runScript("a", image, "", "id -G; cat /key; echo $HOME $DEWAR_SANDBOX"), "34 56 key /home/web "+f.dir+"/tasks/a/sandbox")
		if f.mode == asRoot {
			f.checkEqual("what another user has", f.runScript("b", image, `user: "77:78"`, "id -G; echo $HOME"), "78 "+f.dir+"/tasks/b/sandbox")
		}
	})
}

// An ordinary user cannot give files the owners and attributes that they had on the builder's
// host.
func TestForeignOwnersAndXattrs(t *testing.T) {
	requireImages(t)
	image := pushImage(t, registry.Config{},
		singleFileLayer(t, tar.Header{Name: "far", Uid: 1000650000, Gid: 34}),
		singleFileLayer(t, tar.Header{Name: "labelled", PAXRecords: map[string]string{"SCHILY.xattr.trusted.word": "here", "SCHILY.xattr.security.ima": "\x03"}}))
	forEachMode(t, allModes, func(_ *testing.T, f *fixture) {
		f.checkEqual("the owners", f.runScript("a", image, "", "stat -c %u:%g /far /labelled"), "0:34 0:0")
	})
}

// Java and Go size their heaps and pools from /sys/fs/cgroup.
func TestCgroupMountsWithPrivateNetwork(t *testing.T) {
	image := pushSmallImage(t, "")
	forEachMode(t, []mode{asRoot, asOrdinary}, func(_ *testing.T, f *fixture) {
		const script = `ls /sys/fs/cgroup; echo writable: $(grep -c " /sys/fs/cgroup[^ ]* rw" /proc/self/mountinfo)`
		want := f.runScript("a", image, "", script)
		f.checkEqual("with network: none", f.runScript("b", image, "isolation: {network: none}", script), want)
	})
}

func TestWritesIntoImageCountAsDisk(t *testing.T) {
	needs.FullCheck(t)
	image := pushSmallImage(t, "")
	forEachMode(t, []mode{asRoot, asOrdinary}, func(_ *testing.T, f *fixture) {
		f.start("a", "name: t\nimage: "+image+"\nresources: {disk: 1MB}\nprocesses: [{name: main, argv: [sh, -c, 'cp /bin/busybox /a; cp /a /b; exec sleep 600']}]")
		f.waitUntil("the task to fail", func() bool { out, _ := f.try("status", "a"); return strings.Contains(out, "FAILED") })
		f.wantOutput("disk", "why", "a")
	})
}
