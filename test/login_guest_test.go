package test

import (
	"flag"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/dewarhq/dewar/test/support/needs"
	"github.com/dewarhq/dewar/test/support/programs"
)

// loginGuestEnv is set for the copy of the test binary that runs in the guest of TestLogin.
const loginGuestEnv = "DEWAR_TEST_LOGIN_GUEST"

// These directories exist only in that guest.
const (
	guestHomes = "/run/home"
	guestSSH   = "/run/login" // keys and sockets
)

// rerunInGuest runs the selected subtests of t in a new guest with systemd and cgroup v2.
func rerunInGuest(t *testing.T) {
	for _, program := range []string{"qemu-system-x86_64", "sshd", "ssh", "loginctl", "newuidmap", "python3", "curl", "gunicorn", "haproxy", "openssl"} {
		needs.Program(t, program)
	}
	programs.Container(t)
	self, err := os.Executable()
	if err != nil {
		t.Fatal(err)
	}
	pattern := "^" + t.Name() + "$"
	if _, subtests, ok := strings.Cut(flag.Lookup("test.run").Value.String(), "/"); ok {
		pattern += "/" + subtests
	}
	cmd := exec.Command(programs.Path(t, "test/vm"), "-systemd", "-cpus", "1", "-timeout", "31m", "--",
		self, "-test.v", "-test.run="+pattern, "-test.parallel=2", "-test.timeout=30m")
	cmd.Env = append(os.Environ(), loginGuestEnv+"=1", "DEWAR_BIN="+programs.Dir(t))
	output, err := cmd.CombinedOutput()
	if err != nil || !strings.Contains(string(output), "--- PASS: "+t.Name()+" ") {
		t.Fatalf("the guest failed: %v\n%s", err, output)
	}
	t.Logf("the guest used %v of CPU time:\n%s", (cmd.ProcessState.UserTime() + cmd.ProcessState.SystemTime()).Round(time.Second), output)
}

// setUpLoginGuest installs Dewar, creates the users and starts sshd.
func setUpLoginGuest(t *testing.T) {
	cmd := exec.Command("testdata/login/set-up.sh", programs.Dir(t), installedExamples, guestHomes, guestSSH)
	if output, err := cmd.CombinedOutput(); err != nil {
		t.Fatalf("set up the guest: %v\n%s", err, output)
	}
}

// logIn returns a shell in a new SSH session of a user, in a new directory. Its environment is the
// one that sshd and PAM provide. sshFlags are passed to ssh.
func logIn(t *testing.T, user string, sshFlags ...string) *shell {
	s := &shell{t: t, cgroups: true, pollInterval: 2 * time.Second} // attempts are expensive under emulation
	s.paths = strings.NewReplacer(taskRootOf(user), installedRoot)
	args := append([]string{"-F", filepath.Join(guestSSH, "ssh_config"), "-l", user}, sshFlags...)
	cmd := exec.Command("ssh", append(args, "guest", "PATH=/usr/bin exec bash --noprofile --norc")...)
	cmd.Stderr = os.Stderr
	s.start(cmd)
	s.runLine(`[[ $(</proc/self/cgroup) = 0::/user.slice/user-$UID.slice/session-*.scope ]]`)
	s.dir = strings.TrimSpace(s.do(`cd "$(mktemp -d)" && pwd`))
	if user != "root" { // the user must be able to edit the files that a page saves
		s.user.credential = new(syscall.Credential)
		if _, err := fmt.Sscan(s.do("id -u; id -g"), &s.user.credential.Uid, &s.user.credential.Gid); err != nil {
			t.Fatal(err)
		}
	}
	return s
}

// sharedSession holds the ssh flags with which the shells of a user share one login, which lasts
// as long as the guest.
var sharedSession = []string{"-o", "ControlMaster=auto", "-o", "ControlPersist=yes", "-S", guestSSH + "/%r"}

// taskRootOf returns the default task root of a user of the guest.
func taskRootOf(user string) string {
	if user == "root" {
		return installedRoot
	}
	return filepath.Join(guestHomes, user, ".local/state/dewar/tasks")
}
