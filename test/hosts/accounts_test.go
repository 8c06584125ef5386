package hosts

import (
	"errors"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"golang.org/x/sys/unix"

	"github.com/dewarhq/dewar/internal/filelock"
	"github.com/dewarhq/dewar/shim/client"
	"github.com/dewarhq/dewar/task"
	"github.com/dewarhq/dewar/test/support/needs"
	"github.com/dewarhq/dewar/test/support/wait"
)

// The directory is libnss-extrausers, an NSS module that reads two files of its own.
const (
	directoryDir = "/var/lib/extrausers"

	directoryUsers = "ldapwww:x:70001:70001::/nonexistent:/bin/sh\n900123:x:70002:70001::/nonexistent:/bin/sh\n"
	bothGroups     = oneGroup + "deploy:x:70011:ldapwww,nobody\n"
	oneGroup       = "ldapwww:x:70001:\nweb:x:70010:ldapwww,nobody\n"

	printsIDs = `processes:
  - name: main
    cmdline: echo "$DEWAR_RUN $USER" $(grep -E '^(Uid|Groups):' /proc/self/status | cut -f 2); exec sleep 300
    restart: always
`
)

// newDirectoryHost returns a host with a working directory. sources are those of nsswitch.conf.
func newDirectoryHost(t *testing.T, sources string) *host {
	t.Helper()
	needs.File(t, directoryDir)
	h := newHost(t)
	h.privateMounts()
	h.mount("none", directoryDir, "tmpfs", 0)
	config := h.write("nsswitch.conf", "passwd: "+sources+"\ngroup: "+sources+" # a comment\nhosts: files\n")
	h.mount(config, "/etc/nsswitch.conf", "", unix.MS_BIND)
	h.setDirectory(directoryUsers, bothGroups)
	return h
}

func (h *host) setDirectory(users, groups string) {
	h.t.Helper()
	h.stopDirectory()
	h.must(errors.Join(os.WriteFile(directoryDir+"/passwd", []byte(users), 0o644), os.WriteFile(directoryDir+"/group", []byte(groups), 0o644)))
}

// stopDirectory makes the module report that it is unavailable.
func (h *host) stopDirectory() {
	h.t.Helper()
	h.must(errors.Join(os.RemoveAll(directoryDir+"/passwd"), os.RemoveAll(directoryDir+"/group")))
}

// hangDirectory makes the module block forever.
func (h *host) hangDirectory() {
	h.t.Helper()
	h.stopDirectory()
	h.must(errors.Join(unix.Mkfifo(directoryDir+"/passwd", 0o644), unix.Mkfifo(directoryDir+"/group", 0o644)))
}

func (h *host) wantIDs(user, want string) {
	h.t.Helper()
	file := h.write("ids.yaml", `processes: [{name: main, cmdline: 'echo "<$USER $(id -u) $(id -G)>"'}]`)
	out := h.dewar(0, "run", "--logs", "--isolation", "none", "--user", user, file)
	h.wantText(out, "<"+want+">")
	if strings.Contains(out, "unavailable") {
		h.t.Errorf("a working directory is reported:\n%s", out)
	}
}

func TestDirectoryAccounts(t *testing.T) {
	needs.Root(t)
	h := newDirectoryHost(t, "files [SUCCESS=return] extrausers")
	h.wantIDs("ldapwww", "ldapwww 70001 70001 70010 70011")
	h.wantIDs("70001:deploy", "ldapwww 70001 70011 70010")
	h.wantIDs("900123", "900123 70002 70001")
	h.wantIDs("nobody", "nobody 65534 65534 70010 70011")
	for _, name := range []string{"nosuch", "70099", "4294967296"} {
		h.wantText(h.dewar(100, "simplerun", "--user", name, "--", "true"), "unknown user "+name)
	}
	h.startCluster()
	h.runJob("ldapwww", `test "$USER $(id -G)" = "ldapwww 70001 70010 70011"`)
}

func TestActionsAreNotSources(t *testing.T) {
	needs.Root(t)
	for name, sources := range map[string]string{"attached": "files extrausers[NOTFOUND=return]", "spaces": "files [ SUCCESS = return ] extrausers"} {
		t.Run(name, func(t *testing.T) {
			newDirectoryHost(t, sources).wantIDs("ldapwww", "ldapwww 70001 70001 70010 70011")
		})
	}
}

// Before 0.7, a directory's user could be specified only by number.
func TestNumericUserKeepsSecrets(t *testing.T) {
	needs.Root(t)
	h := newDirectoryHost(t, "files extrausers")
	h.must(os.MkdirAll(filepath.Join(h.dir, "secrets/70001"), 0o700))
	h.must(os.Chmod(h.write("secrets/70001/password", "sesame"), 0o600))
	h.start(`processes: [{name: main, secrets: {PASSWORD: password}, cmdline: 'echo ${#PASSWORD}; exec sleep 300'}]`, "--user", "70001:70001")
	h.waitForLog("6")
}

func TestLocalAccountsStartNoLookup(t *testing.T) {
	needs.Root(t)
	getent := needs.Program(t, "getent")
	for _, source := range []string{"files", "compat"} {
		t.Run(source, func(t *testing.T) {
			h := newDirectoryHost(t, source)
			mark := filepath.Join(h.dir, "called")
			script := h.write("getent", "#!/bin/sh\ntouch "+mark+"\n")
			h.must(os.Chmod(script, 0o755))
			h.mount(script, getent, "", unix.MS_BIND)
			h.wantIDs("nobody", "nobody 65534 65534")
			h.wantIDs("700:800", "700 700 800")
			if _, err := os.Stat(mark); err == nil {
				t.Error("getent was started")
			}
		})
	}
}

func TestCompatIncludesDirectory(t *testing.T) {
	needs.Root(t)
	h := newDirectoryHost(t, "compat")
	h.write("nsswitch.conf", "passwd: compat\ngroup: compat\npasswd_compat: extrausers\ngroup_compat: extrausers\n")
	h.mount(h.write("group", "root:x:0:\n+:::\n"), "/etc/group", "", unix.MS_BIND)
	h.wantIDs("nobody", "nobody 65534 65534 70010 70011")
}

func TestRestartDropsRevokedGroup(t *testing.T) {
	needs.Root(t)
	h := newDirectoryHost(t, "files notinstalled extrausers") // a source that never works is not an outage
	h.start(printsIDs, "--user", "ldapwww")
	h.waitForLog("0 ldapwww 70001 70001 70010 70011")
	h.setDirectory(directoryUsers, oneGroup)
	h.dewar(0, "restart", "svc", "main")
	h.waitForLog("1 ldapwww 70001 70001 70010")
	h.setDirectory(directoryUsers, "")
	h.dewar(0, "restart", "svc")
	h.waitForLog("2 ldapwww 70001 70001")

	h.setDirectory("", "")
	h.try("restart", "svc")
	wait.Until(t, "a failure for the deleted user", func() bool {
		return strings.Contains(h.dewar(0, "why", "svc"), "look up user ldapwww")
	})
}

func TestOutageKeepsTaskRunning(t *testing.T) {
	needs.Root(t)
	for name, fail := range map[string]func(*host){"stopped": (*host).stopDirectory, "hanging": (*host).hangDirectory} {
		t.Run(name, func(t *testing.T) {
			h := newDirectoryHost(t, "files extrausers")
			h.start(printsIDs, "--user", "ldapwww")
			const ids = " ldapwww 70001 70001 70010 70011"
			h.waitForLog("0" + ids)
			fail(h)
			dir := task.Dir(filepath.Join(h.root, "svc"))
			supervisor, err := filelock.Holder(dir.Lock())
			h.must(err)
			first, err := client.ReadStatus(dir, task.RunID{Process: "main"})
			h.must(err)
			wait.KillTogether(t, supervisor, first.Pid)
			h.waitForLog("1" + ids)
			h.dewar(0, "restart", "svc")
			h.waitForLog("2" + ids)
		})
	}
}

func TestOutageKeepsStorageUsable(t *testing.T) {
	needs.Root(t)
	const volumes = "name: svc\nstorage: [{name: data, size: 1MB}, {name: other, size: 1MB, user: '900123'}]\n"
	h := newDirectoryHost(t, "files extrausers")
	h.start(volumes+`processes: [{name: main, cmdline: 'echo $DEWAR_RUN >>data/runs; echo $(cat data/runs); exec sleep 300'}]`, "--user", "ldapwww")
	h.waitForLog("0")
	h.stopDirectory()
	h.dewar(0, "restart", "svc")
	h.waitForLog("0 1")

	// The undo must take the volume back from a local user.
	broken := h.write("broken.yaml", `{name: svc, storage: [{name: data, size: 1MB}],
  processes: [{name: main, cmdline: exit 1, check: {role: readiness, shell: "false"}}]}`)
	h.dewar(1, "run", "--detach", "--replace", "--atomic", "--isolation", "none", "--user", "nobody", broken)
	h.waitForLog("0 1 2")
}

func TestLocalUserStartsDuringOutage(t *testing.T) {
	needs.Root(t)
	for name, fail := range map[string]func(*host){"stopped": (*host).stopDirectory, "hanging": (*host).hangDirectory} {
		t.Run(name, func(t *testing.T) {
			h := newDirectoryHost(t, "extrausers files")
			fail(h)
			const warning = "groups of user nobody: the directory is unavailable (extrausers"
			h.wantText(h.start(printsIDs, "--user", "nobody"), warning)
			h.waitForLog("0 nobody 65534 65534")

			h.setDirectory(directoryUsers, oneGroup)
			h.dewar(0, "restart", "svc", "main")
			h.waitForLog("1 nobody 65534 65534 70010")
			if status := h.dewar(0, "status", "svc"); strings.Contains(status, "unavailable") {
				t.Errorf("the warning outlives the outage:\n%s", status)
			}
		})
	}
}

func TestLocalClusterLosesNoTaskDuringOutage(t *testing.T) {
	needs.Root(t)
	h := newDirectoryHost(t, "files extrausers")
	h.startCluster()
	h.hangDirectory()
	h.runJob("nobody", "true")
	if events := h.dewar(0, "cluster", "events", "--no-follow"); strings.Contains(events, "LOST") {
		t.Errorf("the outage made the agent unreachable:\n%s", events)
	}
}

func TestSubordinateIDsOfDirectoryUser(t *testing.T) {
	needs.Root(t)
	needs.Program(t, "newuidmap")
	needs.Program(t, "getsubids")
	needs.File(t, "/etc/subuid")
	h := newDirectoryHost(t, "files extrausers")
	ranges := h.write("subids", "ldapwww:300000:65536\n")
	h.mount(ranges, "/etc/subuid", "", unix.MS_BIND)
	h.mount(ranges, "/etc/subgid", "", unix.MS_BIND)
	h.switchUser(70001)
	// With a subid source, getsubids is asked. It reads the files if the module is not installed.
	for _, subid := range []string{"", "subid: notinstalled\n"} {
		h.write("nsswitch.conf", "passwd: files extrausers\ngroup: files extrausers\n"+subid)
		_, out := h.try("doctor") // it maps the IDs
		if strings.Contains(out, "create a user namespace") {
			t.Skip(needs.Prefix + "user namespaces for ordinary users")
		}
		h.wantText(out, "newuidmap maps this user's subordinate IDs")
	}
}

func TestAtomicKeepsTaskOfAnotherUser(t *testing.T) {
	needs.Root(t)
	h := newHost(t)
	h.privateMounts()
	h.switchUser(70001)
	h.start("name: svc\nprocesses: [{name: main, cmdline: exec sleep 300}]")
	h.attr = nil
	broken := h.write("broken.yaml", "name: svc\nprocesses: [{name: main, cmdline: exit 1}]")
	h.wantText(h.dewar(5, "run", "--detach", "--replace", "--atomic", broken), "nothing was stopped", "belongs to user")
	h.wantText(h.dewar(0, "status", "svc"), "ACTIVE")
}
