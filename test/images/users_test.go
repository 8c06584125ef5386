package images

import (
	"errors"
	"fmt"
	"os"
	"strings"
	"testing"

	"github.com/dewarhq/dewar/sandbox/container"
	"github.com/dewarhq/dewar/sandbox/userns"
	"github.com/dewarhq/dewar/test/support/needs"
	"github.com/dewarhq/dewar/test/support/registry"
)

// busyboxLayer returns a layer with a shell, the user web, and files of several owners.
func busyboxLayer(t testing.TB) string {
	return packLayer(t, `mkdir -p bin etc home/web opaque; cp "$1" bin/busybox
for name in $("$1" --list); do test -e bin/$name || ln -s busybox bin/$name; done
printf 'root:x:0:0::/:/bin/sh\nweb:x:12:34::/:/bin/sh\n' > etc/passwd
touch gone opaque/old setuid; chown 12:34 home/web setuid; chmod 700 home/web; chmod 4755 setuid; ln setuid linked`, needs.Program(t, "busybox"))
}

// pushSmallImage pushes an image of two layers, and returns its name.
func pushSmallImage(t testing.TB, user string) string {
	requireImages(t)
	r := registry.Start(t)
	r.PushLayers("small", registry.Config{User: user}, busyboxLayer(t), packLayer(t, `mkdir opaque; touch .wh.gone opaque/.wh..wh..opq opaque/new`))
	return r.Host + "/small"
}

// withVolume returns the beginning of a task file that mounts the fixture's volume at target.
func (f *fixture) withVolume(image, target string) string {
	return fmt.Sprintf("name: t\nimage: %s\nisolation: {pid: private, ipc: private, shm: private, volumes: [{source: %s/volume, target: %s}]}\n", image, f.dir, target)
}

func (f *fixture) exec(id, script string) string {
	f.t.Helper()
	return f.dewar("exec", id, "main", "--", "sh", "-ec", script)
}

// The image's user maps to the task's user on the host, and checks, exec and logs work for it.
func TestImageUser(t *testing.T) {
	image := pushSmallImage(t, "web")
	forEachMode(t, allModes, func(t *testing.T, f *fixture) {
		f.start("a", f.withVolume(image, "/data")+`processes:
  - name: main
    argv: [sh, -ec, 'touch ~/made /home/web/well; id -u >> /dev/stdout; exec httpd -f -h /etc -p 127.0.0.1:{{thermos.ports[http]}}']
    checks:
      - {name: file, role: startup, interval: 1s, timeout: 1s, max_consecutive_failures: 60, file: {path: /home/web/well, max_age: 1h}}
      - {name: tcp, interval: 1s, timeout: 1s, max_consecutive_failures: 60, tcp: {port: http}}
      - {name: exec, interval: 20s, timeout: 20s, argv: [test, -O, /home/web]}
  - name: next
    after: [{process: main, when: healthy}]
    argv: [sh, -c, 'echo $(readlink /proc/self/ns/user; readlink /proc/self/ns/ipc)']
`)
		f.checkEqual("its uid, by /dev/stdout", f.waitForOutput("a", "main"), "12")
		f.checkEqual("the namespaces of another process", f.waitForOutput("a", "next"), f.exec("a", "readlink /proc/self/ns/user; readlink /proc/self/ns/ipc"))
		f.checkEqual("owners inside", f.exec("a", "stat -c %u:%g:%a / /bin/busybox /linked ~"), "0:0:755 0:0:755 12:34:4755 12:34:700")
		f.checkEqual("the second layer", f.exec("a", "test ! -e /gone; ls /opaque"), "new")
		f.checkEqual("tail", f.dewar("tail", "a", "main"), "12")
		want := f.uid
		if f.mode == asRoot {
			want = f.firstID("a") + 12
		} else {
			f.exec("a", "touch /data/made")
			f.checkEqual("the owner in the volume", f.owner("volume/made"), want)
		}
		for _, name := range []string{"", "made", ".logs/main/0/stdout"} {
			f.checkEqual("the owner of sandbox/"+name, f.owner("tasks/a/sandbox/"+name), want)
		}
		f.dewar("kill", "a")
		f.removeAll(image)
	})
}

// Root in a task is not the host's root. Files that the task's other users write to a volume
// keep their owners in the next task, and all their other files can be removed.
func TestImageRoot(t *testing.T) {
	image := pushSmallImage(t, "")
	forEachMode(t, allModes, func(t *testing.T, f *fixture) {
		file := f.withVolume(image, "/data") + "processes: [{name: main, argv: [sh, -c, 'id -u; exec sleep 600']}]"
		var webs []int
		for _, id := range []string{"a", "b"} {
			f.start(id, file)
			f.checkEqual("its uid", f.waitForOutput(id, "main"), "0")
			f.exec(id, `for d in ~ /etc /dev/shm; do mkdir -m 700 $d/web; touch $d/web/file; chown -R web $d/web; done; touch ~/root`)
			if root := f.owner("tasks/" + id + "/sandbox/root"); root == 0 || f.uid != 0 && root != f.uid {
				t.Errorf("root is uid %d outside", root)
			}
			webs = append(webs, f.owner("tasks/"+id+"/sandbox/web"))
		}
		if shared := f.oldKernel || f.ordinary; (webs[0] == webs[1]) != shared || webs[0] < userns.Size {
			t.Errorf("web is %v in two tasks", webs)
		}
		f.checkEqual("copies of layers", len(f.glob("dewar/images/owned/*/*")), map[bool]int{true: 2}[f.oldKernel])
		f.exec("a", "mkdir -m 700 /data/web; chown web /data/web; su web -c 'echo kept > /data/web/file'")
		f.checkEqual("the volume in another task", f.exec("b", "stat -c %u /data /data/web/file; su web -c 'cat /data/web/file'"), "0 12 kept")
		for _, id := range []string{"a", "b"} {
			f.dewar("kill", id)
			f.waitUntil("its range and shared memory to be released", func() bool {
				_, rangeErr := os.Lstat(f.claimPath(id) + "/task.json")
				_, shmErr := os.Lstat(container.ShmDir(f.dir + "/tasks/" + id))
				return rangeErr != nil && shmErr != nil
			})
		}
		f.removeAll(image)
	})
}

// Checks reach a network namespace that belongs to the task's user namespace, whose root may
// bind any port there.
func TestChecksInOwnNetwork(t *testing.T) {
	image := pushSmallImage(t, "")
	forEachMode(t, []mode{forRole, asOrdinary}, func(t *testing.T, f *fixture) {
		f.start("a", "name: t\nimage: "+image+`
isolation: {network: none}
processes:
  - name: main
    argv: [sh, -c, 'echo -n ok > /etc/health; exec httpd -f -h /etc -p 127.0.0.1:81']
    checks:
      - {name: http, interval: 1s, timeout: 1s, max_consecutive_failures: 60, http: {port: 81, endpoint: /health}}
      - {name: file, interval: 1s, timeout: 1s, max_consecutive_failures: 60, file: {path: /etc/health, max_age: 1h}}
  - {name: next, after: [{process: main, when: healthy}], argv: [wget, -qO-, "http://127.0.0.1:81/health"]}
`)
		f.checkEqual("the answer to another process", f.waitForOutput("a", "next"), "ok")
	})
}

// The examples of each kind of check and of secrets pass with private users, too.
func TestExamples(t *testing.T) {
	requireImages(t)
	needs.Program(t, "python3")
	forEachMode(t, []mode{asRoot, asOrdinary}, func(t *testing.T, f *fixture) {
		f.must(os.Chmod(f.dir, 0o755))
		secrets := map[mode]string{asRoot: "/root", asOrdinary: "/nobody"}[f.mode]
		f.must(os.Mkdir(f.dir+secrets, 0o755))
		secret := f.write(secrets+"/example", "open sesame\n")
		f.must(errors.Join(os.Chmod(secret, 0o600), os.Chown(secret, f.uid, f.uid)))
		f.prefix = append(f.prefix, "env", "DEWAR_SECRETS="+f.dir)
		for _, name := range []string{"checks", "secrets"} {
			file, err := os.ReadFile("../../examples/fields/" + name + ".yaml")
			f.must(err)
			f.start(name, string(file)+"isolation: {users: private}")
			f.dewar("wait", name)
		}
	})
}

func TestEvidence(t *testing.T) {
	image := pushSmallImage(t, "")
	forEachMode(t, []mode{asRoot, asOrdinary}, func(t *testing.T, f *fixture) {
		f.start("a", "name: t\nimage: "+image+`
processes:
  - name: main
    argv: [sh, -c, 'touch /well; exec su web -c "echo up; exec sleep 987 < /etc/passwd"']
    checks:
      - {name: begun, role: startup, interval: 1s, timeout: 1s, max_consecutive_failures: 60, file: {path: /well, max_age: 1h}}
      - {name: file, interval: 1s, timeout: 1s, initial_interval: 0s, max_consecutive_failures: 0, file: {path: /well, max_age: 1h}}
  - {name: next, after: [{process: main, when: healthy}], argv: [echo, healthy]}
`)
		f.waitForOutput("a", "main")
		f.waitForOutput("a", "next")
		f.exec("a", "rm /well")
		_, _ = f.try("wait", "a") // it fails
		all := ""
		for _, path := range f.glob("tasks/a/runs/main/0/evidence/*/*") {
			all += f.read(strings.TrimPrefix(path, f.dir))
		}
		if !strings.Contains(all, "sleep 987") {
			t.Errorf("the evidence does not show the process: %s", all)
		}
	})
}

// Private users also work with the host's files and with a rootfs, with and without other
// namespaces.
func TestWithoutImage(t *testing.T) {
	requireImages(t)
	tar, err := os.ReadFile(busyboxLayer(t))
	forEachMode(t, []mode{asRoot, forRole, asOrdinary}, func(t *testing.T, f *fixture) {
		f.must(err)
		f.must(os.Chmod(f.dir, 0o755))
		f.must(os.Chmod(f.write("roots", ""), 0o600))
		rootfs := "rootfs: " + f.write("root.tar", string(tar))
		const all = "pid: private, tmp: private, ipc: private, uts: private, hostname: x, network: none, read_only: [/etc], hidden: [/home], "
		for n, more := range []string{"", all, rootfs, all + rootfs} {
			id := fmt.Sprint("t", n)
			f.start(id, "name: t\nisolation: {users: private, "+more+"}\nprocesses: [{name: main, argv: [sh, -c, 'touch ~/x && ! cat "+f.dir+"/roots && id -u']}]")
			f.dewar("wait", id)
			f.checkEqual("its uid", f.waitForOutput(id, "main"), fmt.Sprint(f.uid))
		}
	})
}

// A user that the task names keeps its number, and with users: host so does the image's.
func TestHostUsers(t *testing.T) {
	image := pushSmallImage(t, "web")
	f := newFixture(t, asRoot)
	for uid, field := range map[int]string{12: "isolation: {users: host}", 77: `user: "77:78"`} {
		id := fmt.Sprint(uid)
		f.start(id, "name: t\nimage: "+image+"\n"+field+"\nprocesses: [{name: main, argv: [sh, -ec, 'touch ~/x; id -u']}]")
		f.checkEqual("its uid inside", f.waitForOutput(id, "main"), id)
		f.checkEqual("its uid outside", f.owner("tasks/"+id+"/sandbox/x"), uid)
	}
}

func TestDoctor(t *testing.T) {
	image := pushSmallImage(t, "")
	forEachMode(t, []mode{asRoot, onOldKernel, asOrdinary}, func(t *testing.T, f *fixture) {
		f.wantOutput(map[mode]string{asRoot: "ok private users ID ranges", onOldKernel: "warn private users all tasks", asOrdinary: "ok private users newuidmap"}[f.mode], "doctor")
		if !f.ordinary {
			return
		}
		f.write("subids", "nobody:500000:1000\n")
		const lacks = "user nobody requires 65536 consecutive subordinate IDs but has 1000 in /etc/subuid"
		f.wantOutput("warn private users "+lacks, "doctor")
		f.wantOutput(lacks, "image", "pull", image)
		f.wantOutput(lacks, "run", f.write("t.yaml", "name: t\nisolation: {users: private}\nprocesses: [{name: p, argv: [id]}]"))
		f.prefix = append([]string{"unshare", "--mount", "sh", "-ec", `mount --bind /dev/null /usr/bin/newuidmap; exec "$@"`, "sh"}, f.prefix...)
		f.wantOutput("install uidmap", "doctor")
	})
}

// For what works with Docker but not here, the error suggests an alternative.
func TestAdvice(t *testing.T) {
	head := "name: t\nimage: " + pushSmallImage(t, "") + "\nprocesses:\n  - name: main\n    "
	f := newFixture(t, asOrdinary)
	f.wantOutput("FAILED", "run", "--task-id", "a", f.write("t.yaml", head+"argv: [cat, /etc/group]"))
	f.wantOutput("/etc/group is missing: the process has its own root file system", "why", "a")
	f.start("b", head+"argv: [sh, -c, 'echo up; exec sleep 600']")
	f.waitForOutput("b", "main")
	root := fixture{mode: asRoot, t: t, dir: f.dir}
	root.wantOutput("belongs to uid 65534; run the command as that user", "exec", "b", "--", "id")
}
