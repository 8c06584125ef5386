package cli

import (
	"fmt"
	"net"
	"os"
	"os/exec"
	"os/user"
	"path/filepath"
	"strings"
	"syscall"
	"testing"

	"github.com/dewarhq/dewar/scheduler/fsm"
	"github.com/dewarhq/dewar/test/support/needs"
	"github.com/dewarhq/dewar/test/support/ports"
	"github.com/dewarhq/dewar/test/support/programs"
	"github.com/dewarhq/dewar/test/support/wait"
)

// startSSHServer starts an sshd on loopback with its own keys, and returns an ssh
// configuration in which every hostN is that server. The sshd runs in a mount
// namespace in which /run, /var/log and the user's home are empty: its login records
// stay there, and it does not see the user's own files.
func startSSHServer(t *testing.T, serverOptions ...string) (config string) {
	t.Helper()
	needs.Root(t)
	sshd := needs.Program(t, "sshd")
	dir := t.TempDir()
	write := func(name, text string) string {
		path := filepath.Join(dir, name)
		if err := os.WriteFile(path, []byte(text), 0o600); err != nil {
			t.Fatal(err)
		}
		return path
	}
	generateKey := func(name string) (private, public string) {
		private = filepath.Join(dir, name)
		if out, err := exec.Command(needs.Program(t, "ssh-keygen"), "-q", "-t", "ed25519", "-N", "", "-f", private).CombinedOutput(); err != nil {
			t.Fatalf("generate key: %v: %s", err, out)
		}
		text, err := os.ReadFile(private + ".pub")
		if err != nil {
			t.Fatal(err)
		}
		return private, string(text)
	}
	clientKey, authorized := generateKey("client")
	hostKey, known := generateKey("server")
	port := ports.Port(t)
	serverConfig := write("sshd_config", fmt.Sprintf(`ListenAddress 127.0.0.1:%d
HostKey %s
AuthorizedKeysFile %s
StrictModes no
PermitRootLogin yes
PasswordAuthentication no
PidFile none
Subsystem sftp internal-sftp
`, port, hostKey, write("authorized", authorized))+strings.Join(serverOptions, "\n"))
	cmd := exec.Command(needs.Program(t, "unshare"), "-m", "sh", "-c",
		`mount -t tmpfs tmpfs /run && mount -t tmpfs tmpfs /var/log && mount -t tmpfs tmpfs ~ && mkdir /run/sshd && exec "$0" -D -e -f "$1"`, sshd, serverConfig)
	cmd.Stdout, cmd.Stderr = t.Output(), t.Output()
	cmd.SysProcAttr = &syscall.SysProcAttr{Pdeathsig: syscall.SIGKILL}
	if err := cmd.Start(); err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() {
		if err := cmd.Process.Kill(); err != nil {
			t.Errorf("sshd exited early: %v", err)
		}
		_ = cmd.Wait() // it was killed
	})
	wait.Until(t, "sshd to listen", func() bool {
		conn, err := net.Dial("tcp", fmt.Sprint("127.0.0.1:", port))
		if err == nil {
			conn.Close()
		}
		return err == nil
	})
	return write("config", fmt.Sprintf(`Host host*
	HostName 127.0.0.1
	Port %d
	HostKeyAlias testhost
	IdentityFile %s
	IdentitiesOnly yes
	UserKnownHostsFile %s
	StrictHostKeyChecking yes
	BatchMode yes
`, port, clientKey, write("known", "testhost "+known)))
}

// Through a real ssh, users reach the sandboxes of tasks and no other directory.
func TestSSH(t *testing.T) {
	config, sandboxes := startSSHServer(t), t.TempDir()
	s, err := startScheduler(t.TempDir(), sandboxes, t.Logf)
	if err != nil {
		t.Fatal(err)
	}
	defer func() {
		if err := s.close(); err != nil {
			t.Error(err)
		}
	}()
	currentUser, err := user.Current()
	if err != nil {
		t.Fatal(err)
	}
	dewar := func(args ...string) (output string, status int) {
		t.Helper()
		cmd := exec.Command(programs.Path(t, "dewar"), args...)
		cmd.Env = append(os.Environ(), "DEWAR_SCHEDULER="+s.url)
		out, err := cmd.CombinedOutput()
		if cmd.ProcessState == nil {
			t.Fatal(err)
		}
		return string(out), cmd.ProcessState.ExitCode()
	}
	file := filepath.Join(t.TempDir(), "job.yaml")
	if err := os.WriteFile(file, []byte(`{jobs: [{cluster: c, role: `+currentUser.Username+`, environment: prod, name: web, instances: 3, service: true,
		task: {resources: {cpu: 1, ram: 64MB, disk: 64MB}, processes: [{name: p, cmdline: x}]}}]}`), 0o600); err != nil {
		t.Fatal(err)
	}
	if output, status := dewar("job", "create", file); status != 0 {
		t.Fatal(output)
	}
	key := currentUser.Username + "/prod/web"
	var dirs []string
	for i := range 3 {
		slot := fsm.Slot{Job: fsm.Key(key), Instance: i}
		if err := s.setTaskStatus(slot, fsm.TaskRunning, ""); err != nil {
			t.Fatal(err)
		}
		task, err := s.latestTask(slot)
		if err != nil {
			t.Fatal(err)
		}
		dir := filepath.Join(sandboxes, task.ID)
		dirs = append(dirs, dir)
		if i == 2 {
			continue // this sandbox has been removed
		}
		if err := os.Mkdir(dir, 0o755); err != nil {
			t.Fatal(err)
		}
	}
	local := filepath.Join(t.TempDir(), "a b.txt")
	if err := os.WriteFile(local, []byte("words\n"), 0o600); err != nil {
		t.Fatal(err)
	}
	for _, test := range []struct {
		args   []string
		status int
		output string
	}{
		{[]string{"scp", "-F", config, local, key + "/0:"}, 0, ""},
		{[]string{"run", "-F", config, key + "/0", "cat", "a*"}, 0, "words\n"},
		{[]string{"run", "-F", config, key + "/0", "--", "ls", "-a"}, 0, "a b.txt\n"},
		{[]string{"scp", "-F", config, key + "/0:a b.txt", key + "/1:c"}, 0, ""},
		{[]string{"run", "-F", config, key + "/0-1", "ls; pwd"}, 0, "c\n" + dirs[1] + "\n"},
		{[]string{"run", "-F", config, key + "/0", "exit 7"}, 7, ""},
		{[]string{"run", "-F", config, key + "/2", "true; echo elsewhere"}, 1, dirs[2]},
		{[]string{"ssh", "-F", config, key + "/2"}, 1, dirs[2]},
	} {
		output, status := dewar(append([]string{"task"}, test.args...)...)
		if status != test.status || !strings.Contains(output, test.output) || strings.Contains(output, "elsewhere") {
			t.Errorf("dewar task %q: exit status %d, want %d, and %q:\n%s", test.args, status, test.status, test.output, output)
		}
	}
	p := startOnTerminal(t, []string{"DEWAR_SCHEDULER=" + s.url, "TERM=xterm"}, programs.Path(t, "dewar"), "task", "ssh", "-F", config, key+"/1")
	p.send("tty; echo at $PWD; exit 3\r")
	p.waitForOutput("at " + dirs[1])
	if status := p.wait(); status != 3 || !strings.Contains(p.output(), "/dev/pts/") {
		t.Errorf("a shell: exit status %d\n%s", status, p.output())
	}
}
