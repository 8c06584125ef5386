package images

import (
	"fmt"
	"io/fs"
	"os"
	"os/exec"
	"slices"
	"strings"
	"syscall"
	"testing"

	"golang.org/x/sys/unix"

	"github.com/dewarhq/dewar/test/support/needs"
	"github.com/dewarhq/dewar/test/support/registry"
)

const usersAttribute = "user.dewar.users"

// Tasks with different ID ranges write to the same storage, at its path and in the sandbox.
func TestStorageInImage(t *testing.T) {
	image := pushSmallImage(t, "web")
	forEachMode(t, []mode{asRoot, forRole, asOrdinary}, func(_ *testing.T, f *fixture) {
		const fields = "storage: [{name: data, size: 1GB, path: /var/lib/db}]\nisolation: {read_only: [/var]}"
		const script = `echo path >>/var/lib/db/log; echo sandbox >>$DEWAR_SANDBOX/data/log; echo $(stat -c %u:%a $DEWAR_STORAGE_DATA) $(wc -l <{{storage.data}}/log)`
		f.checkEqual("the first task's output", f.runScript("a", image, fields, script), "12:700 2")
		f.checkEqual("the second task's output", f.runScript("b", image, fields, script), "12:700 4")
		owner := f.uid
		if f.mode == asRoot {
			owner = 12
		}
		f.waitUntil("the tasks to be removed", func() bool {
			_, _ = f.try("gc", "--max-age", "1ms")
			return len(f.glob("tasks/[ab]*")) == 0
		})
		f.checkEqual("the owner on disk", f.owner("tasks/.storage/t/data/log"), owner)
		f.dewar("volume", "rm", "--local", "--yes", "t")
		f.checkEqual("remaining volumes", fmt.Sprint(f.glob("tasks/.storage/*")), "[]")
	})
}

// storageImages returns the prefix of the images "root", "web" and "77", which differ only in their user.
func storageImages(t *testing.T) string {
	requireImages(t)
	r, layer := registry.Start(t), busyboxLayer(t)
	for name, user := range map[string]string{"root": "", "web": "web", "77": "77:77"} {
		r.PushLayers(name, registry.Config{User: user}, layer)
	}
	return r.Host + "/"
}

// storageProcess is a process of a storageTask.
type storageProcess struct {
	image  string // one of storageImages
	script string // "" if the process does not use the volume
}

// appendRow appends a row to a private file in the volume, and prints the number of rows.
const appendRow = "cd /home/web; umask 077; mkdir -p db; echo row >>db/table && touch new && rm new && wc -l <db/table"

// writer returns a process that appends a row as the user of its image.
func writer(image string) storageProcess { return storageProcess{image: image, script: appendRow} }

// suWriter returns a process that starts as root, creates a directory, and then appends a row as web.
func suWriter() storageProcess {
	return storageProcess{image: "root", script: "mkdir -p /home/web/of-root; su web -c 'set -e; " + appendRow + "'"}
}

// idle returns a process that only adds its image, and thus a user, to the task.
func idle(image string) storageProcess { return storageProcess{image: image} }

func (p storageProcess) writes() bool { return p.script != "" }

// storageTask returns a task with a volume at a path that web owns in the images. At most one of the
// processes may write. It is named main.
func storageTask(name, images string, processes ...storageProcess) string {
	file := "name: " + name + "\ncwd: /\nstorage: [{name: data, size: 1MB, path: /home/web}]\nprocesses:\n"
	for i, p := range processes {
		process, script := "main", p.script
		if !p.writes() {
			process = fmt.Sprint("p", i)
			script = "true"
		}
		file += fmt.Sprintf("- {name: %s, image: %s, argv: [sh, -ec, %q]}\n", process, images+p.image, script)
	}
	return file
}

// Each version of a task finds the rows of the earlier ones, and the volume stays private.
func TestStorageSurvivesEdits(t *testing.T) {
	needs.FullCheck(t)
	images := storageImages(t)
	type version []storageProcess
	var unrecorded version // runs no task, but leaves the volume as release 0.5 does
	forEachMode(t, []mode{asRoot, forRole, asOrdinary}, func(_ *testing.T, f *fixture) {
		histories := map[string][]version{
			"added": {
				{writer("web")},
				{idle("root"), writer("web")},
				{idle("77"), writer("web")},
				{idle("77")},
				{idle("root")},
				{idle("77"), writer("web")},
			},
			"dropped": {
				{suWriter()},
				{idle("77"), suWriter()},
				{writer("web")},
				{idle("root"), writer("web")},
				{suWriter()},
			},
			"oldAdded": { // the remedy for a wrong choice
				{writer("web")},
				unrecorded,
				{idle("root"), idle("web")},
				{writer("web")},
				{idle("root"), writer("web")},
			},
			"returned": {
				{suWriter()},
				{idle("77")},
				{suWriter()},
			},
			"oldDropped": {
				{suWriter()},
				unrecorded,
				{writer("web")},
				{writer("web")},
			},
		}
		if f.mode != asRoot { // the files of the task's user follow the image's USER
			histories["changed"] = []version{
				{writer("root")},
				{writer("web"), idle("root")},
				{idle("root"), writer("77")},
				{writer("root")},
			}
		}
		for name, history := range histories {
			volume, rows := f.dir+"/tasks/.storage/"+name+"/data", 0
			for i, processes := range history {
				if processes == nil { // unrecorded
					_ = unix.Removexattr(volume, usersAttribute) // root's volumes have none
					continue
				}
				id := fmt.Sprint(name, i)
				f.start(id, storageTask(name, images, processes...))
				f.dewar("wait", id)
				if slices.ContainsFunc(processes, storageProcess.writes) {
					rows++
					f.checkEqual("the rows of "+id, f.waitForOutput(id, "main"), fmt.Sprint(rows))
				}
			}
			info, err := os.Stat(volume)
			f.must(err)
			f.checkEqual("the mode of "+name, info.Mode().Perm(), fs.FileMode(0o700))
		}
		if f.ordinary {
			f.wantOutput("dropped data - -", "volume", "list", "--local", "dropped")
		}
	})
}

// A private volume of 0.5 stays with a server that runs as root. If 0.6 has recorded the sidecar
// instead, the warning's remedy gives it back.
func TestStorageIsNotGivenToSidecar(t *testing.T) {
	images := storageImages(t)
	f := newFixture(t, forRole)
	file := f.write("t.yaml", fmt.Sprintf(`name: t
isolation: {capabilities: [CAP_NET_BIND_SERVICE]}
storage: [{name: data, size: 1MB, path: /srv}]
processes:
- {name: server, image: %sroot, cmdline: "umask 077; echo key >>/srv/keys && chmod 700 /srv"}
- {name: sidecar, image: %[1]s77, after: [server], cmdline: "! cat /srv/keys"}`, images))
	run := []string{"run", "--user", "nobody", file}
	volume := f.dir + "/tasks/.storage/t/data"
	f.dewar(run...)
	f.must(unix.Removexattr(volume, usersAttribute))
	if out := f.dewar(run...); strings.Contains(out, "setfattr") {
		t.Errorf("the right owner causes a warning: %s", out)
	}
	f.must(unix.Setxattr(volume, usersAttribute, []byte(`{"mapped":"77:77","owner":"77:77","users":["0:0","77:77"]}`), 0))
	f.wantOutput(`"chown -R nobody DIR" and "setfattr -x `+usersAttribute+` DIR"`, run...)
	f.must(unix.Removexattr(volume, usersAttribute))
	f.dewar(run...)
	f.checkEqual("the keys", f.read("tasks/.storage/t/data/keys"), "key key key")
}

// Without a record, files from before a user was mapped do not change the mapping, however new they are.
func TestUnrecordedStorageWithLeftovers(t *testing.T) {
	images := storageImages(t)
	f := newFixture(t, forRole)
	f.start("1", storageTask("t", images, suWriter()))
	f.dewar("wait", "1")
	volume := f.dir + "/tasks/.storage/t/data"
	leftover := f.write("tasks/.storage/t/data/leftover", "")
	f.must(os.Chown(leftover, f.owner("tasks/.storage/t/data/db"), -1))
	for _, name := range []string{".", "db", "db/table"} { // web is mapped from now on
		f.must(os.Chown(volume+"/"+name, f.uid, -1))
	}
	f.must(unix.Removexattr(volume, usersAttribute))
	f.start("2", storageTask("t", images, writer("web")))
	f.checkEqual("the rows", f.waitForOutput("2", "main"), "2")
}

// Neither a later process nor the next task undoes a chown, although web has files and owns the path.
func TestStorageKeepsChown(t *testing.T) {
	needs.FullCheck(t)
	images := storageImages(t)
	forEachMode(t, []mode{asRoot, forRole, asOrdinary}, func(_ *testing.T, f *fixture) {
		for i, step := range []struct{ script, want string }{
			{"touch of-web; chown web of-web; chown 0 .", "0"},
			{"chown 77 .", "77"},
			{"touch of-77; chown 77 . of-77", "77"},
			{"true", "77"},
		} {
			id := fmt.Sprint(i)
			f.start(id, fmt.Sprintf(`name: t
image: %sroot
storage: [{name: data, size: 1MB, path: /home/web}]
processes:
- {name: setup, cmdline: "set -e; cd /home/web; %s"}
- {name: main, after: [setup], cmdline: stat -c %%u /home/web}`, images, step.script))
			f.dewar("wait", id)
			f.checkEqual("the owner after "+step.script, f.waitForOutput(id, "main"), step.want)
		}
	})
}

// Unpacking an archive as root gives the directory to root, which must not lock out the application.
func TestStorageSeededByRoot(t *testing.T) {
	images := storageImages(t)
	forEachMode(t, []mode{asRoot, forRole, asOrdinary}, func(_ *testing.T, f *fixture) {
		f.start("t", fmt.Sprintf(`name: t
storage: [{name: data, size: 1MB, path: /home/web}]
processes:
- {name: seed, image: %sroot, cmdline: "set -e; cd /home/web; echo seed >rows; chown web rows; chown 0 ."}
- {name: main, image: %[1]sweb, after: [seed], cmdline: "cd /home/web && echo row >new && cat rows new"}`, images))
		f.dewar("wait", "t")
		f.checkEqual("the rows", f.waitForOutput("t", "main"), "seed row")
	})
}

// Starting a task again gives the directory to the first image's user, which is not a chown by the task.
func TestStorageAfterRestart(t *testing.T) {
	images := storageImages(t)
	f := newFixture(t, asRoot)
	f.start("1", storageTask("t", images, suWriter()))
	f.dewar("wait", "1")
	f.start("2", storageTask("t", images, idle("77"), suWriter()))
	f.dewar("wait", "2")
	f.dewar("start", "2")
	f.dewar("wait", "2")
	f.checkEqual("the rows", f.read("tasks/.storage/t/data/db/table"), "row row row")
}

// A new instance of a job that has gained a migration gets a volume that its application can use.
func TestNewStorageWithSecondImage(t *testing.T) {
	images := storageImages(t)
	f := newFixture(t, forRole)
	for _, id := range []string{"1", "2"} {
		f.start(id, storageTask("t", images, idle("root"), writer("web")))
		f.dewar("wait", id)
		f.checkEqual("the rows", f.waitForOutput(id, "main"), id)
	}
}

// One volume has web's files under the ID of the task's user, and the other under web's own.
func TestIncompatibleVolumes(t *testing.T) {
	images := storageImages(t)
	f := newFixture(t, forRole)
	for name, process := range map[string]storageProcess{"data": writer("web"), "other": suWriter()} {
		f.start(name, strings.Replace(storageTask("t", images, process), "name: data", "name: "+name, 1))
		f.dewar("wait", name)
	}
	both := strings.Replace(storageTask("t", images, writer("web")), "storage: [", "storage: [{name: other, size: 1MB}, ", 1)
	f.wantOutput("restore it into a new storage entry", "run", "--user", "nobody", "--task-id", "both", f.write("both.yaml", both))
	f.checkEqual("runs", len(f.glob("tasks/both/runs/*")), 0)
}

// The files of root's tasks have the image's IDs, which may belong to an unrelated account of the host.
func TestStorageIsClosedToHostUser(t *testing.T) {
	images := storageImages(t)
	f := newFixture(t, asRoot)
	f.must(os.Chmod(f.dir, 0o755))
	f.start("1", storageTask("t", images, suWriter()))
	f.dewar("wait", "1")
	const volume = "tasks/.storage/t/data"
	id := uint32(f.owner(volume))
	list := exec.Command("ls", f.dir+"/"+volume)
	list.SysProcAttr = &syscall.SysProcAttr{Credential: &syscall.Credential{Uid: id, Gid: id}}
	if out, err := list.Output(); err == nil {
		t.Errorf("user %d of the host can list the volume: %q", id, out)
	}
	// Without isolation, a process reaches the volume through the host's directories.
	f.start("2", "name: t\nstorage: [{name: data, size: 1MB}]\nprocesses: [{name: main, cmdline: touch data/new}]", "--user", "nobody")
	f.dewar("wait", "2")
}

// A one-off command sees a volume as its process does, and leaves it to the other processes as it was.
func TestStorageInOneOff(t *testing.T) {
	images := storageImages(t)
	forEachMode(t, []mode{asRoot, forRole, asOrdinary}, func(_ *testing.T, f *fixture) {
		f.start("a", storageTask("db", images, writer("web"), idle("root")))
		f.dewar("wait", "a")
		const inspect = "stat -c %u:%a /home/web /home/web/db/table; cat $DEWAR_STORAGE_DATA/db/table"
		for _, process := range []string{"main", "p1"} {
			f.checkEqual("the view of "+process, f.dewar("exec", "--new", "--storage", "db", process, "--", "sh", "-ec", inspect), "12:711 12:600 row")
		}
		f.checkEqual("the command's rows", f.dewar("exec", "--new", "--storage", "-i", "db", "main", "--", "sh", "-ec", appendRow), "2")
		f.start("b", storageTask("db", images, writer("web"), idle("root")))
		f.checkEqual("the next task's rows", f.waitForOutput("b", "main"), "3")
	})
}
