package stored

import (
	"bufio"
	"context"
	"encoding/json"
	"errors"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/dewarhq/dewar/test/support/needs"
	"github.com/dewarhq/dewar/test/support/wait"
	"github.com/dewarhq/dewar/view/taskview"
)

var _ = needs.Package{NoRace: true}

// Paths on a host.
const (
	stateDir  = "/var/lib/dewar"
	taskRoot  = stateDir + "/tasks"
	agentDir  = stateDir + "/cluster/agent1"
	settings  = "/etc/dewar/executor.yaml"
	busyboxAt = "/run/busybox"
)

const commandTimeout = 2 * time.Minute

// bootScript is the init of a host. Its arguments are the programs, a directory for the disk, and busybox.
const bootScript = `
mount --make-rprivate /
mount -t proc proc /proc
mount -t tmpfs -o mode=755 tmpfs /run
cp "$2" ` + busyboxAt + `
cat /proc/sys/kernel/random/uuid >/run/boot_id
mount --bind /run/boot_id /proc/sys/kernel/random/boot_id
mkdir /run/proc
mount -t proc proc /run/proc # a user namespace can mount proc only if one has no file covered
echo host1 >/proc/sys/kernel/hostname

cd "$1"
umask 022
mkdir -p etc/dewar lib/dewar
echo 'root:x:0:0::/root:/bin/sh
app:x:47201:47201::/:/bin/sh' >etc/passwd
echo 'root:x:0:
app:x:47201:' >etc/group
echo '127.0.0.1 localhost host1' >etc/hosts
mount --bind "$0" /opt
mount --bind etc /etc
mount --bind lib /var/lib

echo booted
cat # until the test exits; meanwhile, the shell reaps orphans
exit
`

// host is a set of namespaces with its own processes, boot ID, /etc and /var/lib. Dewar is installed in /opt.
type host struct {
	t    *testing.T
	init *exec.Cmd
	disk string // has the directories etc and lib
}

// boot starts a host with the programs in bin.
func boot(t *testing.T, bin string) *host {
	t.Helper()
	needs.Root(t)
	needs.Program(t, "nsenter")
	h := &host{t: t, disk: t.TempDir()}
	h.init = exec.Command("sh", "-ec", bootScript, bin, h.disk, needs.Program(t, "busybox"))
	h.init.SysProcAttr = &syscall.SysProcAttr{Cloneflags: syscall.CLONE_NEWNS | syscall.CLONE_NEWPID | syscall.CLONE_NEWUTS}
	h.init.Stderr = t.Output()
	_, err := h.init.StdinPipe()
	h.must(err)
	stdout, err := h.init.StdoutPipe()
	h.must(err)
	if err := h.init.Start(); err != nil {
		t.Skip(needs.Prefix + "namespaces: " + err.Error())
	}
	t.Cleanup(h.cutPower)
	_, err = bufio.NewReader(stdout).ReadString('\n')
	h.must(err)
	return h
}

// cutPower kills all processes of the host. It may be repeated.
func (h *host) cutPower() {
	_ = h.init.Process.Kill()
	_ = h.init.Wait() // returns when all of them are gone
}

func (h *host) must(err error) {
	h.t.Helper()
	if err != nil {
		h.t.Fatal(err)
	}
}

// path returns the path under which the test reaches a file of the running host.
func (h *host) path(name string) string {
	return filepath.Join("/proc", strconv.Itoa(h.init.Process.Pid), "root", name)
}

// write creates or overwrites a file, and returns its name.
func (h *host) write(name, text string) string {
	h.t.Helper()
	h.must(os.WriteFile(h.path(name), []byte(text), 0o644))
	return name
}

// command returns a command of dewar.
func (h *host) command(args ...string) *exec.Cmd { return h.program("/opt/dewar", args...) }

func (h *host) program(name string, args ...string) *exec.Cmd {
	ctx, cancel := context.WithTimeout(context.Background(), commandTimeout)
	h.t.Cleanup(cancel)
	enter := []string{"--target", strconv.Itoa(h.init.Process.Pid), "--mount", "--pid", "--uts", name}
	cmd := exec.CommandContext(ctx, "nsenter", slices.Concat(enter, args)...)
	cmd.Env = []string{"PATH=/opt:/usr/bin:/bin", "HOME=/", "DEWAR_MESOS_ROOT=" + agentDir}
	return cmd
}

// output runs a command that must succeed, and returns its standard output.
func (h *host) output(cmd *exec.Cmd) string {
	h.t.Helper()
	out, err := cmd.Output()
	if exit, ok := errors.AsType[*exec.ExitError](err); ok {
		h.t.Fatalf("%s: %v\n%s%s", cmd, err, out, exit.Stderr)
	}
	h.must(err)
	return string(out)
}

func (h *host) dewar(args ...string) string {
	h.t.Helper()
	return h.output(h.command(args...))
}

func (h *host) status(task string) (s taskview.Status) {
	h.t.Helper()
	h.must(json.Unmarshal([]byte(h.dewar("status", "--json", task)), &s))
	return s
}

// waitForFile waits until exactly one file matches a pattern, and has the given content.
func (h *host) waitForFile(pattern, want string) {
	h.t.Helper()
	var got []byte
	hasContent := func() bool {
		if paths, _ := filepath.Glob(h.path(pattern)); len(paths) == 1 {
			got, _ = os.ReadFile(paths[0])
		}
		return string(got) == want
	}
	if !wait.Poll(wait.DefaultTimeout, hasContent) {
		why, _ := h.command("why").CombinedOutput()
		h.t.Fatalf("%s has %q, want %q\n%s", pattern, got, want, why)
	}
}

// waitForOutput waits until a run of a standalone task, such as "web/0", has printed exactly these lines.
func (h *host) waitForOutput(id, run string, lines ...string) {
	h.t.Helper()
	h.waitForFile(filepath.Join(taskRoot, id, "sandbox/.logs", run, "stdout"), strings.Join(lines, "\n")+"\n")
}
