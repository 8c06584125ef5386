package test

import (
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/dewarhq/dewar/test/support/needs"
)

// The ordinary users of the guest; see testdata/login/set-up.sh.
const (
	readerUser   = "dewar-reader"   // has lingering enabled
	deployerUser = "dewar-deployer" // has the defaults
	confinedUser = "dewar-confined" // has the processes of a session killed when it ends
)

// TestLogin runs Dewar as its users do on one host: with systemd and cgroup v2, through sshd, PAM
// and logind. Root and an ordinary user each follow the single-host pages.
//
// A command that acts on a task must appear on one of those pages or in testdata/login/commands.md. To
// run one page:
//
//	DEWAR_LANE=install go test ./test -run TestLogin/root/logs.md
func TestLogin(t *testing.T) {
	if os.Getenv(loginGuestEnv) == "" {
		needs.Lane(t, "install")
		rerunInGuest(t)
		return
	}
	setUpLoginGuest(t)
	t.Run("logout", func(t *testing.T) {
		t.Run("lingering", testLingering)
		t.Run("killed session", testKilledSession)
	})
	t.Run("TMPDIR", func(t *testing.T) {
		t.Run("stopped runner", testTmpDirOutlivesRunner)
		t.Run("logout", testTmpDirOutlivesLogin)
	})
	for _, user := range []string{"root", readerUser} {
		t.Run(user, func(t *testing.T) {
			t.Parallel() // the pages often wait
			for _, page := range singleHostPages(t) {
				t.Run(page.name, func(t *testing.T) {
					s := logIn(t, user, sharedSession...)
					defer s.removeTasks(user)
					s.getSamples(filepath.Dir(installedExamples))
					s.runPage(page.text)
				})
			}
		})
	}
}

type page struct{ name, text string }

// pagesEndingInCluster begin with examples for one host.
var pagesEndingInCluster = []string{"README.md", "configuration.md"}

// singleHostPages returns pagesEndingInCluster up to their first cluster command, the pages that have
// none, and a page with the commands that those omit.
func singleHostPages(t *testing.T) (pages []page) {
	for _, path := range append(pagesWithTranscripts(t), "testdata/login/commands.md") {
		p := page{name: pageName(path), text: text(t, path)}
		if slices.Contains(pagesEndingInCluster, p.name) {
			p.text = beforeCluster(p.text)
		}
		if usesCluster.MatchString(p.text) {
			continue
		}
		pages = append(pages, p)
	}
	return pages
}

// removeTasks kills and removes the tasks of the shell's user.
func (s *shell) removeTasks(user string) {
	s.runLine("cd " + taskRootOf(user) + " && dewar kill --now * && dewar rm *")
}

// notOnTasks lists the commands, with their subcommands, that act on no task of this host.
var notOnTasks = []string{
	"cluster", "cron", "job", "local", "quota", "task", "update", "volume create", "volume use", // on a cluster
	"convert", "image", "schema", "version",
}

// TestEveryCommandRunsInLogin fails for a command that TestLogin does not run.
func TestEveryCommandRunsInLogin(t *testing.T) {
	var blocks string
	for _, page := range singleHostPages(t) {
		blocks += strings.Join(runnableBlock.FindAllString(page.text, -1), "\n")
	}
	// The tests of packaging/pages keep this page equal to the tree of commands.
	headings := regexp.MustCompile(`(?m)^#+ dewar (.+)$`).FindAllStringSubmatch(text(t, "../docs/reference/cli.md"), -1)
	if len(headings) == 0 {
		t.Fatal("found no commands in the reference")
	}
	for _, heading := range headings {
		command := heading[1]
		isExempt := slices.ContainsFunc(notOnTasks, func(name string) bool { return strings.HasPrefix(command+" ", name+" ") })
		if !isExempt && !regexp.MustCompile(`(?m)^(\$ )?dewar `+command+`\s`).MatchString(blocks) {
			t.Errorf(`TestLogin does not run "dewar %s"; add it to testdata/login/commands.md, or to notOnTasks`, command)
		}
	}
}

const (
	idleService = `{name: idle, processes: [{name: sleep, restart: always, cmdline: exec sleep 1000}]}`
	deployIdle  = "dewar run --detach --replace --atomic --watch 0 idle.yaml"
)

// testLingering checks that a deployment warns if and only if a logout stops it, and that the remedy
// in the warning works.
func testLingering(t *testing.T) {
	admin := logIn(t, "root", sharedSession...)
	remedy := "loginctl enable-linger " + deployerUser
	isRunning := "pgrep -x -u " + deployerUser + " sleep"

	s := logIn(t, deployerUser)
	s.writeFile("idle.yaml", idleService)
	s.expectWarning(deployIdle, remedy)
	s.expectWarning("dewar restart idle", remedy)
	s.expectWarning("dewar doctor", remedy)
	s.expectNoWarning("dewar simplerun --detach --isolation=none -- true") // it stays in the session, which is not killed
	admin.check(isRunning)
	s.exit()
	admin.check("! pgrep -u " + deployerUser)

	// A system service belongs to no login.
	inService := "systemd-run --quiet --wait --pipe --uid=" + deployerUser + " -p Delegate=yes "
	admin.expectNoWarning(inService + "dewar simplerun --detach -- true")

	admin.runLine(remedy)
	s = logIn(t, deployerUser)
	s.writeFile("idle.yaml", idleService)
	s.expectNoWarning(deployIdle)
	s.exit()
	admin.check("loginctl show-user --property=State " + deployerUser + " | grep -x State=lingering")
	admin.runLine(isRunning)
}

// testKilledSession checks the warning for a task without a scope, which stays in the login session.
func testKilledSession(t *testing.T) {
	admin := logIn(t, "root", sharedSession...)
	confined := logIn(t, confinedUser)
	confined.expectWarning("dewar simplerun --detach --isolation=none -- sleep 1000", "KillExcludeUsers")
	confined.exit()
	admin.check("! pgrep -u " + confinedUser)
}

// expectWarning runs a command, which must succeed and name a remedy.
func (s *shell) expectWarning(command, remedy string) {
	s.t.Helper()
	if output := s.runLine(command); !strings.Contains(output, remedy) {
		s.t.Errorf("%s does not mention %q:\n%s", command, remedy, output)
	}
}

// expectNoWarning runs a command, which must succeed without a warning.
func (s *shell) expectNoWarning(command string) {
	s.t.Helper()
	if output := s.runLine(command); strings.Contains(output, "warning") {
		s.t.Errorf("%s warns:\n%s", command, output)
	}
}
