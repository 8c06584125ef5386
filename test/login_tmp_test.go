package test

import (
	"strings"
	"testing"

	"github.com/dewarhq/dewar/sandbox"
)

// tmpService prints its PID. It then creates a temporary file for each SIGUSR1, and prints its path or an error.
const tmpService = `{name: spool, processes: [{name: main, restart: always,
  cmdline: "trap 'mktemp -t XXX 2>&1' USR1; echo $$; sleep 1000 & while :; do wait; done"}]}`

// deployFromRunner starts a unit with PrivateTmp that deploys tmpService as user, and waits for the
// service to start. flags are passed to "dewar run".
func (s *shell) deployFromRunner(user, flags string) {
	home := guestHomes + "/" + user
	s.writeFile("spool.yaml", tmpService)
	s.runLine("cp spool.yaml " + home)
	s.runLine("systemd-run --quiet --collect --unit=runner --uid=" + user + " -p PrivateTmp=yes -p Type=oneshot -p RemainAfterExit=yes" +
		" -E XDG_RUNTIME_DIR=/run/user/$(id -u " + user + ") dewar run --detach --task-id spool " + flags + " " + home + "/spool.yaml")
	s.runLine("export DEWAR_ROOT=" + taskRootOf(user) + "; log=$DEWAR_ROOT/spool/sandbox/.logs/main/0/stdout")
	s.check("test -s $log")
}

// expectTmpFile checks that tmpService can create a file, and that a socket would fit next to it.
func (s *shell) expectTmpFile() {
	s.t.Helper()
	s.runLine("lines=$(wc -l <$log); kill -USR1 $(head -1 $log)")
	s.check("(($(wc -l <$log) > lines))")
	path := strings.TrimSpace(s.runLine("tail -1 $log"))
	if !strings.HasPrefix(path, "/") || strings.HasPrefix(path, installedRoot) || len(path) > sandbox.MaxTmpDirLen+len("/XXX") {
		s.t.Errorf("mktemp printed %q, want a short path", path)
	}
}

// testTmpDirOutlivesRunner checks that a service keeps its TMPDIR after the unit that deployed it has
// stopped, and under its next supervisor.
func testTmpDirOutlivesRunner(t *testing.T) {
	logIn(t, readerUser, sharedSession...) // waits for the user's instance of systemd
	admin := logIn(t, "root", sharedSession...)
	admin.deployFromRunner(readerUser, "")
	defer admin.removeTasks(readerUser)
	admin.runLine("systemctl stop runner")
	admin.check("! ls -d /var/tmp/systemd-private-*-runner.service-*")
	admin.expectTmpFile()

	admin.runLine(`kill -KILL $(dewar status spool | sed -n 's/^PIDs.*supervisor \([0-9]*\).*/\1/p')`)
	admin.check("dewar signal spool main CONT") // requires the next supervisor
	admin.runLine(`printf 'e /run/user/* - - - 0\nx /run/user/*/[^d]*\nx /run/user/*/dewar\n' | systemd-tmpfiles --clean -`)
	admin.expectTmpFile()
}

// testTmpDirOutlivesLogin checks that the TMPDIR of a task that stays in its unit does not depend on a
// login of the same user.
func testTmpDirOutlivesLogin(t *testing.T) {
	login := logIn(t, confinedUser)
	admin := logIn(t, "root", sharedSession...)
	admin.deployFromRunner(confinedUser, "--isolation=none")
	defer admin.runLine("systemctl stop runner")
	login.exit()
	admin.check("! test -e /run/user/$(id -u " + confinedUser + ")")
	admin.expectTmpFile()
}
