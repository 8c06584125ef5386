package hosts

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"golang.org/x/sys/unix"

	"github.com/dewarhq/dewar/test/support/needs"
	"github.com/dewarhq/dewar/test/support/programs"
	"github.com/dewarhq/dewar/test/support/wait"
)

// logIn gives the thread a session keyring with the key "login", as a login with pam_keyinit has.
func (h *host) logIn() {
	h.t.Helper()
	needs.Program(h.t, "keyctl")
	if _, err := unix.KeyctlInt(unix.KEYCTL_JOIN_SESSION_KEYRING, 0, 0, 0, 0); err != nil {
		h.t.Skip(needs.Prefix + "keyrings: " + err.Error())
	}
	_, err := unix.AddKey("user", "login", []byte("made-up"), unix.KEY_SPEC_SESSION_KEYRING)
	h.must(err)
}

// logOut revokes the keyring, as "pam_keyinit revoke" does.
func (h *host) logOut() {
	h.t.Helper()
	_, err := unix.KeyctlInt(unix.KEYCTL_REVOKE, unix.KEY_SPEC_SESSION_KEYRING, 0, 0, 0)
	h.must(err)
}

// printKeys prints the key of logIn if it can read that, and a key that it has stored itself.
const printKeys = `echo "<$(keyctl pipe %user:login 2>/dev/null)+$(keyctl pipe $(keyctl add user own stored @s))>"`

const (
	withLoginKey    = "<made-up+stored>"
	withoutLoginKey = "<+stored>"
)

// waitForFile waits until a file in the sandbox of "svc" has a line, and returns its contents.
func (h *host) waitForFile(name string) (text string) {
	h.t.Helper()
	wait.Until(h.t, "the file "+name, func() bool {
		data, _ := os.ReadFile(filepath.Join(h.root, "svc/sandbox", name))
		text = string(data)
		return strings.HasSuffix(text, "\n")
	})
	return text
}

func TestOtherUserLacksCallersKeys(t *testing.T) {
	needs.Root(t)
	programs.Container(t)
	for name, isolation := range map[string]string{
		"plain":         "",
		"isolated":      "isolation: {pid: private, seccomp: none}",
		"private users": "isolation: {users: private, seccomp: none}",
	} {
		t.Run(name, func(t *testing.T) {
			h := newHost(t)
			h.logIn()
			script := h.write("keys.sh", printKeys)
			run := h.command("run", "--task-id", "svc", "--user", "nobody", h.write("svc.yaml", isolation+`
env: {KEYS: `+script+`}
processes:
  - name: main
    cmdline: sh $KEYS >run; exec sleep 300
    check: {shell: sh $KEYS >check, interval: 1m, timeout: 1m}
    pre_stop: {cmdline: sh $KEYS >hook}
`))
			h.must(run.Start())
			t.Cleanup(func() {
				h.try("kill", "--now", "svc")
				_ = run.Wait() // it fails, because the task was killed
			})
			h.wantText(h.waitForFile("run"), withoutLoginKey)
			h.wantText(h.waitForFile("check"), withoutLoginKey)
			h.wantText(h.dewar(0, "exec", "svc", "--", "sh", script), withoutLoginKey)
			h.wantText(h.dewar(0, "exec", "--new", "svc", "--", "sh", script), withoutLoginKey)
			h.dewar(0, "stop", "svc")
			h.wantText(h.waitForFile("hook"), withoutLoginKey)
		})
	}
}

func TestJobLacksAgentsKeys(t *testing.T) {
	needs.Root(t)
	h := newHost(t)
	h.logIn()
	h.startCluster()
	h.runJob("nobody", "sh "+h.write("keys.sh", printKeys)+` | grep -F "`+withoutLoginKey+`"`)
}

func TestKeyringOfTheSameUser(t *testing.T) {
	h := newHost(t)
	h.logIn()
	file := h.write("svc.yaml", "processes: [{name: main, argv: [sh, "+h.write("keys.sh", printKeys)+"]}]")
	h.wantText(h.dewar(0, "run", "--logs", "--task-id", "svc", file), withLoginKey)
	h.dewar(0, "start", "svc") // detached
	h.waitForLog(withoutLoginKey)
	h.dewar(0, "wait", "svc")
}

func TestKeyringSurvivesLogout(t *testing.T) {
	h := newHost(t)
	h.logIn()
	h.start(`processes:
  - {name: first, cmdline: "keyctl add user ticket shared @s && until test -e ` + h.dir + `/gone; do sleep 0.05; done"}
  - {name: main, after: [first], cmdline: "keyctl add user own stored @s >/dev/null && keyctl print %user:ticket"}
`)
	h.logOut()
	h.write("gone", "")
	h.waitForLog("shared")
	h.dewar(0, "wait", "svc")
}

func TestWithoutKeyrings(t *testing.T) {
	needs.Root(t)
	h := newHost(t)
	h.failCalls(unix.EPERM, loadCallNumber, unix.SockFilter{Code: unix.BPF_JMP | unix.BPF_JEQ, K: unix.SYS_KEYCTL, Jf: 1})
	h.start(service, "--wait", "--user", "nobody")
	h.waitForLog("run 0")
	h.dewar(0, "exec", "svc", "--", "true")
}

func TestTaskOf015KeepsCallersKeyring(t *testing.T) {
	needs.Root(t)
	released := programs.Version(15).Program(t, "dewar")
	h := newHost(t)
	h.logIn()
	current := h.program
	h.program = released
	script := h.write("keys.sh", printKeys+" >keys-$DEWAR_RUN; exec sleep 300")
	h.start("processes: [{name: main, argv: [sh, "+script+"]}]", "--user", "nobody")
	h.wantText(h.waitForFile("keys-0"), withLoginKey)
	h.program = current
	h.dewar(0, "restart", "svc")
	h.wantText(h.waitForFile("keys-1"), withLoginKey)
}
