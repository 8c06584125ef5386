package test

import (
	"bufio"
	"fmt"
	"io"
	"io/fs"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"

	"github.com/dewarhq/dewar/sandbox/cgroup"
	"github.com/dewarhq/dewar/test/needs"
	"github.com/dewarhq/dewar/test/programs"
	"github.com/dewarhq/dewar/test/transcript"
)

// The manual shows these paths of an installed package in place of the test's.
const (
	installedExamples = "/usr/share/doc/dewar-agent/examples"
	installedRoot     = "/var/lib/dewar/tasks"
)

// TestPages runs the transcripts of each page in a shell and compares the output with the
// page, ignoring times, IDs and details of the host. It recognizes this markup:
//
//	```console           commands after "$ ", each followed by its output
//	```console groups    the same, but only if cgroups can enforce limits
//	`x.yaml`:            before a YAML block: the block is written to that file
//	<!-- run: … -->      a hidden command; also <!-- run groups: … -->
func TestPages(t *testing.T) {
	for _, path := range pagesWithTranscripts(t) {
		t.Run(filepath.Base(path), func(t *testing.T) {
			t.Parallel()
			updated := newShell(t).runPage(text(t, path))
			if *transcript.Rewrite {
				if err := os.WriteFile(path, []byte(updated), 0o644); err != nil {
					t.Fatal(err)
				}
			}
		})
	}
}

// pagesWithTranscripts returns the README and every page that has a console block.
func pagesWithTranscripts(t *testing.T) []string {
	t.Helper()
	paths := []string{"../README.md"}
	err := filepath.WalkDir("../docs", func(path string, _ fs.DirEntry, err error) error {
		if err == nil && filepath.Ext(path) == ".md" && strings.Contains(text(t, path), "\n```console") {
			paths = append(paths, path)
		}
		return err
	})
	if err != nil || len(paths) == 1 {
		t.Fatalf("found no transcripts in docs: %v", err)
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
			s := newShell(t)
			s.do("ln -s $EXAMPLES examples")
			for _, m := range fileOrCommand.FindAllStringSubmatch(text(t, page), -1) {
				if m[1] != "" {
					s.writeFile(m[1], m[2])
					continue
				}
				command := m[3]
				if strings.Contains(command, "TASK") {
					s.do("dewar run --detach --replace greeter.yaml; until dewar status greeter | grep -q '^greet *RUNNING'; do sleep 0.1; done")
					command = strings.NewReplacer("TASK", "greeter", "PROCESS", "greet").Replace(command)
				}
				if strings.Contains(command, " -f ") {
					command = "timeout 1 " + command
				}
				s.do(command)
				first := strings.TrimSpace(s.do("echo $?"))
				output := s.do(command)
				second := strings.TrimSpace(s.do("echo $?"))
				if first != second || first == "100" || first == "111" {
					t.Errorf("%s: exit status %s, then %s; output:\n%s", command, first, second, output)
				}
			}
		})
	}
}

// shell is a bash process with a private task root.
type shell struct {
	t       *testing.T
	in      io.Writer
	out     *bufio.Reader
	dir     string
	cgroups bool              // cgroups can enforce limits
	paths   *strings.Replacer // maps the test's paths to the documented ones
}

func newShell(t *testing.T) *shell {
	host, err := cgroup.Detect()
	if err != nil {
		t.Fatal(err)
	}
	examples, err := filepath.Abs("../examples")
	if err != nil {
		t.Fatal(err)
	}
	s := &shell{t: t, dir: t.TempDir(), cgroups: os.Geteuid() == 0 && host.Controllers["memory"].Usable}
	root := filepath.Join(s.dir, "tasks")
	s.paths = strings.NewReplacer(root, installedRoot, examples, installedExamples)
	cmd := exec.Command(needs.Program(t, "bash"), "--noprofile", "--norc")
	cmd.Dir = s.dir
	cmd.Env = append(os.Environ(), "PATH="+programs.Dir(t)+":"+os.Getenv("PATH"), "DEWAR_ROOT="+root, "EXAMPLES="+examples)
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
	s.in, s.out = in, bufio.NewReader(out)
	t.Cleanup(func() {
		const killActive = "dewar status --only active | grep -v '^!' | cut -d' ' -f1 | tail -n +2 | xargs -r dewar kill --now"
		// The supervisor of a task that has just finished may still be using its directory.
		const waitForAll = "ls $DEWAR_ROOT | xargs -r timeout 60 dewar wait"
		s.do(killActive + " && { " + waitForAll + " || true; }")
		if err := in.Close(); err != nil {
			t.Error(err)
		}
		if err := cmd.Wait(); err != nil {
			t.Errorf("bash: %v", err)
		}
	})
	return s
}

// do runs a command in the shell and returns its output.
func (s *shell) do(command string) string {
	s.t.Helper()
	command = strings.ReplaceAll(command, installedExamples, "$EXAMPLES")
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
	if err := os.WriteFile(filepath.Join(s.dir, name), []byte(content), 0o644); err != nil {
		s.t.Fatal(err)
	}
}

var (
	pageMarkup      = regexp.MustCompile("(?ms)^<!-- run( groups)?: (.*?) -->$|`([\\w-]+\\.yaml)`:\n\n```yaml\n(.*?)^```$|^```console( groups)?\n(.*?)^```$")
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
		default:
			return "```console" + m[5] + "\n" + transcriptEntry.ReplaceAllStringFunc(m[6], s.runEntry) + "```"
		}
		return part
	})
}

// readOnlyCommand matches commands that can be retried until the task has reached the
// state that the page shows.
var readOnlyCommand = regexp.MustCompile(`^dewar (status|why|logs|tail|top|inspect)\b`)

// runEntry runs one command of a transcript and checks its output.
func (s *shell) runEntry(entry string) string {
	m := transcriptEntry.FindStringSubmatch(entry)
	command, want := m[1], normalizeOutput(m[2])
	retry := readOnlyCommand.MatchString(command)
	if *transcript.Rewrite {
		if retry {
			time.Sleep(4 * time.Second) // there is no expected output to wait for
		}
		return "$ " + command + "\n" + s.do(command)
	}
	got := normalizeOutput(s.do(command))
	for deadline := time.Now().Add(30 * time.Second); retry && got != want && time.Now().Before(deadline); {
		time.Sleep(100 * time.Millisecond)
		got = normalizeOutput(s.do(command))
	}
	if diff := cmp.Diff(want, got); diff != "" {
		s.t.Errorf("$ %s\noutput mismatch (-page +actual):\n%s", command, diff)
	}
	return entry
}

// testCgroup matches the cgroups that test/newgroups creates.
var testCgroup = regexp.MustCompile(`/dewar-tests-\d+`)

var (
	hostLine       = regexp.MustCompile(`(?m)^(cgroups |not applied |.*(cgroups|limits are not enforced)).*\n`)
	taskIDSuffix   = regexp.MustCompile(`-\d{8}-\d{6}-\w{4}`)
	versionPattern = regexp.MustCompile(`version \S+`)
	userPattern    = regexp.MustCompile(`(uid \d+ \([^)]*\)|by \w+ from)`)
	numberPattern  = regexp.MustCompile(`\d[\d.]*(ns|µs|ms|[\d.hms]+|[ \d.hms]+(ago|more))?\b`)
	spaces         = regexp.MustCompile(` +`)
)

// normalizeOutput removes the details that differ between runs and hosts.
func normalizeOutput(output string) string {
	output = hostLine.ReplaceAllString(output, "")
	output = taskIDSuffix.ReplaceAllString(output, "-ID")
	output = versionPattern.ReplaceAllString(output, "version V")
	output = userPattern.ReplaceAllString(output, "USER")
	output = numberPattern.ReplaceAllString(output, "0")
	return spaces.ReplaceAllString(output, " ")
}
