package images

import (
	"errors"
	"fmt"
	"os"
	"strings"
	"testing"

	"github.com/dewarhq/dewar/sandbox/container"
	"github.com/dewarhq/dewar/sandbox/userns"
	"github.com/dewarhq/dewar/test/needs"
	"github.com/dewarhq/dewar/test/registry"
)

// busybox returns a layer with a shell, the user web, and files of several owners.
func busybox(t testing.TB) string {
	return pack(t, `mkdir -p bin etc home/web opaque; cp "$1" bin/busybox
for name in $("$1" --list); do test -e bin/$name || ln -s busybox bin/$name; done
printf 'root:x:0:0::/:/bin/sh\nweb:x:12:34::/:/bin/sh\n' > etc/passwd
touch gone opaque/old setuid; chown 12:34 home/web setuid; chmod 700 home/web; chmod 4755 setuid; ln setuid linked`, needs.Program(t, "busybox"))
}

// small pushes an image of two layers, and returns its name.
func small(t testing.TB, user string) string {
	needed(t)
	r := registry.Start(t)
	r.PushLayers("small", registry.Config{User: user}, busybox(t), pack(t, `mkdir opaque; touch .wh.gone opaque/.wh..wh..opq opaque/new`))
	return r.Host + "/small"
}

// withVolume returns the beginning of a task file whose image has the home's volume at a path.
func (h *home) withVolume(image, target string) string {
	return fmt.Sprintf("name: t\nimage: %s\nisolation: {pid: private, ipc: private, shm: private, volumes: [{source: %s/volume, target: %s}]}\n", image, h.dir, target)
}

func (h *home) exec(id, script string) string {
	h.t.Helper()
	return h.dewar("exec", id, "main", "--", "sh", "-ec", script)
}

// The image's user is the task's user outside, and all that works beside a process works for it.
func TestUserOfTheImage(t *testing.T) {
	image := small(t, "web")
	each(t, allWays, func(t *testing.T, h *home) {
		h.start("a", h.withVolume(image, "/data")+`processes:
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
		h.same("its uid, by /dev/stdout", h.printed("a", "main"), "12")
		h.same("the namespaces of another process", h.printed("a", "next"), h.exec("a", "readlink /proc/self/ns/user; readlink /proc/self/ns/ipc"))
		h.same("owners inside", h.exec("a", "stat -c %u:%g:%a / /bin/busybox /linked ~"), "0:0:755 0:0:755 12:34:4755 12:34:700")
		h.same("the second layer", h.exec("a", "test ! -e /gone; ls /opaque"), "new")
		h.same("tail", h.dewar("tail", "a", "main"), "12")
		want := h.uid
		if h.way == asRoot {
			want = h.firstID("a") + 12
		} else {
			h.exec("a", "touch /data/made")
			h.same("the owner in the volume", h.owner("volume/made"), want)
		}
		for _, name := range []string{"", "made", ".logs/main/0/stdout"} {
			h.same("the owner of sandbox/"+name, h.owner("tasks/a/sandbox/"+name), want)
		}
		h.dewar("kill", "a")
		h.clear(image)
	})
}

// Root in a task is not the machine's; what its other users write into a volume is theirs in the next
// task, too; and all else of them can be removed.
func TestRootOfTheImage(t *testing.T) {
	image := small(t, "")
	each(t, allWays, func(t *testing.T, h *home) {
		file := h.withVolume(image, "/data") + "processes: [{name: main, argv: [sh, -c, 'id -u; exec sleep 600']}]"
		var webs []int
		for _, id := range []string{"a", "b"} {
			h.start(id, file)
			h.same("its uid", h.printed(id, "main"), "0")
			h.exec(id, `for d in ~ /etc /dev/shm; do mkdir -m 700 $d/web; touch $d/web/file; chown -R web $d/web; done; touch ~/root`)
			if root := h.owner("tasks/" + id + "/sandbox/root"); root == 0 || h.uid != 0 && root != h.uid {
				t.Errorf("root is uid %d outside", root)
			}
			webs = append(webs, h.owner("tasks/"+id+"/sandbox/web"))
		}
		if shared := h.old || h.ordinary; (webs[0] == webs[1]) != shared || webs[0] < userns.Size {
			t.Errorf("web is %v in two tasks", webs)
		}
		h.same("copies of layers", len(h.glob("dewar/images/owned/*/*")), map[bool]int{true: 2}[h.old])
		h.exec("a", "mkdir -m 700 /data/web; chown web /data/web; su web -c 'echo kept > /data/web/file'")
		h.same("the volume in another task", h.exec("b", "stat -c %u /data /data/web/file; su web -c 'cat /data/web/file'"), "0 12 kept")
		for _, id := range []string{"a", "b"} {
			h.dewar("kill", id)
			h.until("its range and shared memory are released", func() bool {
				_, errRange := os.Lstat(h.claim(id) + "/task.json")
				_, errShm := os.Lstat(container.ShmDir(h.dir + "/tasks/" + id))
				return errRange != nil && errShm != nil
			})
		}
		h.clear(image)
	})
}

// Checks reach a network that belongs to the task's users, and its root may use any port there.
func TestChecksInOwnNetwork(t *testing.T) {
	image := small(t, "")
	each(t, []way{forRole, asOrdinary}, func(t *testing.T, h *home) {
		h.start("a", "name: t\nimage: "+image+`
isolation: {network: none}
processes:
  - name: main
    argv: [sh, -c, 'echo -n ok > /etc/health; exec httpd -f -h /etc -p 127.0.0.1:81']
    checks:
      - {name: http, interval: 1s, timeout: 1s, max_consecutive_failures: 60, http: {port: 81, endpoint: /health}}
      - {name: file, interval: 1s, timeout: 1s, max_consecutive_failures: 60, file: {path: /etc/health, max_age: 1h}}
  - {name: next, after: [{process: main, when: healthy}], argv: [wget, -qO-, "http://127.0.0.1:81/health"]}
`)
		h.same("the answer to another process", h.printed("a", "next"), "ok")
	})
}

// The examples of each kind of check and of secrets pass with private users, too.
func TestExamples(t *testing.T) {
	needed(t)
	needs.Program(t, "python3")
	each(t, []way{asRoot, asOrdinary}, func(t *testing.T, h *home) {
		h.must(os.Chmod(h.dir, 0o755))
		secrets := map[way]string{asRoot: "/root", asOrdinary: "/nobody"}[h.way]
		h.must(os.Mkdir(h.dir+secrets, 0o755))
		secret := h.write(secrets+"/example", "open sesame\n")
		h.must(errors.Join(os.Chmod(secret, 0o600), os.Chown(secret, h.uid, h.uid)))
		h.prefix = append(h.prefix, "env", "DEWAR_SECRETS="+h.dir)
		for _, name := range []string{"checks", "secrets"} {
			file, err := os.ReadFile("../../examples/fields/" + name + ".yaml")
			h.must(err)
			h.start(name, string(file)+"isolation: {users: private}")
			h.dewar("wait", name)
		}
	})
}

func TestEvidence(t *testing.T) {
	image := small(t, "")
	each(t, []way{asRoot, asOrdinary}, func(t *testing.T, h *home) {
		h.start("a", "name: t\nimage: "+image+`
processes:
  - name: main
    argv: [sh, -c, 'touch /well; exec su web -c "echo up; exec sleep 987 < /etc/passwd"']
    checks:
      - {name: begun, role: startup, interval: 1s, timeout: 1s, max_consecutive_failures: 60, file: {path: /well, max_age: 1h}}
      - {name: file, interval: 1s, timeout: 1s, initial_interval: 0s, max_consecutive_failures: 0, file: {path: /well, max_age: 1h}}
  - {name: next, after: [{process: main, when: healthy}], argv: [echo, healthy]}
`)
		h.printed("a", "main")
		h.printed("a", "next")
		h.exec("a", "rm /well")
		_, _ = h.try("wait", "a") // it fails
		all := ""
		for _, path := range h.glob("tasks/a/runs/main/0/evidence/*/*") {
			all += h.read(strings.TrimPrefix(path, h.dir))
		}
		if !strings.Contains(all, "sleep 987") {
			t.Errorf("the evidence does not show the process: %s", all)
		}
	})
}

// Private users also work with the machine's files and with a rootfs, with and without other namespaces.
func TestWithoutImage(t *testing.T) {
	needed(t)
	tar, err := os.ReadFile(busybox(t))
	each(t, []way{asRoot, forRole, asOrdinary}, func(t *testing.T, h *home) {
		h.must(err)
		h.must(os.Chmod(h.dir, 0o755))
		h.must(os.Chmod(h.write("roots", ""), 0o600))
		rootfs := "rootfs: " + h.write("root.tar", string(tar))
		const all = "pid: private, tmp: private, ipc: private, uts: private, hostname: x, network: none, read_only: [/etc], hidden: [/home], "
		for n, more := range []string{"", all, rootfs, all + rootfs} {
			id := fmt.Sprint("t", n)
			h.start(id, "name: t\nisolation: {users: private, "+more+"}\nprocesses: [{name: main, argv: [sh, -c, 'touch ~/x && ! cat "+h.dir+"/roots && id -u']}]")
			h.dewar("wait", id)
			h.same("its uid", h.printed(id, "main"), fmt.Sprint(h.uid))
		}
	})
}

// A user that the task names keeps its number, and with users: host so does the image's.
func TestUsersOfTheMachine(t *testing.T) {
	image := small(t, "web")
	h := newHome(t, asRoot)
	for uid, field := range map[int]string{12: "isolation: {users: host}", 77: `user: "77:78"`} {
		id := fmt.Sprint(uid)
		h.start(id, "name: t\nimage: "+image+"\n"+field+"\nprocesses: [{name: main, argv: [sh, -ec, 'touch ~/x; id -u']}]")
		h.same("its uid inside", h.printed(id, "main"), id)
		h.same("its uid outside", h.owner("tasks/"+id+"/sandbox/x"), uid)
	}
}

func TestDoctor(t *testing.T) {
	image := small(t, "")
	each(t, []way{asRoot, onOld, asOrdinary}, func(t *testing.T, h *home) {
		h.says(map[way]string{asRoot: "ok private users a range", onOld: "warn private users all tasks", asOrdinary: "ok private users newuidmap"}[h.way], "doctor")
		if !h.ordinary {
			return
		}
		h.write("subids", "nobody:500000:1000\n")
		const lacks = "user nobody needs 65536 subordinate ids in a row, and has 1000 in /etc/subuid"
		h.says("warn private users "+lacks, "doctor")
		h.says(lacks, "image", "pull", image)
		h.says(lacks, "run", h.write("t.yaml", "name: t\nisolation: {users: private}\nprocesses: [{name: p, argv: [id]}]"))
		h.prefix = append([]string{"unshare", "--mount", "sh", "-ec", `mount --bind /dev/null /usr/bin/newuidmap; exec "$@"`, "sh"}, h.prefix...)
		h.says("install uidmap", "doctor")
	})
}

// What works with Docker and not here is answered with what to do instead.
func TestAdvice(t *testing.T) {
	head := "name: t\nimage: " + small(t, "") + "\nprocesses:\n  - name: main\n    "
	h := newHome(t, asOrdinary)
	h.says("write argv: [sh, -c", "run", h.write("t.yaml", head+"cmdline: id"))
	h.says("FAILED", "run", "--task-id", "a", h.write("t.yaml", head+"argv: [cat, /etc/group]"))
	h.says("/etc/group is missing: of the machine's files", "why", "a")
	h.start("b", head+"argv: [sh, -c, 'echo up; exec sleep 600']")
	h.printed("b", "main")
	root := home{way: asRoot, t: t, dir: h.dir}
	root.says("belongs to uid 65534: run dewar exec as that user", "exec", "b", "--", "id")
}
