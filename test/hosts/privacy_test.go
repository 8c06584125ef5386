package hosts

import (
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"syscall"
	"testing"

	"github.com/dewarhq/dewar/sandbox/acl"
	"github.com/dewarhq/dewar/test/support/needs"
	"github.com/dewarhq/dewar/test/support/programs"
)

// Accounts of every Debian host, and one that no task names.
const (
	daemonUID   = 1
	nobodyUID   = 65534
	strangerUID = 54321
)

// openEverything is a command that makes a task's data as open as its modes can.
const openEverything = `echo row >>$DEWAR_STORAGE_DATA/rows && chmod 755 $DEWAR_STORAGE_DATA && { chmod 755 . 2>/dev/null; cat app.conf; }`

// storageTask returns the task "db". The process main prints "setting" after its command, and keeps running.
func storageTask(taskFields, processFields, command string) string {
	return `name: db
files: [{path: app.conf, content: "setting\n"}]
` + taskFields + `
processes:
  - {name: main, ` + processFields + ` cmdline: '` + command + ` && exec sleep 300'}
`
}

const (
	plainStorage   = "storage: [{name: data, size: 1MB}]\n"
	daemonsStorage = "storage: [{name: data, size: 1MB, user: daemon}]\n"
)

// deploy replaces the task "svc" by the result of storageTask, and waits until its command has succeeded.
func (h *host) deploy(file string) {
	h.t.Helper()
	h.start(file, "--replace", "--isolation", "auto")
	h.waitForLog("setting")
}

// access returns what an account can do with the data of "svc".
func (h *host) access(uid int) string {
	const script = `cat .storage/db/data/rows >/dev/null && echo volume; cat svc/sandbox/app.conf >/dev/null && echo sandbox; test -w svc/sandbox/.tmp && echo tmp`
	cmd := exec.Command("sh", "-c", `cd "$0" && echo root && { `+script+`; }`, h.root)
	cmd.SysProcAttr = &syscall.SysProcAttr{Credential: &syscall.Credential{Uid: uint32(uid), Gid: strangerUID}}
	out, _ := cmd.Output() // the last test may fail
	rest, ok := strings.CutPrefix(string(out), "root\n")
	if !ok {
		h.t.Fatalf("user %d cannot enter the task root", uid)
	}
	return strings.Join(strings.Fields(rest), " ")
}

func (h *host) wantAccess(uid int, want string) {
	h.t.Helper()
	if got := h.access(uid); got != want {
		h.t.Errorf("user %d has access to %q, want %q", uid, got, want)
	}
}

func newHostWithACLs(t *testing.T) *host {
	needs.Root(t)
	h := newHost(t)
	if !acl.Supported(h.dir) {
		t.Skip(needs.Prefix + "ACLs")
	}
	return h
}

func TestDataIsClosedToOtherAccounts(t *testing.T) {
	needs.FullCheckIn(t, "v2")
	needs.Root(t)
	needs.Repeat(t, needs.InV2Guest)
	const privateUsers = "isolation: {users: private}\n"
	for name, c := range map[string]struct {
		task, process string
		ordinary      bool
	}{
		"user of the task":             {task: plainStorage + "user: daemon"},
		"user of a process":            {task: daemonsStorage, process: "user: daemon,"},
		"two users":                    {task: daemonsStorage + "user: nobody", process: "user: daemon,"},
		"isolation":                    {task: daemonsStorage + "isolation: {pid: private}", process: "user: daemon,"},
		"private users":                {task: plainStorage + privateUsers + "user: daemon"},
		"private users, and a process": {task: daemonsStorage + privateUsers, process: "user: daemon,"},
		"ordinary user":                {task: plainStorage, ordinary: true},
	} {
		t.Run(name, func(t *testing.T) {
			if strings.Contains(c.task, "isolation") {
				programs.Container(t)
			}
			h := newHostWithACLs(t)
			if c.ordinary {
				h.privateMounts()
				h.switchUser(nobodyUID)
			}
			h.deploy(storageTask(c.task, c.process, "mktemp >/dev/null && "+openEverything))
			h.wantAccess(strangerUID, "")
			h.wantText(h.dewar(0, "exec", "svc", "--", "sh", "-c", "cat $HOME/app.conf $DEWAR_STORAGE_DATA/rows"), "setting\nrow\n")
			h.dewar(0, "stop", "svc")
			h.dewar(0, "exec", "--new", "--storage", "svc", "--", "grep", "row", "data/rows")
			h.wantAccess(strangerUID, "")
		})
	}
}

// A command of root does not open the volumes that its task has closed for another process.
func TestOneOffKeepsVolumesClosed(t *testing.T) {
	h := newHostWithACLs(t)
	h.deploy(storageTask(daemonsStorage, "user: daemon,", openEverything) + "  - {name: admin, cmdline: 'true'}\n")
	h.dewar(0, "stop", "svc")
	h.dewar(0, "exec", "--new", "--storage", "svc", "admin", "--", "true")
	h.wantAccess(strangerUID, "")
	h.wantAccess(daemonUID, "volume sandbox tmp")
}

func TestAllowUsers(t *testing.T) {
	h := newHostWithACLs(t)
	h.deploy(storageTask(plainStorage+"user: daemon\nallow_users: [nobody, 4242]", "", openEverything))
	h.wantAccess(nobodyUID, "volume sandbox")
	h.wantAccess(4242, "volume sandbox")
	h.wantAccess(strangerUID, "")
	h.wantText(h.dewar(100, "run", "--replace", "--task-id", "svc", h.write("typo.yaml", storageTask("allow_users: [nobdoy]", "", "true"))), "allow_users", "nobdoy")

	h.deploy(storageTask(plainStorage+"user: daemon", "", openEverything))
	h.wantAccess(nobodyUID, "")
}

func TestAllowUsersOfOrdinaryUser(t *testing.T) {
	h := newHostWithACLs(t)
	h.privateMounts()
	h.switchUser(nobodyUID)
	h.deploy(storageTask(plainStorage+"allow_users: [daemon]", "", openEverything))
	h.wantAccess(daemonUID, "volume sandbox")
	h.wantAccess(strangerUID, "")
}

// asDaemon is a command of root that opens its data for a user that the task does not name.
const asDaemon = `chown -R daemon $DEWAR_STORAGE_DATA && chmod 755 . && setpriv --reuid daemon sh -c "cd $HOME && ` + openEverything + `"`

func TestTaskOfRootKeepsItsModes(t *testing.T) {
	needs.Program(t, "setpriv")
	h := newHostWithACLs(t)
	h.deploy(storageTask(plainStorage, "", asDaemon))
	h.wantAccess(strangerUID, "volume sandbox")

	const sidecar = "  - {name: sidecar, user: nobody, cmdline: exec sleep 300}\n"
	h.deploy(storageTask(plainStorage+"allow_users: [daemon]", "", asDaemon) + sidecar)
	h.wantAccess(strangerUID, "")

	h.deploy(storageTask(plainStorage, "", asDaemon))
	h.wantAccess(strangerUID, "volume sandbox")
}

// With an ACL, the administrator's mode 0700 reads as 0710.
func TestAdministratorsACLIsKept(t *testing.T) {
	setfacl := needs.Program(t, "setfacl")
	for name, dewar := range map[string]func(*testing.T) string{
		"this release": func(t *testing.T) string { return programs.Path(t, "dewar") },
		"0.15":         func(t *testing.T) string { return programs.Version(15).Program(t, "dewar") },
	} {
		t.Run(name, func(t *testing.T) {
			first := dewar(t)
			h := newHostWithACLs(t)
			current := h.program
			h.program = first
			file := storageTask(plainStorage+"user: daemon", "", openEverything)
			h.deploy(file)
			parent := filepath.Join(h.root, ".storage/db")
			h.must(os.Chmod(parent, 0o700))
			h.must(exec.Command(setfacl, "-m", "u:daemon:x,u:nobody:x", parent).Run())

			h.program = current
			for _, start := range []func(){func() { h.dewar(0, "restart", "svc") }, func() { h.deploy(file) }} {
				start()
				h.dewar(0, "wait", "--ready", "svc")
				if got := h.access(strangerUID); strings.Contains(got, "volume") {
					t.Errorf("another account has access to %q", got)
				}
				h.wantText(h.access(nobodyUID), "volume")
			}
		})
	}
}

func TestUndoRestoresAccess(t *testing.T) {
	h := newHostWithACLs(t)
	h.deploy(storageTask(plainStorage+"user: daemon", "", openEverything))
	broken := h.write("broken.yaml", storageTask(plainStorage+"user: nobody", "check: {shell: 'false'},", "exit 1"))
	h.dewar(1, "run", "--detach", "--replace", "--atomic", "--isolation", "none", "--task-id", "svc", broken)
	h.dewar(0, "exec", "svc", "--", "sh", "-c", "cat $DEWAR_STORAGE_DATA/rows")
	h.wantAccess(nobodyUID, "")
	h.wantAccess(strangerUID, "")
}

func TestTaskOf015StaysOpen(t *testing.T) {
	released := programs.Version(15).Program(t, "dewar")
	h := newHostWithACLs(t)
	current := h.program
	h.program = released
	file := storageTask(daemonsStorage, "user: daemon,", openEverything)
	h.deploy(file)
	h.program = current
	checkOpen := func() {
		t.Helper()
		h.dewar(0, "wait", "--ready", "svc")
		h.wantAccess(strangerUID, "volume sandbox tmp")
	}
	checkOpen()
	h.dewar(0, "restart", "svc")
	checkOpen()
	broken := h.write("broken.yaml", storageTask(plainStorage+"user: nobody", "check: {shell: 'false'},", "exit 1"))
	h.dewar(1, "run", "--detach", "--replace", "--atomic", "--isolation", "none", "--task-id", "svc", broken)
	checkOpen()

	h.deploy(file)
	h.wantAccess(strangerUID, "")
}

// Tasks with one name may run at the same time if they have different volumes.
func TestNamesakeKeepsItsVolume(t *testing.T) {
	h := newHostWithACLs(t)
	h.deploy(storageTask(plainStorage+"user: daemon", "", openEverything))
	other := h.write("other.yaml", "{name: db, user: nobody, storage: [{name: cache, size: 1MB}], processes: [{name: main, cmdline: touch cache/file}]}")
	h.dewar(0, "run", other)
	h.wantAccess(daemonUID, "volume sandbox tmp")
	h.wantAccess(strangerUID, "")

	h.dewar(0, "restart", "svc")
	h.dewar(0, "wait", "--ready", "svc")
	h.wantAccess(nobodyUID, "")
}

func TestWithoutACLs(t *testing.T) {
	needs.Root(t)
	h := newHost(t)
	h.privateMounts()
	h.must(os.MkdirAll(h.root, 0o755))
	h.mount("none", h.root, "ramfs", 0)
	h.deploy(storageTask(plainStorage+"user: daemon", "", "echo row >data/rows && cat app.conf"))
	h.wantAccess(strangerUID, "")

	several := h.write("several.yaml", storageTask(daemonsStorage, "user: daemon,", "true"))
	h.wantText(h.dewar(100, "run", "--detach", "--replace", "--task-id", "svc", several), "no POSIX ACLs", "acltype=posix")
	h.wantText(h.dewar(0, "validate", several), "warning: this host rejects the task", "no POSIX ACLs")
	_, report := h.try("doctor")
	h.wantText(strings.Join(strings.Fields(report), " "), "no POSIX ACLs")
	h.dewar(0, "exec", "svc", "--", "cat", "data/rows")
}
