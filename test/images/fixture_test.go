package images

import (
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/dewarhq/dewar/internal/safefile"
	"github.com/dewarhq/dewar/test/support/needs"
	"github.com/dewarhq/dewar/test/support/programs"
	"github.com/dewarhq/dewar/test/support/wait"
)

const nobody = 65534

// mode is a way to start tasks.
type mode struct {
	name      string
	uid       int  // of the task's user
	ordinary  bool // that user starts them, instead of root
	oldKernel bool // the kernel reports version 2.6
}

var (
	asRoot      = mode{name: "root"}
	forRole     = mode{name: "role", uid: nobody}
	onOldKernel = mode{name: "old", uid: nobody, oldKernel: true}
	asOrdinary  = mode{name: "ordinary", uid: nobody, ordinary: true}
	allModes    = []mode{asRoot, forRole, onOldKernel, asOrdinary}
)

// fixture is a directory with tasks, images and a volume, and runs dewar on it.
type fixture struct {
	mode
	t      testing.TB
	dir    string
	prefix []string
}

func forEachMode(t *testing.T, modes []mode, test func(*testing.T, *fixture)) {
	for _, w := range modes {
		t.Run(w.name, func(t *testing.T) {
			t.Parallel()
			test(t, newFixture(t, w))
		})
	}
}

func requireImages(t testing.TB) {
	needs.Root(t)
	needs.Time(t)
	programs.Container(t)
}

func newFixture(t testing.TB, w mode) *fixture {
	dir, err := os.MkdirTemp("", "dewar-images-")
	f := &fixture{mode: w, t: t, dir: dir}
	f.must(err)
	t.Cleanup(func() { f.must(os.RemoveAll(dir)) })
	f.must(os.Mkdir(dir+"/volume", 0o755))
	f.must(os.Chown(dir+"/volume", w.uid, w.uid))
	if w.oldKernel {
		f.prefix = []string{needs.Program(t, "setarch"), "--uname-2.6"}
	}
	if w.ordinary {
		needs.Program(t, "newuidmap")
		f.must(os.Chown(dir, w.uid, w.uid))
		const script = `mount --bind "$0" /etc/subuid; mount --bind "$0" /etc/subgid; exec setpriv --reuid 65534 --regid 65534 --clear-groups "$@"`
		f.prefix = []string{"unshare", "--mount", "sh", "-ec", script, f.write("subids", "nobody:500000:65536\n")}
	}
	return f
}

func (f *fixture) must(err error) {
	f.t.Helper()
	if err != nil {
		f.t.Fatal(err)
	}
}

func (f *fixture) write(name, text string) string {
	path := filepath.Join(f.dir, name)
	f.must(os.WriteFile(path, []byte(text), 0o644))
	return path
}

// read returns a file's contents with whitespace collapsed, or "" if it does not exist.
func (f *fixture) read(name string) string {
	data, _ := os.ReadFile(filepath.Join(f.dir, name))
	return collapseSpace(data)
}

func collapseSpace(data []byte) string { return strings.Join(strings.Fields(string(data)), " ") }

func (f *fixture) glob(pattern string) []string {
	found, err := filepath.Glob(filepath.Join(f.dir, pattern))
	f.must(err)
	return found
}

func (f *fixture) owner(name string) int {
	f.t.Helper()
	info, err := os.Lstat(filepath.Join(f.dir, name))
	f.must(err)
	return safefile.Owner(info)
}

// try runs dewar and returns its output with whitespace collapsed.
func (f *fixture) try(args ...string) (string, error) {
	return f.tryProgram(programs.Path(f.t, "dewar"), args...)
}

// tryProgram is like try for any program.
func (f *fixture) tryProgram(program string, args ...string) (string, error) {
	argv := slices.Concat(f.prefix, []string{program}, args)
	cmd := exec.Command(argv[0], argv[1:]...)
	cmd.Dir = f.dir
	cmd.Env = []string{"PATH=/usr/bin:/bin", "HOME=" + f.dir, "DEWAR_ROOT=" + f.dir + "/tasks", "XDG_STATE_HOME=" + f.dir, "DEWAR_MESOS_ROOT=" + f.dir + "/mesos"}
	if !f.ordinary {
		cmd.Env = append(cmd.Env, "DEWAR_IMAGES="+f.dir+"/dewar/images")
	}
	out, err := cmd.CombinedOutput()
	return collapseSpace(out), err
}

func (f *fixture) dewar(args ...string) string {
	f.t.Helper()
	out, err := f.try(args...)
	if err != nil {
		f.t.Fatalf("dewar %s: %v\n%s", strings.Join(args, " "), err, out)
	}
	return out
}

// start starts a task, which is killed when the test finishes.
func (f *fixture) start(id, file string, flags ...string) {
	f.t.Helper()
	if f.uid != 0 && !f.ordinary {
		flags = append(flags, "--user", fmt.Sprint(f.uid))
	}
	f.t.Cleanup(func() {
		if f.t.Failed() {
			why, _ := f.try("why", id)
			f.t.Log(why)
		}
		if _, err := f.try("kill", id); err == nil { // it may have been removed
			_, _ = f.try("wait", id) // if it had already finished, its supervisor may still be cleaning up
		}
	})
	f.dewar(append([]string{"run", "--detach", "--task-id", id, f.write(id+".yaml", file)}, flags...)...)
}

func (f *fixture) waitUntil(what string, cond func() bool) {
	f.t.Helper()
	wait.UntilWithin(f.t, waitTimeout, what, cond)
}

const waitTimeout = 3 * time.Minute

// waitForOutput waits for the output of a process's first run.
func (f *fixture) waitForOutput(id, process string) string {
	f.t.Helper()
	log := "tasks/" + id + "/sandbox/.logs/" + process + "/0/stdout"
	f.waitUntil(process+" to print", func() bool { return f.read(log) != "" })
	return f.read(log)
}

func (f *fixture) checkEqual(what string, got, want any) {
	f.t.Helper()
	if got != want {
		f.t.Errorf("%s: got %v, want %v", what, got, want)
	}
}

// removeAll removes all tasks, which must have finished, and an image, and checks that nothing
// is left.
func (f *fixture) removeAll(image string) {
	f.t.Helper()
	f.waitUntil("all tasks to be removed", func() bool { // their shims may still be exiting
		_, _ = f.try("gc", "--max-age", "1ms")
		return len(f.glob("tasks/*/*")) == 0
	})
	_, _ = f.try("image", "rm", image) // gc may have removed it
	f.checkEqual("remaining image files", fmt.Sprint(f.glob("dewar/images/*/*")), "[]")
}

// packLayer returns a tar file of what a script creates in an empty directory.
func packLayer(t testing.TB, script string, args ...string) string {
	t.Helper()
	cmd := exec.Command("sh", append([]string{"-ec", "umask 022; mkdir root; cd root\n" + script + "\ntar --xattrs --numeric-owner -cf ../layer.tar .", "sh"}, args...)...)
	cmd.Dir = t.TempDir()
	if out, err := cmd.CombinedOutput(); err != nil {
		t.Fatalf("pack a layer: %v\n%s", err, out)
	}
	return cmd.Dir + "/layer.tar"
}
