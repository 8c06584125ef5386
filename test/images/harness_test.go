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
	"github.com/dewarhq/dewar/test/needs"
	"github.com/dewarhq/dewar/test/programs"
)

func TestMain(m *testing.M) { os.Exit(programs.Main(m)) }

const nobody = 65534

// way is a way to start tasks.
type way struct {
	name     string
	uid      int  // of the task's user
	ordinary bool // that user starts them, not root
	old      bool // the kernel calls itself 2.6
}

var (
	asRoot     = way{name: "root"}
	forRole    = way{name: "role", uid: nobody}
	onOld      = way{name: "old", uid: nobody, old: true}
	asOrdinary = way{name: "ordinary", uid: nobody, ordinary: true}
	allWays    = []way{asRoot, forRole, onOld, asOrdinary}
)

// home is a directory with tasks, images and a volume, and a command line for it.
type home struct {
	way
	t      testing.TB
	dir    string
	prefix []string
}

func each(t *testing.T, ways []way, test func(*testing.T, *home)) {
	for _, w := range ways {
		t.Run(w.name, func(t *testing.T) {
			t.Parallel()
			test(t, newHome(t, w))
		})
	}
}

func needed(t testing.TB) {
	needs.Root(t)
	needs.Time(t)
	needs.File(t, programs.Path(t, "dewar-container"))
}

func newHome(t testing.TB, w way) *home {
	dir, err := os.MkdirTemp("", "dewar-images-")
	h := &home{way: w, t: t, dir: dir}
	h.must(err)
	t.Cleanup(func() { h.must(os.RemoveAll(dir)) })
	h.must(os.Mkdir(dir+"/volume", 0o755))
	h.must(os.Chown(dir+"/volume", w.uid, w.uid))
	if w.old {
		h.prefix = []string{needs.Program(t, "setarch"), "--uname-2.6"}
	}
	if w.ordinary {
		needs.Program(t, "newuidmap")
		h.must(os.Chown(dir, w.uid, w.uid))
		const script = `mount --bind "$0" /etc/subuid; mount --bind "$0" /etc/subgid; exec setpriv --reuid 65534 --regid 65534 --clear-groups "$@"`
		h.prefix = []string{"unshare", "--mount", "sh", "-ec", script, h.write("subids", "nobody:500000:65536\n")}
	}
	return h
}

func (h *home) must(err error) {
	h.t.Helper()
	if err != nil {
		h.t.Fatal(err)
	}
}

func (h *home) write(name, text string) string {
	path := filepath.Join(h.dir, name)
	h.must(os.WriteFile(path, []byte(text), 0o644))
	return path
}

// read returns the words in a file, or "" if there is none.
func (h *home) read(name string) string {
	data, _ := os.ReadFile(filepath.Join(h.dir, name))
	return words(data)
}

func words(data []byte) string { return strings.Join(strings.Fields(string(data)), " ") }

func (h *home) glob(pattern string) []string {
	found, err := filepath.Glob(filepath.Join(h.dir, pattern))
	h.must(err)
	return found
}

func (h *home) owner(name string) int {
	h.t.Helper()
	info, err := os.Lstat(filepath.Join(h.dir, name))
	h.must(err)
	return safefile.Owner(info)
}

// try runs dewar, and returns the words that it printed.
func (h *home) try(args ...string) (string, error) {
	argv := slices.Concat(h.prefix, []string{programs.Path(h.t, "dewar")}, args)
	cmd := exec.Command(argv[0], argv[1:]...)
	cmd.Dir = h.dir
	cmd.Env = []string{"PATH=/usr/bin:/bin", "HOME=" + h.dir, "DEWAR_ROOT=" + h.dir + "/tasks", "XDG_STATE_HOME=" + h.dir, "DEWAR_MESOS_ROOT=" + h.dir + "/mesos"}
	if !h.ordinary {
		cmd.Env = append(cmd.Env, "DEWAR_IMAGES="+h.dir+"/dewar/images")
	}
	out, err := cmd.CombinedOutput()
	return words(out), err
}

func (h *home) dewar(args ...string) string {
	h.t.Helper()
	out, err := h.try(args...)
	if err != nil {
		h.t.Fatalf("dewar %s: %v\n%s", strings.Join(args, " "), err, out)
	}
	return out
}

// start starts a task, which ends with the test at the latest.
func (h *home) start(id, file string, flags ...string) {
	h.t.Helper()
	if h.uid != 0 && !h.ordinary {
		flags = append(flags, "--user", fmt.Sprint(h.uid))
	}
	h.t.Cleanup(func() {
		if h.t.Failed() {
			why, _ := h.try("why", id)
			h.t.Log(why)
		}
		_, _ = h.try("kill", id) // it may be over
	})
	h.dewar(append([]string{"run", "--detach", "--task-id", id, h.write(id+".yaml", file)}, flags...)...)
}

// until polls for something that sends no notification.
func (h *home) until(what string, is func() bool) {
	h.t.Helper()
	for end := time.Now().Add(patience); !is(); time.Sleep(10 * time.Millisecond) {
		if time.Now().After(end) {
			h.t.Fatalf("it is still not so that %s", what)
		}
	}
}

const patience = 3 * time.Minute

// printed waits for output of the first run of a process.
func (h *home) printed(id, process string) string {
	h.t.Helper()
	log := "tasks/" + id + "/sandbox/.logs/" + process + "/0/stdout"
	h.until(process+" has printed", func() bool { return h.read(log) != "" })
	return h.read(log)
}

func (h *home) same(what string, got, want any) {
	h.t.Helper()
	if got != want {
		h.t.Errorf("%s: %v, want %v", what, got, want)
	}
}

// clear removes all tasks, which are over, and an image, and checks that nothing is left.
func (h *home) clear(image string) {
	h.t.Helper()
	h.until("all tasks are removed", func() bool { // their shims may still be exiting
		_, _ = h.try("gc", "--age", "1ms")
		return len(h.glob("tasks/*/*")) == 0
	})
	_, _ = h.try("image", "rm", image) // gc may have removed it
	h.same("left of the image", fmt.Sprint(h.glob("dewar/images/*/*")), "[]")
}

// pack returns a tar of what a script makes in an empty directory.
func pack(t testing.TB, script string, args ...string) string {
	t.Helper()
	cmd := exec.Command("sh", append([]string{"-ec", "umask 022; mkdir root; cd root\n" + script + "\ntar --xattrs --numeric-owner -cf ../layer.tar .", "sh"}, args...)...)
	cmd.Dir = t.TempDir()
	if said, err := cmd.CombinedOutput(); err != nil {
		t.Fatalf("pack a layer: %v\n%s", err, said)
	}
	return cmd.Dir + "/layer.tar"
}
