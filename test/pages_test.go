package test

import (
	"bufio"
	"errors"
	"fmt"
	"io"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"

	"github.com/dewarhq/dewar/sandbox/cgroup"
	"github.com/dewarhq/dewar/test/support/needs"
	"github.com/dewarhq/dewar/test/support/ports"
	"github.com/dewarhq/dewar/test/support/programs"
	"github.com/dewarhq/dewar/test/support/transcript"
)

// The manual shows these paths of an installed package in place of the test's.
const (
	installedExamples = "/usr/share/doc/dewar-agent/examples"
	installedRoot     = "/var/lib/dewar/tasks"
	userRoot          = "/home/alice/.local/state/dewar/tasks"
)

const (
	maxConcurrentPages = 6
	retryTimeout       = 2 * time.Minute  // for a command to print what the page shows
	rewriteTimeout     = 20 * time.Second // the same with -rewrite, where the page may be wrong
)

// examplePorts are the fixed ports that pages may use.
var examplePorts = []string{"5440", "8080", "8090", "8443"}

var (
	runnableBlock = regexp.MustCompile("(?ms)^```(?:console|sh run).*?^```$")
	usesCluster   = regexp.MustCompile("(?m)^```(?:console|sh run)\n(?:[^`].*\n)*(?:\\$ )?dewar job ")
	injectsFault  = regexp.MustCompile(`(?m)^\$ dewar local (kill-agent|freeze-agent|restart-scheduler)`)
	requirement   = regexp.MustCompile(`(?m)^<!-- requires: (.*) -->$`)
)

// TestPages runs the transcripts of each page in a shell and compares the output with the
// page, ignoring times, IDs and details of the host. It recognizes this markup:
//
//	```console           commands after "$ ", each followed by its output; "…" omits lines
//	```console groups    the same, but only if cgroups can enforce limits
//	```console terminal  one command that runs on a terminal, and lines of its live view
//	```sh run            commands that must succeed, or have the "# exit status N" they name
//	`x.yaml`:            before a YAML block: the block is written to that file
//	<!-- run: … -->      a hidden command; also <!-- run groups: … -->
//	<!-- check: … -->    a hidden command that must eventually succeed
//	<!-- requires: … --> programs that must be installed, by name or path
//	<!-- not as root --> if the test runs as root, the page runs as nobody
//
// Each page runs where a new user would be: in a checkout if it is one of checkoutPages, and
// otherwise in the directory that Install creates. It has free ports in place of examplePorts.
// The pages that deploy jobs share one "dewar local", so their job names must differ. A page that
// injects a fault or keeps secrets in its directory gets a cluster of its own.
func TestPages(t *testing.T) {
	cluster := newCluster(t, testUser)
	var wg sync.WaitGroup
	defer wg.Wait()
	// The pages mostly wait, so more of them run at once than t.Parallel would allow.
	slots := make(chan struct{}, maxConcurrentPages)
	paths := pagesWithTranscripts(t)
	requireDistinctJobs(t, paths)
	for _, path := range paths {
		test := func(t *testing.T) {
			if filepath.Base(path) != "first-task.md" {
				needs.Time(t)
			}
			page := text(t, path)
			requirePrograms(t, page)
			s := newPageShell(t, path)
			switch {
			case needsOwnCluster(page):
				newCluster(t, s.user, "DEWAR_SECRETS="+filepath.Join(s.dir, "secrets")).connect(s)
			case usesCluster.MatchString(page):
				cluster.connect(s)
			}
			updated := s.runPage(page)
			if *transcript.Rewrite {
				if err := os.WriteFile(path, []byte(updated), 0o644); err != nil {
					t.Fatal(err)
				}
			}
		}
		slots <- struct{}{}
		wg.Go(func() {
			defer func() { <-slots }()
			t.Run(pageName(path), test)
		})
	}
}

// requirePrograms skips t unless the programs that a page requires are installed.
func requirePrograms(t *testing.T, page string) {
	for _, m := range requirement.FindAllStringSubmatch(page, -1) {
		for _, program := range strings.Fields(m[1]) {
			if filepath.IsAbs(program) {
				needs.File(t, program)
			} else {
				needs.Program(t, program)
			}
		}
	}
}

// pagesWithTranscripts returns the README and every page that has commands to run.
func pagesWithTranscripts(t *testing.T) []string {
	t.Helper()
	paths := []string{"../README.md"}
	for _, dir := range []string{"../docs", "../examples"} {
		found := slices.DeleteFunc(findMarkdown(t, dir), func(path string) bool {
			return !runnableBlock.MatchString(text(t, path))
		})
		if len(found) == 0 {
			t.Fatalf("found no transcripts in %s", dir)
		}
		paths = append(paths, found...)
	}
	return paths
}

var fileOrCommand = regexp.MustCompile("(?ms)`([\\w-]+\\.yaml)`:\n\n```yaml\n(.*?)^```$|^(?:\\$ | {4})?((?:dewar|source|export) [^\n#]+)")

// TestCommandsAreRepeatable runs each command of the introductory pages twice, as new
// users do, and expects the same exit status both times.
func TestCommandsAreRepeatable(t *testing.T) {
	for _, page := range []string{"../README.md", "../docs/start/first-task.md"} {
		t.Run(filepath.Base(page), func(t *testing.T) {
			t.Parallel()
			s := newPageShell(t, page)
			// TestShop repeats deployments to a cluster.
			content := beforeCluster(text(t, page))
			for _, m := range fileOrCommand.FindAllStringSubmatch(detachLiveViews(content), -1) {
				if m[1] != "" {
					s.writeFile(m[1], m[2])
					continue
				}
				command := m[3]
				s.do(command)
				first := s.status()
				output := s.do(command)
				second := s.status()
				if first != second || first == "100" || first == "111" {
					t.Errorf("%s: exit status %s, then %s; output:\n%s", command, first, second, output)
				}
			}
		})
	}
}

// beforeCluster returns a page up to its first block with a command for the cluster.
func beforeCluster(page string) string {
	if block := usesCluster.FindStringIndex(page); block != nil {
		return page[:block[0]]
	}
	return page
}

// shell is a bash process in which pages run.
type shell struct {
	t            *testing.T
	in           io.Writer
	out          *bufio.Reader
	exit         func() // ends the shell and waits for it; later calls do nothing
	user         account
	dir          string
	cgroups      bool              // cgroups can enforce limits
	pollInterval time.Duration     // between two attempts of a command
	paths        *strings.Replacer // maps the test's paths to the documented ones
	ports        map[string]string // maps the documented ports to the test's
}

// newShell returns a shell on this host, with a private task root and with Dewar in its PATH.
func newShell(t *testing.T) *shell {
	s := newEmptyShell(t, testUser)
	s.runLine("export PATH=" + programs.Dir(t) + ":$PATH")
	return s
}

// newEmptyShell is like newShell, but runs as user, and leaves PATH as it is.
func newEmptyShell(t *testing.T, user account) *shell {
	host, err := cgroup.Detect()
	if err != nil {
		t.Fatal(err)
	}
	s := &shell{
		t:            t,
		user:         user,
		dir:          user.tempDir(t),
		cgroups:      user.isRoot() && host.Controllers["memory"].Usable,
		pollInterval: 250 * time.Millisecond,
	}
	root := filepath.Join(s.dir, "tasks")
	s.paths = strings.NewReplacer(root, installedRoot)
	needs.Program(t, "python3")
	needs.Program(t, "curl")
	cmd := user.command(s.dir, needs.Program(t, "bash"), "--noprofile", "--norc")
	cmd.Env = append(cmd.Env, "DEWAR_ROOT="+root, "DEWAR_IMAGES="+user.tempDir(t), withoutLogind)
	s.start(cmd)
	t.Cleanup(func() {
		const killActive = "dewar status --only active | grep -v '^!' | cut -d' ' -f1 | tail -n +2 | xargs -r dewar kill --now"
		// The supervisor of a task that has just finished may still be using its directory.
		const waitForAll = "ls $DEWAR_ROOT | xargs -r timeout 60 dewar wait"
		s.do(killActive + " && { " + waitForAll + " || true; }")
	})
	return s
}

// withoutLogind keeps Dewar from warning about the login in which the tests run.
const withoutLogind = "DBUS_SYSTEM_BUS_ADDRESS=unix:path=" + os.DevNull

// start chooses the shell's ports and starts cmd, which runs bash until the test ends.
func (s *shell) start(cmd *exec.Cmd) {
	t := s.t
	s.ports = make(map[string]string)
	for _, port := range examplePorts {
		s.ports[port] = strconv.Itoa(ports.Port(t))
	}
	in, err := cmd.StdinPipe()
	if err != nil {
		t.Fatal(err)
	}
	out, err := cmd.StdoutPipe()
	if err != nil {
		t.Fatal(err)
	}
	if err := cmd.Start(); err != nil {
		t.Fatal(err)
	}
	s.in = in
	s.out = bufio.NewReader(out)
	s.exit = sync.OnceFunc(func() {
		if err := errors.Join(in.Close(), cmd.Wait()); err != nil {
			t.Errorf("%s: %v", cmd.Path, err)
		}
	})
	t.Cleanup(s.exit)
}

var wholeNumber = regexp.MustCompile(`\b\d+\b`)

// replacePorts replaces the documented ports with the test's. It matches only whole numbers, because
// the name of a temporary directory or of a task can contain the same digits.
func (s *shell) replacePorts(input string) string {
	return wholeNumber.ReplaceAllStringFunc(input, func(number string) string {
		if port, ok := s.ports[number]; ok {
			return port
		}
		return number
	})
}

// do runs a command in the shell and returns its output.
func (s *shell) do(command string) string {
	s.t.Helper()
	command = s.replacePorts(command)
	if _, err := fmt.Fprintf(s.in, "{ %s\n} 2>&1 </dev/null; status=$?; printf '\\036'; (exit $status)\n", command); err != nil {
		s.t.Fatal(err)
	}
	output, err := s.out.ReadString('\036')
	if err != nil {
		s.t.Fatalf("%s: the shell exited: %v", command, err)
	}
	return testCgroup.ReplaceAllString(s.paths.Replace(strings.TrimSuffix(output, "\036")), "")
}

func (s *shell) writeFile(name, content string) {
	s.t.Helper()
	path := filepath.Join(s.dir, name)
	if err := os.WriteFile(path, []byte(s.replacePorts(content)), 0o644); err != nil {
		s.t.Fatal(err)
	}
	s.user.own(s.t, path)
}

var (
	pageMarkup      = regexp.MustCompile("(?ms)^<!-- run( groups)?: (.*?) -->$|`([\\w-]+\\.yaml)`:\n\n```yaml\n(.*?)^```$|^```console( groups)?\n(.*?)^```$|^```sh run\n(.*?)^```$|^<!-- check: (.*?) -->$|^```console terminal\n(.*?)^```$")
	exitStatus      = regexp.MustCompile(`# exit status (\d+)`)
	transcriptEntry = regexp.MustCompile(`(?m)^\$ (.*)\n((?:[^$\n].*\n|\n|\$[^ ].*\n)*)`)
)

// runPage runs all commands of a page. With -rewrite, the result has their actual output.
func (s *shell) runPage(page string) string {
	return pageMarkup.ReplaceAllStringFunc(page, func(part string) string {
		m := pageMarkup.FindStringSubmatch(part)
		switch {
		case m[1]+m[5] != "" && !s.cgroups:
		case m[2] != "":
			s.do(m[2])
		case m[3] != "":
			s.writeFile(m[3], m[4])
		case m[7] != "":
			for line := range strings.Lines(m[7]) {
				s.runLine(line)
			}
		case m[8] != "":
			s.check(m[8])
		case m[9] != "":
			s.runOnTerminal(m[9])
		default:
			return "```console" + m[5] + "\n" + transcriptEntry.ReplaceAllStringFunc(m[6], s.runEntry) + "```"
		}
		return part
	})
}

// status returns the exit status of the last command.
func (s *shell) status() string {
	return strings.TrimSpace(s.do("echo $?"))
}

// runLine runs a command, which must succeed unless its comment names an exit status, and
// returns its output.
func (s *shell) runLine(line string) string {
	s.t.Helper()
	want := "0"
	if m := exitStatus.FindStringSubmatch(line); m != nil {
		want = m[1]
	}
	output := s.do(line)
	if got := s.status(); got != want {
		s.t.Fatalf("%s\nexit status %s, want %s; output:\n%s", strings.TrimSpace(line), got, want, output)
	}
	return output
}

// check repeats a command until it succeeds.
func (s *shell) check(command string) {
	var output string
	if !s.poll(retryTimeout, func() bool {
		output = s.do(command)
		return s.status() == "0"
	}) {
		s.t.Fatalf("%s keeps failing; output:\n%s", command, output)
	}
}

// poll is like wait.Poll, for conditions that are expensive because they start programs.
func (s *shell) poll(timeout time.Duration, done func() bool) bool {
	for deadline := time.Now().Add(timeout); !done(); time.Sleep(s.pollInterval) {
		if time.Now().After(deadline) {
			return false
		}
	}
	return true
}

// repeatableCommand matches commands that can be retried until the task has reached the
// state that the page shows.
var repeatableCommand = regexp.MustCompile(`^(dewar (job )?(status|why|logs|tail|top|inspect|history)|curl)\b`)

// runEntry runs one command of a transcript and checks its output.
func (s *shell) runEntry(entry string) string {
	m := transcriptEntry.FindStringSubmatch(entry)
	command, want := m[1], normalizeOutput(m[2])
	pattern := regexp.MustCompile("^" + omission.ReplaceAllString(regexp.QuoteMeta(want), `(?:.*\n)*`) + "$")
	timeout := retryTimeout
	switch {
	case !repeatableCommand.MatchString(command):
		timeout = 0
	case *transcript.Rewrite:
		timeout = rewriteTimeout
	}
	var output string
	s.poll(timeout, func() bool {
		output = s.do(command)
		if strings.HasPrefix(command, "curl ") {
			return output != "" // a request that was served may have had an effect
		}
		return pattern.MatchString(normalizeOutput(output))
	})
	if pattern.MatchString(normalizeOutput(output)) {
		return entry
	}
	if !*transcript.Rewrite {
		s.t.Fatalf("$ %s\noutput mismatch (-page +actual):\n%s", command, cmp.Diff(want, normalizeOutput(output)))
	}
	return "$ " + command + "\n" + output
}

// testCgroup matches the cgroups that test/cmd/newgroups creates.
var testCgroup = regexp.MustCompile(`/dewar-tests-\d+`)

var (
	hostLine       = regexp.MustCompile(`(?m)^(cgroups |not applied |.*(cgroups|limits are not enforced)).*\n`)
	taskIDSuffix   = regexp.MustCompile(`-\d{8}-\d{6}-\w{4}`)
	shippedDigest  = regexp.MustCompile(` [0-9a-f]{8}  version=`) // in a row of dewar history
	versionPattern = regexp.MustCompile(`version \S+`)
	userPattern    = regexp.MustCompile(`(uid \d+ \([^)]*\)|by \w+ from)`)
	numberPattern  = regexp.MustCompile(`\d[\d.]*(ns|µs|ms|[\d.hms]+|[ \d.hms]+(ago|more))?\b`)
	spaces         = regexp.MustCompile(` +`)
	numberList     = regexp.MustCompile(`0([,-]0)+`)
	omission       = regexp.MustCompile(`(?m)^ *…\n`)
	// exactNumber matches numbers that never vary: exit statuses and counts of instances.
	exactNumber = regexp.MustCompile(`(?m)^\d$|status \d+|\b\d of \d\b`)
)

// spellDigits hides digits from numberPattern.
var spellDigits = strings.NewReplacer("0", "zero", "1", "one", "2", "two", "3", "three", "4", "four",
	"5", "five", "6", "six", "7", "seven", "8", "eight", "9", "nine")

// normalizeOutput removes the details that differ between runs and hosts.
func normalizeOutput(output string) string {
	output = hostLine.ReplaceAllString(output, "")
	output = taskIDSuffix.ReplaceAllString(output, "-ID")
	output = shippedDigest.ReplaceAllString(output, " DIGEST version=")
	output = versionPattern.ReplaceAllString(output, "version V")
	output = userPattern.ReplaceAllString(output, "USER")
	output = strings.ReplaceAll(output, userRoot, installedRoot)
	output = exactNumber.ReplaceAllStringFunc(output, spellDigits.Replace)
	output = numberPattern.ReplaceAllString(output, "0")
	output = numberList.ReplaceAllString(output, "0")
	return spaces.ReplaceAllString(output, " ")
}
