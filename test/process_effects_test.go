package test

import (
	"fmt"
	"net"
	"os"
	"os/exec"
	"path/filepath"
	"strconv"
	"strings"
	"testing"

	"golang.org/x/sys/unix"

	"github.com/dewarhq/dewar/test/support/needs"
	"github.com/dewarhq/dewar/test/support/programs"
)

// effect is a setting, and what happens to a probe of testdata/probes.py with and without it.
type effect struct {
	setting       string // entries of a YAML map; empty if an earlier one has this effect too
	probe         string
	with, without string
}

// checkEffects runs all probes in a task with all settings, and in one with none. with and without
// are fields of those tasks; the settings replace the %s in with. If without is empty, that task is
// omitted.
func checkEffects(t *testing.T, with, without string, effects []effect) {
	needs.Program(t, "/usr/bin/python3")
	source, err := filepath.Abs("testdata/probes.py")
	must(t, err)
	var settings, probes []string
	var wantWith, wantWithout string
	for _, e := range effects {
		if e.setting != "" {
			settings = append(settings, e.setting)
		}
		probes = append(probes, strconv.Quote(e.probe))
		wantWith += e.probe + ": " + e.with + "\n"
		wantWithout += e.probe + ": " + e.without + "\n"
	}
	with = fmt.Sprintf(with, strings.Join(settings, ", "))
	for fields, want := range map[string]string{with: wantWith, without: wantWithout} {
		if fields == "" {
			continue
		}
		f := newSharedFixture(t)
		f.dewar(0, "run", "--task-id", "t", f.writeTask(`{%s, files: [{path: probes.py, source: %q, template: false}],
			processes: [{name: p, argv: [/usr/bin/python3, -IS, probes.py, %s]}]}`, fields, source, strings.Join(probes, ", ")))
		checkEqual(t, "with "+fields+f.read("t", ".logs/p/0/stderr"), want, f.read("t", ".logs/p/0/stdout"))
	}
}

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

// newSharedFixture returns a fixture whose tasks may run as any user.
func newSharedFixture(t *testing.T) *fixture {
	f := newFixture(t)
	f.root = filepath.Join(sharedDir(t, ""), "tasks")
	return f
}

// sharedDir returns a temporary directory in parent that all users can read.
func sharedDir(t *testing.T, parent string) string {
	dir, err := os.MkdirTemp(parent, "dewar-effects-")
	must(t, err)
	t.Cleanup(func() { must(t, os.RemoveAll(dir)) })
	must(t, os.Chmod(dir, 0o755))
	return dir
}

// hostFile creates an empty file of root's in a new directory in parent.
func hostFile(t *testing.T, parent string, mode os.FileMode) string {
	path := filepath.Join(sharedDir(t, parent), "file")
	must(t, os.WriteFile(path, nil, mode))
	must(t, os.Chmod(path, mode))
	return path
}

// writeTask writes a task file and returns its path.
func (f *fixture) writeTask(format string, args ...any) string {
	path := filepath.Join(f.t.TempDir(), "task.yaml")
	must(f.t, os.WriteFile(path, []byte(strings.ReplaceAll(fmt.Sprintf(format, args...), "\t", " ")), 0o644))
	return path
}

// rlimitUser has no other processes, which would count toward nproc, msgqueue and sigpending.
const rlimitUser = "user: daemon"

// The shim sets the rlimits of a plain process, and dewar-container those of an isolated one.
func TestRlimitEffects(t *testing.T) {
	needs.Root(t)
	programs.Container(t)
	effects := []effect{
		{"nofile: 64", "open_100_files", "EMFILE", "ok"},
		{"fsize: 1MB", "write_2mb", "EFBIG", "ok"},
		{"as: 256MB", "map_512mb_shared", "ENOMEM", "ok"},
		{"data: 64MB", "map_128mb_private", "ENOMEM", "ok"},
		{"stack: 1MB", "use_2mb_of_stack", "SIGSEGV", "ok"},
		{"memlock: 16KB", "lock_48kb", "ENOMEM", "ok"},
		{"msgqueue: 1000", "create_message_queue", "EMFILE", "ok"},
		{"sigpending: 20", "queue_50_signals", "EAGAIN", "ok"},
		{"nproc: 50", "start_threads=100", "EAGAIN", "ok"},
	}
	if !strings.ContainsAny(text(t, "/proc/sys/kernel/core_pattern"), "|/@") { // otherwise the host collects them
		effects = append(effects, effect{"core: 64KB", "crash", "core file", "no core file"})
	}
	checkEffects(t, rlimitUser+", rlimits: {%s}", rlimitUser, effects)
	checkEffects(t, rlimitUser+", isolation: {pid: private}, rlimits: {%s}", "", effects)
}

// These rlimits grant priorities that a process does not have by default.
func TestPriorityRlimitEffects(t *testing.T) {
	needs.Repeat(t, needs.InV1Guest|needs.InV2Guest|needs.InOtherGuests)
	needs.Root(t)
	if exec.Command("bash", "-c", "ulimit -e 0 && ulimit -e 25").Run() != nil {
		t.Skip(needs.ReasonKernel + "CAP_SYS_RESOURCE for root")
	}
	if exists("/sys/fs/cgroup/cpu/cpu.rt_runtime_us") {
		t.Skip(needs.ReasonKernel + "no real-time budgets for cgroups")
	}
	checkEffects(t, rlimitUser+", rlimits: {%s}", rlimitUser, []effect{
		{"nice: 25", "raise_priority", "ok", "EPERM"},
		{"rtprio: 1", "become_real_time", "ok", "EPERM"},
		{"rttime: 200000", "spin_in_real_time", "SIGKILL", "EPERM"},
	})
}

func TestCredentialEffects(t *testing.T) {
	needs.Root(t)
	const daemonUID, sysGID = 1, 3 // as on Debian
	ownerOnly := hostFile(t, "/var/tmp", 0o600)
	must(t, os.Chown(ownerOnly, daemonUID, 0))
	groupOnly := hostFile(t, "/var/tmp", 0o060)
	must(t, os.Chown(groupOnly, 0, sysGID))
	setuid := filepath.Join(sharedDir(t, "/var/tmp"), "id")
	must(t, exec.Command("install", "-m", "4755", needs.Program(t, "id"), setuid).Run())
	checkEffects(t, "%s", "user: nobody", []effect{
		{`user: "daemon:sys"`, "read=" + ownerOnly, "ok", "EACCES"},
		{"", "read=" + groupOnly, "ok", "EACCES"},
		{"umask: 077", "create_file", "0o600", "0o644"},
		{"no_new_privs: false", "run_setuid=" + setuid, "0", "65534"},
	})
}

func TestIsolationEffects(t *testing.T) {
	needs.Repeat(t, needs.InV2Guest|needs.InOtherGuests)
	needs.Root(t)
	programs.Container(t)
	listener, err := net.Listen("tcp", "127.0.0.1:0")
	must(t, err)
	defer listener.Close()
	key := 0x44570000 + os.Getpid()
	segment, err := unix.SysvShmGet(key, 4096, unix.IPC_CREAT|unix.IPC_EXCL|0o600)
	must(t, err)
	defer unix.SysvShmCtl(segment, unix.IPC_RMID, nil)
	hostname, err := os.Hostname()
	must(t, err)
	var dirs [5]string // each has a file
	for i := range dirs {
		dirs[i] = filepath.Dir(hostFile(t, "/var/tmp", 0o644))
	}
	readOnly, hidden, source, target, readOnlyTarget := dirs[0], dirs[1], dirs[2], dirs[3], dirs[4]
	must(t, os.Remove(target+"/file"))
	volumes := fmt.Sprintf("volumes: [{source: %[1]s, target: %s}, {source: %[1]s, target: %[3]s, read_only: true}]", source, target, readOnlyTarget)

	checkEffects(t, "isolation: {%s}", "isolation: {seccomp: none}", []effect{
		{"pid: private", fmt.Sprint("signal_process=", os.Getpid()), "ESRCH", "ok"},
		{"tmp: private", "read=" + hostFile(t, "/tmp", 0o644), "ENOENT", "ok"},
		{"shm: private", "read=" + hostFile(t, "/dev/shm", 0o644), "ENOENT", "ok"},
		{"ipc: private", fmt.Sprint("find_shared_memory=", key), "ENOENT", "ok"},
		{"uts: private, hostname: inside", "hostname", "inside", hostname},
		{"network: none", fmt.Sprint("connect=", listener.Addr().(*net.TCPAddr).Port), "ECONNREFUSED", "ok"},
		{"read_only: [" + readOnly + "]", "write=" + readOnly + "/file", "EROFS", "ok"},
		{"hidden: [" + hidden + "]", "read=" + hidden + "/file", "ENOENT", "ok"},
		{volumes, "write=" + target + "/file", "ok", "ENOENT"},
		{"", "write=" + readOnlyTarget + "/file", "EROFS", "ok"},
		{"capabilities: [CAP_KILL]", "chown", "EPERM", "ok"},
		{"seccomp: default", "create_user_namespace", "EPERM", "ok"},
	})
	checkEffects(t, "isolation: {%s}", "isolation: {}", []effect{
		{"users: private", "read=" + hostFile(t, "/var/tmp", 0o600), "EACCES", "ok"},
	})
}

func TestDefaultPidsEffect(t *testing.T) {
	needs.Root(t)
	requireController(t, "pids")
	checkEffects(t, "resources: {%s}", "name: default", []effect{{"pids: 5000", "start_threads=4200", "ok", "EAGAIN"}})
}
