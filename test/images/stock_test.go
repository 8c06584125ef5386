package images

import (
	"fmt"
	"os"
	"os/exec"
	"strings"
	"syscall"
	"testing"

	"github.com/dewarhq/dewar/shim/protocol"
	"github.com/dewarhq/dewar/test/support/needs"
	"github.com/dewarhq/dewar/test/support/programs"
	"github.com/dewarhq/dewar/test/support/registry"
)

// An image's program finds what stock servers expect: as root, after it has dropped its privileges,
// and as the image's user. See the probe's source for its steps.
func TestProbeInImage(t *testing.T) {
	requireImages(t)
	needs.Program(t, "unshare")
	r := registry.Start(t)
	layers := []string{busyboxLayer(t), packLayer(t, `mkdir -m 1777 tmp; cp "$1" probe`, programs.Path(t, "test/probe"))}
	r.PushLayers("root", registry.Config{}, layers...)
	r.PushLayers("web", registry.Config{User: "web"}, layers...)
	forEachMode(t, []mode{forRole, asOrdinary}, func(t *testing.T, f *fixture) {
		f.must(os.Chmod(f.dir, 0o755))
		f.must(os.Mkdir(f.dir+"/nobody", 0o755))
		// The host's name is not in its /etc/hosts, and it has no network.
		const script = `mount --bind "$0" /etc/hosts; echo node7 >/proc/sys/kernel/hostname; exec "$@"`
		f.dewar("image", "pull", r.Host+"/root")
		f.dewar("image", "pull", r.Host+"/web")
		f.prefix = append([]string{"env", "DEWAR_SECRETS=" + f.dir, "unshare", "-mun", "sh", "-ec", script, f.write("hosts", "127.0.0.1 localhost")}, f.prefix...)
		for _, c := range []struct{ id, image, fields, argv string }{
			{"as-root", "root", "", "[/probe]"},
			{"dropped", "root", "isolation: {tmp: private}", "[/probe, drop]"},
			{"as-user", "web", "", "[/probe]"},
		} {
			f.write("nobody/key", "one")
			f.start(c.id, fmt.Sprintf(probeTask, r.Host+"/"+c.image, c.fields, c.argv))
			f.checkProbe(c.id)
		}
	})
}

const probeTask = `image: %s
%s
processes:
  - name: main
    argv: %s
    secret_files: {KEY: key}
    checks:
      - {name: socket, role: readiness, interval: 1s, tcp: {socket: /home/web/socket}}
  - name: other
    after: [{process: main, when: ready}]
    env: {NOTIFY_SOCKET: ""}
    argv: [sh, -c, 'echo ${NOTIFY_SOCKET-unset} $(cat /.dewar/secrets/7)']
`

func (f *fixture) checkProbe(id string) {
	dir := "tasks/" + id
	log := dir + "/sandbox/.logs/main/0/stdout"
	f.waitUntil("the probe to finish", func() bool { return strings.HasSuffix(f.read(log), "done") })
	steps := strings.Repeat("ok ", 8) + "done"
	if got := f.read(log); got != steps {
		f.t.Fatalf("%s: the probe printed: %s", id, got)
	}
	f.checkEqual(id+": what another process sees", f.waitForOutput(id, "other"), "unset")
	f.dewar("wait", "--ready", id)

	reachable := []string{f.dir + "/" + dir + "/sandbox/.tmp"}
	for _, sockets := range protocol.NotifyDirs(f.dir+"/"+dir, f.starter(), "") {
		reachable = append(reachable, sockets+"/0", sockets+"/shared/0")
	}
	for _, path := range reachable {
		cmd := exec.Command("sh", "-c", `test -w "$0"`, path)
		cmd.SysProcAttr = &syscall.SysProcAttr{Credential: &syscall.Credential{Uid: 12, Gid: 34}}
		if cmd.Run() == nil {
			f.t.Errorf("%s: another user of the host can write to %s", id, path)
		}
	}

	f.write("nobody/key", "two")
	earlier := f.exec(id, "echo $KEY")
	f.checkEqual(id+": a command's secret, and the run's", f.exec(id, "exec 7<&-; cat $(realpath $KEY) /.dewar/secrets/7; test ! -e "+earlier), "twoone")

	f.dewar("signal", id, "main", "USR1")
	f.waitUntil("the signal", func() bool { return strings.Contains(f.read(log), "signal") })
	f.dewar("kill", id)
	f.checkEqual(id+": the signals from Dewar", f.read(log), steps+" user defined signal 1 terminated")
}

// starter returns the user who starts the fixture's tasks.
func (f *fixture) starter() int {
	if f.ordinary {
		return f.uid
	}
	return 0
}

// A socket check has the capabilities of its process, and not those of the host's root.
func TestSocketCheckHasNoMoreAccess(t *testing.T) {
	image := pushSmallImage(t, "")
	f := newFixture(t, asRoot)
	f.must(os.Mkdir(f.dir+"/sockets", 0o755))
	listen := func(name string, uid int) {
		fd, err := syscall.Socket(syscall.AF_UNIX, syscall.SOCK_STREAM|syscall.SOCK_CLOEXEC, 0)
		f.must(err)
		t.Cleanup(func() { syscall.Close(fd) })
		path := f.dir + "/sockets/" + name
		f.must(syscall.Bind(fd, &syscall.SockaddrUnix{Name: path}))
		f.must(syscall.Listen(fd, 1000))
		f.must(os.Chmod(path, 0o600))
		f.must(os.Chown(path, uid, uid))
	}
	listen("web", 12)
	listen("unmapped", 100000)
	for id, c := range map[string]struct{ isolation, socket string }{
		"outside-its-ids":      {"", "unmapped"},
		"without-capabilities": {"users: host, capabilities: [], ", "web"},
	} {
		f.start(id, fmt.Sprintf(`image: %s
isolation: {%svolumes: [{source: %s/sockets, target: /sockets}]}
processes: [{name: main, argv: [sleep, "1000"], check: {role: readiness, interval: 1s, tcp: {socket: /sockets/%s}}}]`, image, c.isolation, f.dir, c.socket))
		f.waitUntil(id+" to be denied", func() bool {
			return strings.Contains(f.dewar("why", id), "/sockets/"+c.socket+": connect: permission denied")
		})
	}
}

// Signals for other processes do not reach the command through init, and without an image none does.
func TestPID1ForwardsNoStraySignal(t *testing.T) {
	image := pushSmallImage(t, "")
	f := newFixture(t, asRoot)
	for id, c := range map[string]struct{ fields, signal string }{
		"image": {"image: " + image, `grep -q "sleep.7[7]" /proc/1/cmdline && kill 1`}, // as pkill -f would
		"host":  {"isolation: {pid: private}", "kill 1"},
	} {
		f.start(id, c.fields+"\nprocesses: [{name: main, cmdline: 'sleep 77 & "+c.signal+"; sleep 0.5; echo survived'}]")
		f.dewar("wait", id)
		f.checkEqual(id, f.waitForOutput(id, "main"), "survived")
	}
}
