package images

import (
	"archive/tar"
	"fmt"
	"strings"
	"testing"

	"github.com/dewarhq/dewar/test/support/registry"
)

func TestEmptyEntrypoint(t *testing.T) {
	requireImages(t)
	image := pushImage(t, registry.Config{Entrypoint: []string{""}, Cmd: []string{"echo", "ok"}})
	f := newFixture(t, asRoot)
	f.start("a", "processes: [{name: main, image: '"+image+"'}]")
	f.checkEqual("output", f.waitForOutput("a", "main"), "ok")
}

func TestInvalidImageSettingsCreateNoTask(t *testing.T) {
	requireImages(t)
	f, r, layer := newFixture(t, asRoot), registry.Start(t), packLayer(t, "touch file")
	for name, c := range map[string]registry.Config{
		"program": {Entrypoint: []string{""}, Cmd: []string{"", "x"}},
		"arg":     {Cmd: []string{"echo", "\x00"}},
		"env":     {Cmd: []string{"true"}, Env: []string{"A=" + strings.Repeat("x", 200_000)}},
		"cwd":     {Cmd: []string{"true"}, WorkingDir: "/a\x00"},
		"volume":  {Cmd: []string{"true"}, Volumes: map[string]struct{}{"/a\x00": {}}},
	} {
		r.PushLayers(name, c, layer)
		f.wantOutput("in image "+r.Host+"/"+name, "run", "--detach", f.write("t.yaml", "processes: [{name: main, image: '"+r.Host+"/"+name+"'}]"))
	}
	f.checkEqual("tasks", len(f.glob("tasks/*/task.json")), 0)
}

func TestPathsResolveAcrossLayers(t *testing.T) {
	requireImages(t)
	image := pushImage(t, registry.Config{User: "app"},
		packLayer(t, `mkdir -p store/home; echo app:x:1000:1001::/app:/bin/sh > store/passwd; echo extra:x:44:app > store/group`),
		packLayer(t, `mkdir etc; ln -s /store/passwd etc/passwd; ln -s ../store/group etc/group; ln -s store/home app`))
	forEachMode(t, []mode{asRoot, asOrdinary}, func(_ *testing.T, f *fixture) {
		f.checkEqual("user, groups and home", f.runScript("a", image, "", "echo $(id -u) $(id -G) $HOME"), "1000 1001 44 /app")
	})
}

// Files of the image's user keep an ID above 65535.
func TestImageUserWithLargeID(t *testing.T) {
	requireImages(t)
	const id = 1000680000
	owned := singleFileLayer(t, tar.Header{Name: "owned", Uid: id})
	users := packLayer(t, fmt.Sprintf("mkdir etc; echo app:x:%d:0::/:/bin/sh > etc/passwd; touch other; chown 70000:70000 other; chmod 6755 other", id))
	for _, user := range []string{"app", fmt.Sprint(id)} {
		t.Run(user, func(t *testing.T) {
			image := pushImage(t, registry.Config{User: user}, owned, users)
			got := newFixture(t, forRole).runScript("a", image, "", "stat -c %u:%g:%a /owned /other")
			if want := fmt.Sprintf("%d:0:755 0:0:755", id); got != want {
				t.Errorf("owners and modes = %s, want %s", got, want)
			}
		})
	}
}

func TestShellFallback(t *testing.T) {
	image := pushSmallImage(t, "")
	forEachMode(t, []mode{asRoot, asOrdinary}, func(_ *testing.T, f *fixture) {
		f.start("a", "image: "+image+`
processes:
  - {name: main, cmdline: exec sleep 600, check: {shell: "true", interval: 1s, max_consecutive_failures: 60}}
  - {name: next, cmdline: echo $0, after: [{process: main, when: healthy}]}`)
		f.checkEqual("shell", f.waitForOutput("a", "next"), "/bin/sh")
	})
}

func TestDeviceVolume(t *testing.T) {
	image := pushSmallImage(t, "web")
	forEachMode(t, []mode{forRole, asOrdinary}, func(_ *testing.T, f *fixture) {
		const volume = "isolation: {volumes: [{source: /dev/zero, target: /dev/nvidia0}]}"
		f.checkEqual("bytes read", f.runScript("a", image, volume, "head -c 3 /dev/nvidia0 | wc -c"), "3")
	})
}

// Checks, exec and the stop signal work without Dewar's init, and the exit status is kept.
func TestCommandAsPID1(t *testing.T) {
	image := pushSmallImage(t, "")
	forEachMode(t, []mode{asRoot, asOrdinary}, func(_ *testing.T, f *fixture) {
		f.start("a", "image: "+image+`
processes:
  - name: main
    pid1: true
    stop_to: main
    cmdline: trap 'echo pid $$ stopped; exit' TERM; touch /up; sleep 600 & wait
    check: {shell: "test $DEWAR_PID = 1 -a -e /up", interval: 1s, max_consecutive_failures: 60}
  - {name: next, pid1: true, max_failures: 0, min_duration: 1h, cmdline: exit 7, after: [{process: main, when: healthy}]}`)
		f.waitUntil("the exit status", func() bool { out, _ := f.try("status", "a"); return strings.Contains(out, "status 7") })
		f.checkEqual("PID 1", f.exec("a", "cat /proc/1/comm"), "sh")
		f.dewar("stop", "a")
		f.checkEqual("output", f.waitForOutput("a", "main"), "pid 1 stopped")
	})
}

// An ordinary user pulls in a user namespace, where the settings file has no known owner.
func TestMirrorWithoutRoot(t *testing.T) {
	mirror, _, _ := strings.Cut(pushSmallImage(t, ""), "/")
	f := newFixture(t, asOrdinary)
	f.prefix = append(f.prefix, "env", "DEWAR_REGISTRIES="+f.write("registries.yaml", "mirror: 127.0.0.1:1=http://"+mirror+"\n"))
	f.dewar("image", "pull", "127.0.0.1:1/small")
}
